// A folder that is the target of one mirror can be the source of another. These functions keep such a source from
// passing on a partly received state, or from presenting old data as new. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

struct PartlyReceived {
  std::string path;  // from the top
  InodeNumber inode = 0;
};
/// Searches below `top`, which is the folder or one of its snapshots. Only subfolders that have snapshots are examined,
/// so a target is not found before its first snapshot has arrived.
Task<Result<std::optional<PartlyReceived>>> find_partly_received_below(Folder& folder, InodeNumber top);

/// Works like Folder::take_new(), at a moment when neither the folder nor a folder above or below it is partly
/// received. Waits up to `patience` for a receiver that is at work, and fails with Refused if there is none to wait
/// for.
Task<Result<Snapshot>> take_whole(Folder& folder, std::string prefix, std::string suffix, std::set<std::string> avoided,
                                  Duration patience);

/// If the folder has not changed between its last received snapshot and `snapshot`, the result has the time and the
/// missing files of the received snapshot. Otherwise the result is `snapshot`.
Task<Result<Snapshot>> trace_to_first_site(Folder& folder, Snapshot snapshot);

}  // namespace mendfs::mirror
