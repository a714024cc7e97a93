// What the state of ranges and copies means for a file. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "protocol/control/check_blocks.h"

namespace mendfs::metaserver {

/// Where a file has blocks.
struct FileColumn {
  Range range{};
  BlockIndex first = 0;
};
/// Returns all columns unless the file has fewer blocks. Holes count, since a read must ask for them too.
std::vector<FileColumn> columns_of(const Layout& layout, std::uint64_t size);

/// Returns whether a read gets the blocks from these copies of complete holders, as lib/client/read/read_decision.h
/// decides.
bool is_readable(const std::vector<protocol::CheckedRun>& copies);

}  // namespace mendfs::metaserver
