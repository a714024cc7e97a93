// Finds out whether anybody else has changed the folder that receives. Both walk only what has changed since a
// snapshot. A `base` of 0 is an empty folder. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

/// Returns a path that differs between the two states.
Task<Result<std::optional<std::string>>> find_change(Folder& folder, InodeNumber base, InodeNumber top);
/// Returns whether the changes between the two states add up to Applier::Done::sum. It waits for a moment if a file is
/// still open for writing.
Task<Result<bool>> has_sum(Folder& folder, InodeNumber base, InodeNumber top, std::uint64_t sum);

}  // namespace mendfs::mirror
