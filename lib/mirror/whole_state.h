// A folder that is the target of one mirror can be the source of another. These functions keep such a source from
// passing on a partly received state, or from presenting old data as new. Loop thread only.
#pragma once

#include <set>
#include <string>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

/// Works like Folder::take_new(), at a moment when neither the folder nor a folder above it is partly received. Waits
/// up to `patience` for a receiver that is at work, and fails with Refused if there is none to wait for.
Task<Result<Snapshot>> take_whole(Folder& folder, std::string prefix, std::string suffix, std::set<std::string> avoided,
                                  Duration patience);

/// If the folder has not changed between its last received snapshot and `snapshot`, the result has the time and the
/// missing files of the received snapshot. Otherwise the result is `snapshot`.
Task<Result<Snapshot>> trace_to_first_site(Folder& folder, Snapshot snapshot);

}  // namespace mendfs::mirror
