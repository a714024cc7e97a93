#include "metaserver/health/file_loss.h"

#include <algorithm>

#include "block/placement.h"

namespace mendfs::metaserver {

std::vector<FileColumn> columns_of(const Layout& layout, std::uint64_t size) {
  std::vector<FileColumn> columns;
  for (BlockIndex block = 0; block < layout.slot_count && block * layout.block_size < size; ++block)
    columns.push_back({range_of(block, layout), block});
  return columns;
}

bool is_readable(const std::vector<protocol::CheckedRun>& copies) {
  using protocol::BlockState;
  const auto has = [&](BlockState state) {
    return std::ranges::count(copies, state, &protocol::CheckedRun::state) > 0;
  };
  return has(BlockState::Data) || has(BlockState::Hole) || (has(BlockState::Absent) && !has(BlockState::Lost));
}

}  // namespace mendfs::metaserver
