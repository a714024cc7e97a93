#include "block/placement.h"

#include <bit>

#include "block/checksum.h"

namespace mendfs {

std::uint32_t start_slot(std::string_view absolute_path, std::uint32_t slot_count) {
  MENDFS_ASSERT(slot_count > 0);
  const Digest digest = sha256(bytes_of(absolute_path));
  std::uint64_t head = 0;
  for (int i = 7; i >= 0; --i) head = head << 8 | std::to_integer<std::uint64_t>(digest[static_cast<std::size_t>(i)]);
  return static_cast<std::uint32_t>(head % slot_count);
}

std::uint32_t column_of(BlockIndex block, const Layout& layout) {
  return (layout.start + layout.striping().residue_of(block)) % layout.slot_count;
}

std::uint32_t ring_index(RingNumber ring) {
  constexpr RingNumber kCountMask = (RingNumber{1} << kEpochShift) - 1;
  return static_cast<std::uint32_t>((ring & kCountMask) - 1);
}

Range range_at(std::uint32_t column, RingNumber ring) { return Range{ring_index(ring) * kSlotCountMax + column}; }

BlockIndex first_in_range(BlockIndex block, Range range, const Layout& layout) {
  const std::uint32_t n = layout.slot_count;
  const std::uint64_t skip = (column_of(range) + n - column_of(block, layout)) % n;
  return skip == 0 ? block : layout.striping().stripe_end(block) + (skip - 1) * layout.stripe_blocks;
}

std::vector<BlockIndex> column_starts(BlockIndex first, BlockIndex end, const Layout& layout) {
  std::vector<BlockIndex> starts;
  starts.reserve(layout.slot_count);
  for (; first < end && starts.size() < layout.slot_count; first = layout.striping().stripe_end(first))
    starts.push_back(first);
  return starts;
}

BlockRun share_of(BlockIndex first, std::uint64_t count, Range range, const Layout& layout) {
  const Striping step = layout.striping();
  const BlockIndex begin = first_in_range(first, range, layout);
  if (begin - first >= count) return {first, step, 0};
  return {begin, step, static_cast<std::uint32_t>(step.count_between(begin, first + count))};
}

Result<void> check_layout(const Layout& layout) {
  // In the number of a ring, the count of rings begins with 1. Ranges have 32 bits.
  const RingNumber count = layout.ring & ((RingNumber{1} << kEpochShift) - 1);
  if (count < 1 || count > UINT32_MAX / kSlotCountMax)
    return Error{ErrorCode::InvalidArgument, "there is no stripe set of this number"};
  if (layout.slot_count < 2 || layout.slot_count > kSlotCountMax)
    return Error{ErrorCode::InvalidArgument, "a stripe set has 2 to 256 columns"};
  if (layout.start >= layout.slot_count)
    return Error{ErrorCode::InvalidArgument, "start column outside the stripe set"};
  if (layout.copy_count < 1 || layout.copy_count > layout.slot_count)
    return Error{ErrorCode::InvalidArgument, "a file has 1 to N copies of each block"};
  if (!std::has_single_bit(layout.block_size) || layout.block_size < kBlockSizeMin || layout.block_size > kBlockSizeMax)
    return Error{ErrorCode::InvalidArgument, "the block size is a power of two from 512 to 1048576"};
  if (!std::has_single_bit(layout.stripe_blocks) || layout.stripe_size() > kStripeSizeMax)
    return Error{ErrorCode::InvalidArgument, "the stripe is a power of two from one block to 64 MiB"};
  return {};
}

}  // namespace mendfs
