// A folder that is the target of one mirror can be the source of another. These functions keep such a source from
// passing on a partly received state, or from presenting old data as new. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

/// Returns the path of a partly received subfolder in the snapshot whose top is `top`. `base` is the top of a snapshot
/// that was passed on earlier, or 0. The search walks the changes since that snapshot, as a stream does.
Task<Result<std::optional<std::string>>> find_partly_received_below(Folder& folder, InodeNumber base, InodeNumber top);

/// Works like Folder::take_new(), at a moment when neither the folder nor a folder above or below it is partly
/// received. Waits up to `patience` for a receiver that is at work, and fails with Refused if there is none to wait
/// for. `base` is as above.
Task<Result<Snapshot>> take_whole(Folder& folder, InodeNumber base, std::string prefix, std::string suffix,
                                  std::set<std::string> avoided, Duration patience);

/// If the folder has not changed between its last received snapshot and `snapshot`, the result has the time and the
/// missing files of the received snapshot. Otherwise the result is `snapshot`. A folder below a target counts the
/// target's snapshots as received, and one of these is partial if the target was partly received.
Task<Result<Snapshot>> trace_to_first_site(Folder& folder, Snapshot snapshot);

}  // namespace mendfs::mirror
