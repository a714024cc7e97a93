#include "metaserver/placement/drain_plan.h"

#include <algorithm>
#include <utility>

#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {
namespace {

/// A drain does not count on this part of the data being purged: the smallest files stay in the trash.
constexpr double kTrashPartLeft = 0.02;

/// Returns the dataservers that are being emptied and have a copy of the range: its holders, and those that left the
/// list when they failed.
std::vector<Slot> leavers_of(const HolderList& list, const RingState& ring, const RingWatch& watch) {
  std::vector<Slot> leavers;
  std::size_t places = list.holders.size();
  for (const auto& [slot, record] : ring.leaving) {
    if (list.has(slot)) {
      leavers.push_back(slot);
    } else if (places < list.copy_count) {
      const SlotView& view = watch.view(slot);
      const auto is_it = [&](const protocol::RangeProgress& held) { return held.range == list.range; };
      const bool had_it = !view.last || std::ranges::contains(view.last->left, list.range) ||
                          std::ranges::any_of(view.last->ranges, is_it);
      if (!had_it) continue;
      leavers.push_back(slot);
      ++places;
    }
  }
  return leavers;
}

}  // namespace

std::optional<std::uint64_t> space_missing(const PlanOptions& options, const RingState& ring, const RingWatch& watch,
                                           Time now, double trash_part) {
  const Trust trust(options);
  RingLook look(options, trust, ring, watch, now);
  look.disks.assume_deleted(std::max(trash_part - kTrashPartLeft, 0.0));
  std::vector<const HolderList*> lists;
  for (const auto& [range, list] : ring.lists->lists())
    if (!leavers_of(list, ring, watch).empty()) lists.push_back(&list);
  look.put_largest_first(lists);
  std::optional<std::uint64_t> missing;
  for (const HolderList* const present : lists) {
    HolderList list = *present;
    for (const Slot leaver : leavers_of(list, ring, watch)) {
      std::vector<Slot> staying = list.slots();
      std::erase(staying, leaver);
      // Enough holders may stay, and yet lie on too few hosts.
      if (staying.size() < list.copy_count || !look.topology.keeps_hosts(list, staying)) {
        const std::optional<Slot> heir = look.choose(list, leaver, RingLook::Purpose::Estimate);
        if (heir) {
          look.give(*heir, list.range);
          list.holders.push_back({.slot = *heir, .since = 0});
        } else {
          missing = missing.value_or(0) + static_cast<std::uint64_t>(look.disks.bytes(list.range));
        }
      }
      std::erase_if(list.holders, [&](const Holder& holder) { return holder.slot == leaver; });
    }
  }
  return missing;
}

bool unblocks_files(const PlanOptions& options, const RingState& ring, const RingWatch& watch, Time now) {
  const Trust trust(options);
  const RingLook look(options, trust, ring, watch, now);
  bool do_files_wait = false;
  for (const auto& [range, list] : ring.lists->lists()) {
    std::vector<Slot> staying = list.slots();
    if (std::erase_if(staying, [&](Slot slot) { return ring.leaving.contains(slot) && !watch.view(slot).is_up; }) == 0)
      continue;
    if (staying.size() < list.write_min) return false;
    if (look.topology.count_hosts(staying) < look.topology.hosts_needed(list.write_min)) return false;
    do_files_wait = do_files_wait || look.wait_for_the_others(list, staying);
  }
  return do_files_wait;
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
