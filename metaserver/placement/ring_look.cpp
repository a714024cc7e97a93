#include "metaserver/placement/ring_look.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "metaserver/placement/ring_design.h"

namespace mendfs::metaserver {
namespace {

/// Who is replaced, and does not answer for so long, is dead for good.
constexpr auto kGiveUpAfter = std::chrono::seconds(30);
/// A disk counts as slow for so long after it has made its dataserver miss a heartbeat.
constexpr auto kDiskWaitCounts = std::chrono::seconds(30);
/// Of a disk: what a copy leaves free, what one that nobody has asked for does, and when a copy under way is given up.
constexpr double kPartKept = 1.0 / 32;
constexpr double kPartKeptBySpread = 1.0 / 16;
constexpr double kPartOverbooked = 1.0 / 64;
/// Of a disk: what a stopgap leaves free, and the most that any other repair does.
constexpr double kPartKeptByStopgap = 1.0 / 5;
constexpr double kPartKeptByRepairMax = 1.0 / 8;
/// Of a disk: the least that a stopgap leaves free if it is the second working copy.
constexpr double kPartKeptBySecondCopyMin = 1.0 / 16;

}  // namespace

std::vector<Slot> exchanged(const HolderList& list, Slot leaver, Slot taker) {
  std::vector<Slot> holders = list.slots();
  std::erase(holders, leaver);
  holders.push_back(taker);
  return holders;
}

RingLook::RingLook(const PlanOptions& options, const Trust& trust, const RingState& ring_in, const RingWatch& watch_in,
                   Time now_in)
    : ring(ring_in),
      watch(watch_in),
      now(now_in),
      topology(ring_in),
      disks(ring_in, watch_in),
      options_(options),
      trust_(trust),
      servers_(ring_in.slots.size()) {
  for (const auto& [range, list] : ring.lists->lists()) {
    for (const Holder& holder : list.holders) {
      ++servers_[holder.slot].held;
      if (watch.is_complete(holder.slot, list)) continue;
      ++servers_[holder.slot].fillings;
      if (is_size_awaited(list)) servers_[holder.slot].gets_unknown_size = true;
    }
    if (list.holders.size() > list.copy_count) expect_leaver(list);
  }
  blockers_ = find_blockers();
  for (Slot slot = 0; slot < servers_.size(); ++slot)
    if (!ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot) && has_failed(slot))
      is_any_offline_ = true;
  for (const Slot slot : disks.members())
    mean_free_part_ += disks.free(slot) / disks.size(slot) / static_cast<double>(disks.members().size());
}

/// A new leader learns the size of a range from a holder that has all of it.
bool RingLook::is_size_awaited(const HolderList& list) const {
  const auto is_unheard = [&](const Holder& holder) {
    return !watch.view(holder.slot).last && !stays_away(holder.slot);
  };
  const auto is_all = [&](const protocol::RangeProgress& held) {
    return held.range == list.range && (held.complete || held.behind);
  };
  const auto has_told = [&](const Holder& holder) {
    const auto& last = watch.view(holder.slot).last;
    return last && std::ranges::any_of(last->ranges, is_all);
  };
  return std::ranges::any_of(list.holders, is_unheard) && std::ranges::none_of(list.holders, has_told);
}

bool RingLook::has_failed(Slot slot) const {
  const SlotView& view = watch.view(slot);
  if (view.reachable) return false;
  return is_silent(slot) || (view.refuses && now >= view.since + options_.refuses_max);
}

bool RingLook::stays_away(Slot slot, Duration longer) const {
  const auto leaving = ring.leaving.find(slot);
  const bool is_awaited = leaving == ring.leaving.end() || leaving->second.heir == LeavingRecord::kAnybody;
  const Duration patience = is_awaited ? options_.replace_after : Duration{};
  return has_failed(slot) && !watch.view(slot).is_up && now >= watch.view(slot).since + patience + longer;
}

bool RingLook::is_given_up(Slot slot) const { return ring.leaving.contains(slot) && stays_away(slot, kGiveUpAfter); }

bool RingLook::hangs(Slot slot) const {
  const SlotView& view = watch.view(slot);
  return view.reachable && view.last->slow_disk && view.last->slow_disk->oldest_ms >= protocol::SlowDisk::kHangsMs;
}

