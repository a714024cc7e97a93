// Where each block of a file lives. Only this file and striping.h know the rule.
//
// Stripes go round robin over the columns of the layout's ring, beginning at the layout's start. By default a stripe is
// one block.
//
//   stripe         0   1   2   3   4
//   column         1   2   0   1   2     3 columns, start = 1
//
// All blocks of a column are one *range*. The blocks of a range have the same holders, which holders.h lists; so
// completeness, handshakes and rebuilds are counted by range. Ranges are numbered through all rings of a filesystem.
// Changing the rule strands every block already written (docs/internals/disk-format.md). Pure; any thread.
#pragma once

#include <string_view>
#include <vector>

#include "base/error.h"
#include "block/types.h"

namespace mendfs {

/// x: the first 8 bytes, little-endian, of SHA-256(absolute path at creation), modulo N.
std::uint32_t start_slot(std::string_view absolute_path, std::uint32_t slot_count);

/// The column of a block: 0 .. N-1.
std::uint32_t column_of(BlockIndex block, const Layout& layout);
constexpr std::uint32_t column_of(Range range) { return static_cast<std::uint32_t>(range) % kSlotCountMax; }
/// Requires: column < layout.slot_count.
Range range_at(std::uint32_t column, RingNumber ring);
inline Range range_of(BlockIndex block, const Layout& layout) {
  return range_at(column_of(block, layout), layout.ring);
}
/// The first ring of a filesystem has number 0, the next one 1, and so on. A range knows it, and so does a RingNumber.
std::uint32_t ring_index(RingNumber ring);
constexpr std::uint32_t ring_index(Range range) { return static_cast<std::uint32_t>(range) / kSlotCountMax; }

/// `for (const Range range : all_ranges(layout))`
class AllRanges {
 public:
  class Iterator {
   public:
    constexpr explicit Iterator(std::uint32_t number) : number_(number) {}
    constexpr Range operator*() const { return Range{number_}; }
    constexpr Iterator& operator++() {
      ++number_;
      return *this;
    }
    constexpr bool operator==(const Iterator&) const = default;

   private:
    std::uint32_t number_;
  };
  constexpr AllRanges(Range first, std::uint32_t count) : first_(static_cast<std::uint32_t>(first)), count_(count) {}
  constexpr Iterator begin() const { return Iterator(first_); }
  constexpr Iterator end() const { return Iterator(first_ + count_); }

 private:
  std::uint32_t first_;
  std::uint32_t count_;
};
/// Of the ring of this layout.
inline AllRanges all_ranges(const Layout& layout) { return {range_at(0, layout.ring), layout.slot_count}; }

/// The first block from `block` on that is in `range`.
BlockIndex first_in_range(BlockIndex block, Range range, const Layout& layout);
/// Of each column that has some of the blocks [first, end), the first of those. They ascend.
std::vector<BlockIndex> column_starts(BlockIndex first, BlockIndex end, const Layout& layout);
/// The blocks of [first, first + count) that are in `range`; count 0 when there are none.
BlockRun share_of(BlockIndex first, std::uint64_t count, Range range, const Layout& layout);

/// Layouts come from outside: InvalidArgument names what is wrong.
Result<void> check_layout(const Layout& layout);

}  // namespace mendfs
