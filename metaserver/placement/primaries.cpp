#include "metaserver/placement/primaries.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace mendfs::metaserver {
namespace {

constexpr auto kCalmMin = std::chrono::minutes(1);

}  // namespace

Primaries::Primaries(const HolderTable& lists, std::size_t server_count) : counts_(server_count) {
  for (const auto& [range, list] : lists.lists()) ++counts_[list.primary()];
}

std::vector<Slot> Primaries::order(const HolderList& before, std::vector<Slot> holders, const IsFit& is_fit) {
  --counts_[before.primary()];
  // The present one stays if others have as many.
  const auto rank = [&](Slot slot) {
    return std::tuple(!is_fit(slot, before), counts_[slot], slot != before.primary());
  };
  const auto best = std::min_element(holders.begin(), holders.end(), [&](Slot a, Slot b) { return rank(a) < rank(b); });
  if (is_fit(*best, before)) std::rotate(holders.begin(), best, best + 1);
  ++counts_[holders.front()];
  return holders;
}

std::optional<SetHolders::Change> Primaries::next(const HolderTable& lists, const IsFit& is_fit) const {
  std::optional<SetHolders::Change> next;
  std::size_t most = 0;
  for (const auto& [range, list] : lists.lists()) {
    const std::size_t count = counts_[list.primary()];
    for (const Holder& holder : list.holders) {
      const std::size_t other = counts_[holder.slot];
      const bool is_far = count >= other + 2 && count >= other * 2;
      if (!is_far || count - other <= most || !is_fit(holder.slot, list)) continue;
      most = count - other;
      std::vector<Slot> holders = list.slots();
      const auto place = std::find(holders.begin(), holders.end(), holder.slot);
      std::rotate(holders.begin(), place, place + 1);
      next = SetHolders::Change{.range = range, .seen = list.number, .holders = std::move(holders)};
    }
  }
  return next;
}

std::optional<SetHolders::Change> PrimaryPlan::next(const RingState& ring, const RingWatch& watch, Time now) {
  const auto is_fit = [&](Slot slot, const HolderList& list) {
    return watch.is_source(slot, list, ring) && !ring.leaving.contains(slot);
  };
  for (const auto& [range, list] : ring.lists->lists()) {
    const bool is_whole =
        list.holders.size() == list.copy_count &&
        std::all_of(list.holders.begin(), list.holders.end(),
                    [&, &held = list](const Holder& holder) { return watch.is_source(holder.slot, held, ring); });
    if (!is_whole) calm_since_.reset();
    if (!is_whole) return std::nullopt;
  }
  if (!calm_since_) calm_since_ = now;
  if (now < *calm_since_ + kCalmMin) return std::nullopt;
  return Primaries(*ring.lists, ring.slots.size()).next(*ring.lists, is_fit);
}

}  // namespace mendfs::metaserver
