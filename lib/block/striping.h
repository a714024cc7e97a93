// Which blocks of a file share a column. A stripe is so many blocks in a row, and stripes go round robin. Pure.
//
//   block     0 1 2 3 4 5 6 7 8 9      3 columns, stripes of 2 blocks
//   residue   0 0 1 1 2 2 0 0 1 1      its column, counted from that of block 0
//   unit      0 1 0 1 0 1 2 3 2 3      its place among the blocks of that column
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

namespace mendfs {

/// A block of a file, counted from 0.
using BlockIndex = std::uint64_t;

class Striping {
 public:
  static constexpr std::uint32_t kStripeBlocksMax = 1U << 17;

  /// Take that of a file from Layout::striping(). Requires: `stripe_blocks` is a power of two.
  constexpr Striping(std::uint32_t columns = 1, std::uint32_t stripe_blocks = 1)
      : packed_(columns | static_cast<std::uint32_t>(std::countr_zero(stripe_blocks)) << kColumnBits) {}

  constexpr std::uint32_t columns() const { return packed_ % (1U << kColumnBits); }
  constexpr std::uint32_t stripe_blocks() const { return 1U << shift(); }
  /// Ask this of one that comes from outside, before you calculate with it.
  constexpr bool is_valid() const {
    return columns() > 0 && stripe_blocks() <= kStripeBlocksMax && *this == Striping(columns(), stripe_blocks());
  }

  constexpr std::uint32_t residue_of(BlockIndex block) const {
    return static_cast<std::uint32_t>((block >> shift()) % columns());
  }
  constexpr std::uint64_t unit_of(BlockIndex block) const { return (block / period() << shift()) + in_stripe(block); }
  constexpr BlockIndex block_at(std::uint32_t residue, std::uint64_t unit) const {
    return advance(BlockIndex{residue} << shift(), unit);
  }
  /// Returns the block that lies `count` behind `block` in its column.
  constexpr BlockIndex advance(BlockIndex block, std::uint64_t count) const {
    const std::uint64_t units = in_stripe(block) + count;
    return block - in_stripe(block) + (units >> shift()) * period() + in_stripe(units);
  }
  /// Returns how many blocks of [first, end) are in the column of `first`.
  constexpr std::uint64_t count_between(BlockIndex first, BlockIndex end) const {
    if (end <= first) return 0;
    const std::uint64_t span = end - first + in_stripe(first);
    return (span / period() << shift()) + std::min<std::uint64_t>(span % period(), stripe_blocks()) - in_stripe(first);
  }
  /// Returns the first block of the next stripe, which is in the next column.
  constexpr BlockIndex stripe_end(BlockIndex block) const { return block - in_stripe(block) + stripe_blocks(); }

  constexpr bool operator==(const Striping&) const = default;
  /// For the fields() of its owner. With stripes of one block, the number is just that of the columns.
  std::uint32_t& packed() { return packed_; }

 private:
  static constexpr std::uint32_t kColumnBits = 16;

  constexpr std::uint32_t shift() const { return (packed_ >> kColumnBits) % 32; }
  constexpr std::uint64_t period() const { return std::uint64_t{columns()} << shift(); }
  constexpr std::uint64_t in_stripe(BlockIndex block) const { return block & (stripe_blocks() - 1); }

  std::uint32_t packed_;
};

}  // namespace mendfs