bool RingLook::is_slow_like_others(Slot slot, const HolderList& list) const {
  // The other holders may have had nothing to do. So any dataserver counts that was late too.
  const auto is_slow = [&](Slot one) {
    const SlotView& view = watch.view(one);
    const bool is_slow_holder = list.has(one) && view.last && view.last->slow_disk;
    return (is_slow_holder || now < view.late_for_disk + kDiskWaitCounts) && view.is_up && !hangs(one);
  };
  if (!is_slow(slot)) return false;
  for (Slot other = 0; other < servers_.size(); ++other)
    if (other != slot && is_slow(other)) return true;
  return false;
}

bool RingLook::is_being_filled(Slot slot) const {
  const SlotView& view = watch.view(slot);
  return view.reachable && !std::ranges::all_of(view.last->ranges, &protocol::RangeProgress::complete);
}

bool RingLook::is_behind(Slot slot, const HolderList& list) const {
  const SlotView& view = watch.view(slot);
  if (!view.reachable || view.last->identity.generation != ring.slots[slot].generation) return false;
  return std::any_of(view.last->ranges.begin(), view.last->ranges.end(), [&](const protocol::RangeProgress& held) {
    return held.range == list.range && held.list == list.number && held.behind;
  });
}

/// Whom the range's writes wait for, as its primary says. That may be the primary itself, whose disk hangs.
std::optional<Slot> RingLook::awaited(const HolderList& list) const {
  const SlotView& primary = watch.view(list.primary());
  if (!primary.reachable) return std::nullopt;
  const bool is_long = primary.last->blocked_ms * std::chrono::milliseconds(1) >= options_.blocks_max;
  const Slot slot = primary.last->blocked_on;
  if (!is_long || !list.has(slot)) return std::nullopt;
  if (primary.last->blocked_ms < protocol::SlowDisk::kHangsMs && is_slow_like_others(slot, list)) return std::nullopt;
  return slot;
}

