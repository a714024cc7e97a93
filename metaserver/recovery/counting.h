// Metadata of level 16 has no sums of folders, and does not know how many inodes each ring has. A leader counts both
// before it serves, so no other part of the leader has to cope with missing counts. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "env/task.h"
#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

/// Counts the names and the inodes that are not counted yet, and ends at once if there are none. Each page is a
/// command, so the next leader continues where this one stopped. Read-only metadata is counted too, because counting
/// changes nothing that the dataservers know. `waiting` is told what is being counted. Requires: this leader's epoch
/// has begun.
Task<Result<void>> finish_counting(Leading& leading, std::function<void(std::string)> waiting);

}  // namespace mendfs::metaserver
