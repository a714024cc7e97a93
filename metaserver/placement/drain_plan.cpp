#include "metaserver/placement/drain_plan.h"

#include <algorithm>
#include <utility>

#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {

std::optional<std::uint64_t> space_missing(const PlanOptions& options, const RingState& ring, const RingWatch& watch,
                                           Time now) {
  const Trust trust(options);
  RingLook look(options, trust, ring, watch, now);
  const auto is_leaving = [&](const Holder& holder) { return ring.leaving.contains(holder.slot); };
  std::vector<const HolderList*> lists;
  for (const auto& [range, list] : ring.lists->lists())
    if (std::ranges::any_of(list.holders, is_leaving)) lists.push_back(&list);
  look.put_largest_first(lists);
  std::optional<std::uint64_t> missing;
  for (const HolderList* const present : lists) {
    HolderList list = *present;
    for (const Holder& leaver : present->holders) {
      if (!is_leaving(leaver)) continue;
      if (list.holders.size() <= list.copy_count) {
        const std::optional<Slot> heir = look.choose(list, leaver.slot, RingLook::Purpose::Estimate);
        if (heir) {
          look.give(*heir, list.range);
          list.holders.push_back({.slot = *heir, .since = 0});
        } else {
          missing = missing.value_or(0) + static_cast<std::uint64_t>(look.disks.bytes(list.range));
        }
      }
      std::erase(list.holders, leaver);
    }
  }
  return missing;
}

std::vector<SetHolders::Change> without_half_made(const RingState& ring, const RingWatch& watch,
                                                  const std::vector<Slot>& staying) {
  const Topology topology(ring);
  std::vector<SetHolders::Change> changes;
  for (const auto& known : ring.lists->lists()) {
    const HolderList& list = known.second;
    if (std::ranges::none_of(staying, [&](Slot slot) { return list.has(slot); })) continue;
    std::vector<Slot> complete = list.slots();
    std::erase_if(complete, [&](Slot slot) { return !watch.is_source(slot, list, ring); });
    if (complete.size() >= list.copy_count && complete.size() < list.holders.size() &&
        topology.keeps_hosts(list, complete))
      changes.push_back({.range = list.range, .seen = list.number, .holders = std::move(complete)});
  }
  return changes;
}

}  // namespace mendfs::metaserver
