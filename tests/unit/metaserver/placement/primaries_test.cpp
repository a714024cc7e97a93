#include "metaserver/placement/primaries.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {
namespace {

/// Ranges 0, 1, ... with these holders, the primary first.
HolderTable lists_of(const std::vector<std::vector<Slot>>& all) {
  HolderTable lists;
  for (std::uint32_t range = 0; range < all.size(); ++range) {
    HolderList list{.range = Range{range}, .number = 1, .copy_count = 2, .write_min = 1, .holders = {}};
    for (const Slot slot : all[range]) list.holders.push_back({slot, 0});
    lists.update(std::move(list));
  }
  return lists;
}

bool is_fit(Slot, const HolderList&) { return true; }

}  // namespace

TEST_CASE("a list that changes gets the primary that has the fewest ranges", "[primaries]") {
  const HolderTable lists = lists_of({{0, 1}, {0, 2}, {0, 3}, {3, 1}});
  Primaries primaries(lists, 4);
  const auto order = [&](std::uint32_t range, std::vector<Slot> holders, const Primaries::IsFit& fit = is_fit) {
    return primaries.order(*lists.find(Range{range}), std::move(holders), fit);
  };
  SECTION("if that makes a difference") {
    CHECK(order(0, {0, 1, 2}) == std::vector<Slot>{1, 0, 2});
    CHECK(order(1, {0, 2, 1}) == std::vector<Slot>{2, 0, 1});
    CHECK(order(2, {0, 3, 1}) == std::vector<Slot>{0, 3, 1});
  }
  SECTION("if it has all of the range, and is well") {
    CHECK(order(0, {0, 1, 2}, [](Slot slot, const HolderList&) { return slot != 1; }) == std::vector<Slot>{2, 0, 1});
    CHECK(order(1, {0, 2}, [](Slot, const HolderList&) { return false; }) == std::vector<Slot>{0, 2});
  }
  SECTION("also when the one before leaves") { CHECK(order(3, {0, 1}) == std::vector<Slot>{1, 0}); }
}

TEST_CASE("a list changes for its primary alone if that one has far more ranges than another holder", "[primaries]") {
  const auto next = [](const std::vector<std::vector<Slot>>& all, const Primaries::IsFit& fit = is_fit) {
    const HolderTable lists = lists_of(all);
    const std::optional<SetHolders::Change> change = Primaries(lists, 5).next(lists, fit);
    return change ? std::optional(std::pair(change->range, change->holders)) : std::nullopt;
  };
  CHECK_FALSE(next({{0, 1}, {1, 2}, {2, 0}}));
  CHECK_FALSE(next({{0, 1}, {0, 2}, {1, 2}, {2, 1}}));
  CHECK(next({{0, 1}, {0, 2}, {2, 1}}) == std::pair(Range{0}, std::vector<Slot>{1, 0}));
  // Five ranges and three are no such difference.
  CHECK_FALSE(next({{0, 1}, {0, 1}, {0, 1}, {0, 1}, {0, 1}, {1, 0}, {1, 0}, {1, 0}}));
  CHECK_FALSE(next({{0, 1}, {0, 1}}, [](Slot slot, const HolderList&) { return slot == 0; }));
}

}  // namespace mendfs::metaserver
