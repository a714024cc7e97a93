#include "metaserver/health/file_loss.h"

#include <algorithm>

#include "block/placement.h"

namespace mendfs::metaserver {

std::vector<FileColumn> columns_of(const Layout& layout, std::uint64_t size) {
  std::vector<FileColumn> columns;
  for (const BlockIndex block : column_starts(0, (size + layout.block_size - 1) / layout.block_size, layout))
    columns.push_back({range_of(block, layout), block});
  return columns;
}

bool is_readable(const std::vector<protocol::CheckedRun>& copies) {
  using protocol::BlockState;
  std::uint32_t lost_in = UINT32_MAX;  // the highest layer
  for (const protocol::CheckedRun& copy : copies)
    if (copy.state == BlockState::Lost) lost_in = std::min(lost_in, copy.layer);
  return std::ranges::any_of(copies, [lost_in](const protocol::CheckedRun& copy) {
    if (copy.state == BlockState::Absent) return lost_in == UINT32_MAX;
    return (copy.state == BlockState::Data || copy.state == BlockState::Hole) && copy.layer <= lost_in;
  });
}

}  // namespace mendfs::metaserver
