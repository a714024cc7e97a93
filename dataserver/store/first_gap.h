// Finds where the bytes of a file that were written without a break end. Loop thread only.
#pragma once

#include <cstdint>

#include "base/error.h"
#include "dataserver/store/store_parts.h"

namespace mendfs::store {

/// See BlockStore::first_gap(). Holes that were punched and blocks that are lost count as written. Asks the index
/// alone. Requires: the layout was checked, the range is of its ring, and `from` lies within the largest file.
Result<std::uint64_t> find_first_gap(StoreParts& parts, InodeNumber inode, const Layout& layout, Range range,
                                     std::uint64_t from);

}  // namespace mendfs::store