/// Of two that cannot reach each other, each waits for the other one, and one is to blame: whom most are waiting for.
/// Its own word counts no more. Nobody calls it meanwhile, so that is old.
std::set<Slot> RingLook::find_blockers() const {
  std::map<Slot, std::set<Slot>> waiting;  // by whom they wait for
  for (const auto& [range, list] : ring.lists->lists())
    if (const std::optional<Slot> slot = awaited(list)) waiting[*slot].insert(list.primary());
  std::set<Slot> found;
  while (!waiting.empty()) {
    const auto worst = std::max_element(waiting.begin(), waiting.end(),
                                        [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
    const Slot slot = worst->first;
    found.insert(slot);
    waiting.erase(worst);
    for (auto& [other, who] : waiting) who.erase(slot);
    std::erase_if(waiting, [](const auto& other) { return other.second.empty(); });
  }
  return found;
}

std::optional<Slot> RingLook::blocker(const HolderList& list) const {
  const std::optional<Slot> slot = awaited(list);
  return !slot || blockers_.contains(*slot) ? slot : list.primary();
}

bool RingLook::has_source(const HolderList& list, const std::vector<Slot>& among) const {
  return std::any_of(among.begin(), among.end(), [&](Slot slot) { return watch.is_source(slot, list, ring); });
}

bool RingLook::wait_for_the_others(const HolderList& list, const std::vector<Slot>& among) const {
  return std::ranges::any_of(among, [&](Slot slot) { return is_behind(slot, list); }) && !has_source(list, among);
}

bool RingLook::is_whole(const HolderList& list) const {
  return std::all_of(list.holders.begin(), list.holders.end(), [&](const Holder& holder) {
    return watch.is_source(holder.slot, list, ring) && !muted.contains(holder.slot);
  });
}

bool RingLook::has_trouble(const HolderList& list) const {
  const auto is_lacking = [&](const protocol::RangeProgress& held) {
    return held.range == list.range && held.list == list.number && !held.complete;
  };
  const auto is_in_trouble = [&](const Holder& holder) {
    const SlotView& view = watch.view(holder.slot);
    return has_failed(holder.slot) || (view.reachable && std::ranges::any_of(view.last->ranges, is_lacking));
  };
  return blocker(list) || std::ranges::any_of(list.holders, is_in_trouble);
}

bool RingLook::is_well(Slot slot) const {
  const SlotView& view = watch.view(slot);
  const SlotRecord& record = ring.slots[slot];
  return !ring.cluster.addresses[slot].empty() && view.reachable && !ring.leaving.contains(slot) &&
         !muted.contains(slot) && view.last->identity.generation == record.generation && record.confirmed_term != 0 &&
         record.confirmed_term == record.granted_term && view.last->start_id == record.granted_to &&
         trust_.has(slot, now) && !hangs(slot);
}

bool RingLook::fits(Slot slot, Range range, Purpose purpose) const {
  // What it keeps of a lost range may be out of date, so no move brings that back unasked.
  const bool is_move = purpose != Purpose::Rescue && purpose != Purpose::Repair;
  const auto& last = watch.view(slot).last;
  if (is_move && std::ranges::count(ring.cluster.lost, range, &LostRange::range) > 0 && last &&
      std::ranges::count(last->left, range) > 0)
    return false;
  return disks.fits(slot, disks.bytes(range), purpose == Purpose::Spread ? kPartKeptBySpread : kPartKept);
}

bool RingLook::is_overbooked(Slot slot) const { return !disks.fits(slot, 0, disks.capped(slot, kPartOverbooked)); }

/// One that leaves itself, or stays away, is waited for by nobody.
bool RingLook::may_inherit(Slot heir) const {
  return !ring.cluster.addresses[heir].empty() && !ring.leaving.contains(heir) && !stays_away(heir);
}

/// Whether the missing copy may be that of a dataserver which is offline, and which no administrator has given up.
bool RingLook::may_come_back(Slot leaver, Purpose purpose) const {
  return (purpose == Purpose::Rescue || purpose == Purpose::Repair) && is_any_offline_ &&
         !ring.leaving.contains(leaver);
}

std::vector<Slot> RingLook::working_holders(const HolderList& list) const {
  std::vector<Slot> working = list.slots();
  std::erase_if(working, [this](Slot slot) { return has_failed(slot); });
  return working;
}

/// A stopgap stands in for an offline dataserver on a host that has a copy already. It does not help against the loss
/// of a host, so users need the space more. A copy that lets writes go on is no stopgap, and neither is the second
/// copy in a cluster of one host.
bool RingLook::is_stopgap(const HolderList& list, Slot leaver, Slot taker, Purpose purpose) const {
  if (!may_come_back(leaver, purpose)) return false;
  const std::vector<Slot> working = working_holders(list);
  if (std::ranges::none_of(working, [&](Slot slot) { return topology.host(slot) == topology.host(taker); }))
    return false;
  const bool unblocks_writes =
      working.size() < list.write_min && topology.count_hosts(working) >= topology.hosts_needed(list.write_min);
  return !unblocks_writes && (topology.host_count() > 1 || working.size() > 1);
}

RoomWanted RingLook::room_for(const HolderList& list, Slot leaver, Slot taker, Purpose purpose) const {
  RoomWanted room{.bytes = disks.bytes(list.range), .part_kept = kPartKept, .range = list.range};
  if (is_stopgap(list, leaver, taker, purpose)) {
    // A second working copy survives the loss of a disk, which is worth more of the space than a third one.
    room.part_kept = working_holders(list).size() > 1
                         ? kPartKeptByStopgap
                         : std::clamp(mean_free_part_ / 2, kPartKeptBySecondCopyMin, kPartKeptByRepairMax);
  } else if (purpose == Purpose::Repair && may_come_back(leaver, purpose)) {
    // All copies of a dead disk head for the other disks of its host. If those fill up long before the rest, their
    // files cannot grow although `df` shows room.
    const std::vector<Slot> working = working_holders(list);
    if (working.size() >= list.write_min && topology.count_hosts(working) > 1)
      room.part_kept = std::clamp(mean_free_part_ / 2, kPartKept, kPartKeptByRepairMax);
  }
  return room;
}

std::optional<Slot> RingLook::choose(const HolderList& list, Slot leaver, Purpose purpose) const {
  const auto leaving = ring.leaving.find(leaver);
  const Slot heir = leaving == ring.leaving.end() ? LeavingRecord::kAnybody : leaving->second.heir;
  const bool is_move = purpose != Purpose::Rescue && purpose != Purpose::Repair;
  struct Rank {
    bool loses_host;
    Crowding crowding;
    bool is_no_heir;
    bool is_awaited;
    std::size_t disk_pairs;
    double share;
    std::size_t held;
    Slot slot;
    auto operator<=>(const Rank&) const = default;
  };
  std::optional<Rank> best;
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    if (list.has(slot) || !fits(slot, list.range, purpose)) continue;
    if (disks.lack(slot, room_for(list, leaver, slot, purpose)) > 0) continue;
    const bool is_heir = slot == heir && may_inherit(heir);
    // The free space of one that has never answered this leader is a guess. Only an heir is trusted, since a
    // person has chosen it.
    if (purpose == Purpose::Estimate && !is_heir && !watch.view(slot).last) continue;
    const bool may_be_well = is_heir || (is_move && disks.is_member(slot) && !stays_away(slot));
    if (!may_be_well && !is_well(slot)) continue;
    const bool is_ready =
        purpose == Purpose::Estimate || (is_well(slot) && (purpose == Purpose::Rescue || !is_busy(slot)));
    const std::vector<Slot> holders = exchanged(list, leaver, slot);
    const Rank rank{.loses_host = !topology.keeps_hosts(list, holders),
                    .crowding = topology.crowding(holders),
                    .is_no_heir = !is_heir,
                    .is_awaited = !is_ready,
                    .disk_pairs = disks.count_disk_pairs(holders),
                    .share = (disks.used(slot) + disks.bytes(list.range)) / disks.size(slot),
                    .held = servers_[slot].held,
                    .slot = slot};
    if (!best || rank < *best) best = rank;
  }
  if (!best || best->is_awaited || (is_move && best->loses_host)) return std::nullopt;
  return best->slot;
}

void RingLook::note_wait(const HolderList& list, Slot leaver, Purpose purpose) {
  std::optional<std::pair<Slot, RoomWanted>> nearest;
  bool is_at_limit = false;
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    const bool may_be_rebooting = !ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot) &&
                                  now < watch.view(slot).since + options_.replace_after;
    if (list.has(slot) || (!is_well(slot) && !may_be_rebooting)) continue;
    const RoomWanted room = room_for(list, leaver, slot, purpose);
    const double lack = disks.lack(slot, room);
    if (is_stopgap(list, leaver, slot, purpose)) {
      is_at_limit = is_at_limit || (is_well(slot) && lack > 0);
    } else if (topology.keeps_hosts(list, exchanged(list, leaver, slot))) {
      if (lack <= 0 || !watch.view(slot).last) return;  // it is only busy, or may soon be back with room
      if (is_well(slot) && (!nearest || lack < disks.lack(nearest->first, nearest->second))) nearest = {slot, room};
    }
  }
  waits.is_at_limit = waits.is_at_limit || is_at_limit;
  if (!nearest) return;
  // Each dataserver is asked for its smallest copy only, so that the trash is purged one copy at a time.
  const auto known = waits.requests.find(nearest->first);
  if (known == waits.requests.end())
    waits.requests.insert(*nearest);
  else if (disks.lack(known->first, nearest->second) < disks.lack(known->first, known->second))
    known->second = nearest->second;
}

