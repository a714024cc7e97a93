// Which snapshots are held, and the one way past a hold (docs/decisions/0042-holds.md). Loop thread only.
#pragma once

#include <map>
#include <string>

#include "env/env.h"
#include "env/task.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

using Holds = std::map<SnapshotId, Hold>;

/// Returns the holds that are not over at `now`. The running time is the logged one, so a hold can seem to last up to
/// 20 minutes longer than it does.
Task<Result<Holds>> find_holds(Namespace& names, WallTime now);
/// Returns one of `holds` that `others` lacks or has shorter, or 0.
SnapshotId find_dropped_hold(const Holds& holds, const Holds& others);

/// Succeeds once for each time that somebody has created the file `permit` in this metaserver's directory. No call can
/// create it. Else it fails with Refused: `why`, and how to go on.
Result<void> take_permit(Disk& disk, const std::string& permit, const std::string& why);
/// Returns a text such as "2026-03-01 14:05:09 UTC".
std::string utc_text(WallTime time);

}  // namespace mendfs::metaserver
