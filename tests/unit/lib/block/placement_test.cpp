#include "block/placement.h"

#include <array>
#include <catch2/catch.hpp>
#include <map>
#include <set>

namespace mendfs {
namespace {

/// Calls `check` for every ring of 2 to 5 servers, every start and every number of copies.
template <class Check>
void for_all_layouts(Check check) {
  for (std::uint32_t n = 2; n <= 5; ++n)
    for (std::uint32_t start = 0; start < n; ++start)
      for (std::uint32_t copies = 1; copies <= n; ++copies) {
        INFO("N=" << n << " start=" << start << " R=" << copies);
        check(Layout{.ring = 1, .slot_count = n, .start = start, .copy_count = copies});
      }
}

}  // namespace

TEST_CASE("blocks go round robin over the columns of their ring", "[placement]") {
  const Layout layout{.ring = 1, .slot_count = 3, .start = 1};
  const std::uint32_t columns[] = {1, 2, 0, 1};
  for (BlockIndex block = 0; block < 4; ++block) CHECK(column_of(block, layout) == columns[block]);
}

TEST_CASE("a range tells its column and its ring", "[placement]") {
  std::set<Range> seen;
  for (const RingNumber epoch : {0, 7}) {
    for (RingNumber count = 1; count <= 3; ++count) {
      const RingNumber ring = (epoch << kEpochShift) | count;
      CHECK(ring_index(ring) == count - 1);
      for (std::uint32_t column = 0; column < kSlotCountMax; ++column) {
        const Range range = range_at(column, ring);
        CHECK(column_of(range) == column);
        CHECK(ring_index(range) == count - 1);
        CHECK(seen.insert(range).second == (epoch == 0));
      }
    }
  }
}

TEST_CASE("a range's share is exactly its blocks", "[placement]") {
  for_all_layouts([](const Layout& layout) {
    for (const Range range : all_ranges(layout))
      for (BlockIndex first = 0; first < 12; ++first)
        for (std::uint64_t count = 0; count < 14; ++count) {
          std::vector<BlockIndex> expected;
          for (BlockIndex block = first; block < first + count; ++block)
            if (range_of(block, layout) == range) expected.push_back(block);
          const BlockRun share = share_of(first, count, range, layout);
          std::vector<BlockIndex> got;
          for (std::uint32_t i = 0; i < share.count; ++i) got.push_back(share.at(i));
          REQUIRE(got == expected);
          REQUIRE((share.count == 0 || share.step == layout.slot_count));
        }
  });
}

TEST_CASE("the last blocks that can be are placed like the first", "[placement]") {
  for_all_layouts([](const Layout& layout) {
    const BlockIndex block = kFileSizeMax / 512;
    CHECK(column_of(block, layout) == (layout.start + block % layout.slot_count) % layout.slot_count);
    CHECK(column_of(UINT64_MAX, layout) < layout.slot_count);
  });
}

TEST_CASE("the start slot is the head of the path's SHA-256, little-endian, modulo N", "[placement]") {
  // Computed with Python's hashlib, for N = 2, 3, 4, 5.
  const std::map<std::string, std::array<Slot, 4>> known{
      {"/a", {0, 0, 2, 1}}, {"/", {0, 0, 2, 0}}, {"/dir/file.txt", {0, 1, 2, 2}}};
  for (const auto& [path, slots] : known)
    for (std::uint32_t n = 2; n <= 5; ++n) CHECK(start_slot(path, n) == slots[n - 2]);
  for (std::uint32_t n = 2; n <= 5; ++n) {
    std::set<Slot> seen;
    for (int i = 0; i < 100; ++i) {
      const std::uint32_t start = start_slot("/file-" + std::to_string(i), n);
      CHECK(start < n);
      seen.insert(start);
    }
    CHECK(seen.size() == n);
  }
}

TEST_CASE("impossible layouts are refused", "[placement]") {
  const Layout good{.ring = 1, .slot_count = 3, .start = 2};
  CHECK(check_layout(good).ok());
  const auto refused = [&](auto change) {
    Layout layout = good;
    change(layout);
    return check_layout(layout).code() == ErrorCode::InvalidArgument;
  };
  CHECK(refused([](Layout& l) { l.ring = 0; }));
  CHECK(refused([](Layout& l) { l.slot_count = 0; }));
  CHECK(refused([](Layout& l) {
    l.slot_count = 1;
    l.start = 0;
    l.copy_count = 1;
  }));
  CHECK(refused([](Layout& l) { l.slot_count = kSlotCountMax + 1; }));
  CHECK(refused([](Layout& l) { l.start = 3; }));
  CHECK(refused([](Layout& l) { l.copy_count = 0; }));
  CHECK(refused([](Layout& l) { l.copy_count = 4; }));
  CHECK(refused([](Layout& l) { l.block_size = 0; }));
  CHECK(refused([](Layout& l) { l.block_size = 256; }));
  CHECK(refused([](Layout& l) { l.block_size = 513; }));
  CHECK(refused([](Layout& l) { l.block_size = 2u << 20; }));
}

TEST_CASE("with stripes, a share has just the blocks of its column", "[placement]") {
  const std::uint32_t stripe = GENERATE(1U, 2U, 8U);
  const Layout layout{.ring = 1, .slot_count = 3, .start = 2, .stripe_blocks = stripe};
  const Striping step = layout.striping();
  for (BlockIndex first = 0; first < 30; ++first) {
    REQUIRE(step.block_at(step.residue_of(first), step.unit_of(first)) == first);
    for (BlockIndex end = first; end < 60; ++end) {
      std::vector<BlockIndex> starts;
      for (const Range range : all_ranges(layout)) {
        const BlockRun share = share_of(first, end - first, range, layout);
        std::uint32_t count = 0;
        for (BlockIndex block = first; block < end; ++block) {
          const bool is_in = (2 + block / stripe) % 3 == column_of(range);
          REQUIRE(share.contains(block) == is_in);
          REQUIRE(share.count_before(block) == count);
          if (is_in) REQUIRE(share.at(count++) == block);
        }
        REQUIRE(share.count == count);
        if (count > 0) starts.push_back(share.first);
      }
      std::ranges::sort(starts);
      REQUIRE(column_starts(first, end, layout) == starts);
    }
  }
}

TEST_CASE("impossible stripes are refused", "[placement]") {
  CHECK(check_layout({.ring = 1, .slot_count = 2, .stripe_blocks = Striping::kStripeBlocksMax}).ok());
  for (const std::uint32_t stripe : {0U, 3U, 2 * Striping::kStripeBlocksMax})
    CHECK_FALSE(check_layout({.ring = 1, .slot_count = 2, .stripe_blocks = stripe}).ok());
  CHECK(Striping(3, 1024).packed() == 0xa0003);
  for (const std::uint32_t packed : {0U, 0x10000U, 0x120003U, 0x200003U}) CHECK_FALSE(Striping(packed).is_valid());
}

}  // namespace mendfs
