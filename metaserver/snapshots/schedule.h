// When a scheduled snapshot is taken, what it is called, and when it goes. Hours, days and weeks are those of UTC, and
// a week begins on Monday. Pure.
//
// One series serves all three: of each of the last so many hours, days and weeks that have a snapshot, the first one
// stays. So nothing expires while the filesystem is off.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "env/loop.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::metaserver {

/// Only the simulation shortens it, to some whole seconds. Days and weeks follow.
inline Duration schedule_hour = std::chrono::hours(1);

/// Returns a name such as "@GMT-2026.03.01-14.00.02", which is the default format of Samba's shadow_copy2.
std::string scheduled_name(WallTime time);

// `taken` has the times of the folder's scheduled snapshots, in the order in which they were taken.
bool is_snapshot_due(const protocol::Schedule& schedule, const std::vector<WallTime>& taken, WallTime now);
/// Returns the places in `taken` of the snapshots that the schedule no longer keeps.
std::vector<std::size_t> expired_snapshots(const protocol::Schedule& schedule, const std::vector<WallTime>& taken);

/// Returns for how long the schedule keeps the snapshot at this place, if the clock is right and each period gets its
/// snapshot. It stays until the filesystem has run for so long. Else a clock that jumps would push snapshots out.
Duration kept_for(const protocol::Schedule& schedule, const std::vector<WallTime>& taken, std::size_t place);

/// Returns when the next hour begins.
WallTime next_hour(WallTime now);

}  // namespace mendfs::metaserver