/// The copies still survive the loss of a host. The answer must not change because the new copy takes space, or that
/// copy would be dropped again as soon as it is complete.
bool RingLook::may_shed(const HolderList& list, Slot giver, const std::vector<Slot>& others) const {
  if (!is_overbooked(giver) || topology.count_hosts(others) < 2 || disks.count_disk_pairs(others) > 0) return false;
  const Redundancy setting{.copy_count = list.copy_count, .write_min = list.write_min};
  return topology.crowding(others) <= most_tolerated_crowding(topology, disks, setting);
}

void RingLook::give(Slot slot, Range range) {
  disks.give(slot, range);
  ++servers_[slot].held;
  ++servers_[slot].fillings;
}

void RingLook::expect_leaver(const HolderList& list) {
  MENDFS_ASSERT(list.holders.size() > list.copy_count);
  const auto rank = [&](const Holder& holder) {
    std::vector<Slot> others = list.slots();
    std::erase(others, holder.slot);
    return std::tuple(!topology.keeps_hosts(list, others), !ring.leaving.contains(holder.slot),
                      !may_shed(list, holder.slot, others), topology.crowding(others), disks.count_disk_pairs(others),
                      -disks.share(holder.slot));
  };
  const Slot slot = std::ranges::min_element(list.holders, {}, rank)->slot;
  leavers_[list.range] = slot;
  disks.take(slot, list.range);
}

void RingLook::put_largest_first(std::vector<const HolderList*>& lists) const {
  std::ranges::stable_sort(lists, std::greater(), [this](const HolderList* list) { return disks.bytes(list->range); });
}

}  // namespace mendfs::metaserver
