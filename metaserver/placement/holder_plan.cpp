#include "metaserver/placement/holder_plan.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "metaserver/placement/primaries.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

std::vector<Slot> without(std::vector<Slot> slots, const std::set<Slot>& gone) {
  std::erase_if(slots, [&](Slot slot) { return gone.contains(slot); });
  return slots;
}

std::vector<Slot> sources_of(const RingLook& look, const HolderList& list) {
  std::vector<Slot> sources = list.slots();
  std::erase_if(sources, [&](Slot slot) { return !look.watch.is_source(slot, list, look.ring); });
  return sources;
}

/// The holder that a move adds stands in for another one only once it is filled. Else a short absence would leave one
/// complete copy, and a fault of that would lose the range.
std::vector<Slot> without_unfilled(const RingLook& look, const HolderList& list, std::vector<Slot> staying) {
  const auto stays_away = [&](const Holder& holder) { return look.stays_away(holder.slot); };
  if (list.holders.size() <= list.copy_count || std::ranges::any_of(list.holders, stays_away)) return staying;
  const Slot newest = std::ranges::max(list.holders, {}, &Holder::since).slot;
  if (!look.watch.is_source(newest, list, look.ring)) std::erase(staying, newest);
  return staying;
}

/// The range has grown since the move began, or something else on that disk has.
std::optional<std::vector<Slot>> without_overbooked(const RingLook& look, const HolderList& list) {
  std::vector<Slot> sources = sources_of(look, list);
  const auto is_overbooked = [&](const Holder& holder) {
    return std::ranges::count(sources, holder.slot) == 0 && look.watch.view(holder.slot).reachable &&
           look.is_overbooked(holder.slot);
  };
  if (sources.size() < list.copy_count || std::ranges::none_of(list.holders, is_overbooked)) return std::nullopt;
  if (!look.topology.keeps_hosts(list, sources)) return std::nullopt;
  return sources;
}

/// A copy is missing, and the holders that are being filled have no room for the rest. That may stay so for ever.
bool waits_only_for_room(const RingLook& look, const HolderList& list) {
  const auto is_done_or_full = [&](const Holder& holder) {
    if (look.muted.contains(holder.slot) || !look.watch.view(holder.slot).reachable) return false;
    return look.watch.is_source(holder.slot, list, look.ring) || look.is_overbooked(holder.slot);
  };
  return list.holders.size() < list.copy_count && look.has_source(list, list.slots()) &&
         std::ranges::all_of(list.holders, is_done_or_full);
}

/// A server that is back gets its own ranges whether they fit or not. Others must not take the space that these need.
void put_returns_first(const RingLook& look, std::vector<const HolderList*>& lists) {
  std::set<Range> kept;
  for (Slot slot = 0; slot < look.ring.slots.size(); ++slot) {
    const auto& last = look.watch.view(slot).last;
    if (last && look.is_well(slot)) kept.insert(last->left.begin(), last->left.end());
  }
  std::stable_partition(lists.begin(), lists.end(), [&](const HolderList* list) {
    return list->holders.size() < list->copy_count && kept.contains(list->range);
  });
}

/// Only a call shows that a server hangs. If the first one is held back, its failure is known seconds later.
bool is_call_due(const RingLook& look, Slot slot) {
  const Time due = look.watch.view(slot).answered + timing::kHeartbeatEvery;
  return std::chrono::abs(look.now - due) < timing::kHeartbeatEvery / 10.0;
}

bool has_leaving_holder(const RingLook& look, const HolderList& list) {
  return std::ranges::any_of(list.holders,
                             [&](const Holder& holder) { return look.ring.leaving.contains(holder.slot); });
}

/// A holder is being filled, or may come back soon. One that has no room for that needs its other ranges moved first.
bool awaits_a_holder(const RingLook& look, const HolderList& list) {
  return std::ranges::any_of(list.holders, [&](const Holder& holder) {
    if (look.watch.view(holder.slot).reachable && look.is_overbooked(holder.slot)) return false;
    return !look.watch.is_source(holder.slot, list, look.ring) && !look.stays_away(holder.slot);
  });
}

/// It claims nothing of the range, so its store may be an old copy. Only another primary can replace what that has too
/// much. The generation does not tell: a copy from before the disk was replaced looks like a new store.
bool has_outdated_primary(const RingLook& look, const HolderList& list) {
  const auto came_with_primary = [&](const Holder& holder) { return holder.since == list.holders.front().since; };
  // Fewer holders may have come in together.
  const bool never_left =
      list.holders.size() >= list.copy_count && std::ranges::all_of(list.holders, came_with_primary);
  const SlotView& view = look.watch.view(list.primary());
  if (!view.reachable) return false;
  return std::ranges::any_of(view.last->ranges, [&](const protocol::RangeProgress& held) {
    return held.range == list.range && held.list == list.number && !held.complete && !held.behind &&
           (held.returned || !never_left);
  });
}

/// Writes wait for this, so any complete holder will do. Primaries::order() prefers one that is well.
std::optional<std::vector<Slot>> with_other_primary(const RingLook& look, const HolderList& list) {
  if (!has_outdated_primary(look, list)) return std::nullopt;
  for (const Slot slot : list.slots()) {
    if (!look.watch.is_complete(slot, list) || look.muted.contains(slot)) continue;
    std::vector<Slot> holders = without(list.slots(), {slot});
    holders.insert(holders.begin(), slot);
    return holders;
  }
  return std::nullopt;
}

/// As RingLook::choose(). If no dataserver is found, the look records what the copy waits for.
std::optional<Slot> choose_or_wait(RingLook& look, const HolderList& list, Slot leaver, RingLook::Purpose purpose) {
  const std::optional<Slot> chosen = look.choose(list, leaver, purpose);
  if (!chosen) look.note_wait(list, leaver, purpose);
  return chosen;
}

/// Nobody is complete: the others lost power, and wait for what the dead ones had. That was never synced by all, so
/// nobody was told that it is safe. Those who stay make each other complete with what they have. A primary counts
/// replicas and not hosts, so a dead holder whose host the writes need leaves only in exchange for another one.
std::optional<std::vector<Slot>> without_given_up(RingLook& look, const HolderList& list) {
  std::set<Slot> gone;
  for (const Holder& holder : list.holders)
    if (look.is_given_up(holder.slot)) gone.insert(holder.slot);
  if (gone.empty() || !look.wait_for_the_others(list, without(list.slots(), gone))) return std::nullopt;
  HolderList next = list;
  for (const Slot slot : gone) {
    if (!look.topology.keeps_hosts(next, without(next.slots(), {slot}))) {
      const std::optional<Slot> other = look.choose(next, slot, RingLook::Purpose::Rescue);
      if (!other || !look.topology.keeps_hosts(next, exchanged(next, slot, *other))) {
        look.note_wait(next, slot, RingLook::Purpose::Rescue);
        return std::nullopt;
      }
      look.give(*other, list.range);
      next.holders.push_back({.slot = *other, .since = 0});
    }
    std::erase_if(next.holders, [&](const Holder& holder) { return holder.slot == slot; });
  }
  return next.slots();
}

/// Returns a dataserver that is well, and says that it has left the list and still has its copy.
std::optional<Slot> former_holder_of(const RingLook& look, const HolderList& list) {
  for (Slot slot = 0; slot < look.ring.slots.size(); ++slot)
    if (!list.has(slot) && look.is_well(slot) && std::ranges::count(look.watch.view(slot).last->left, list.range) > 0)
      return slot;
  return std::nullopt;
}

}  // namespace

std::vector<SetHolders::Change> HolderPlan::next(const RingState& ring, const RingWatch& watch, Time now) {
  RingLook look(options_, trust_, ring, watch, now);
  Primaries primaries(*ring.lists, ring.slots.size());
  const auto is_fit = [&](Slot slot, const HolderList& list) {
    return look.is_well(slot) && watch.is_source(slot, list, ring);
  };
  slow_disks_.note(look);
  std::vector<const HolderList*> unsettled;
  for (const auto& [range, list] : ring.lists->lists()) {
    const bool has_leaver = has_leaving_holder(look, list) || slow_disks_.leaver(range, now);
    if (list.holders.size() == list.copy_count && !has_leaver && look.is_whole(list) && !look.blocker(list)) continue;
    unsettled.push_back(&list);
  }
  std::erase_if(missing_, [&](const auto& known) {
    const HolderList* const list = ring.lists->find(known.first);
    return list == nullptr || list->holders.size() >= list->copy_count;
  });
  look.put_largest_first(unsettled);
  put_returns_first(look, unsettled);
  std::vector<SetHolders::Change> changes;
  for (const HolderList* const list : unsettled) {
    std::optional<std::vector<Slot>> holders = next_holders(look, *list);
    if (!holders) continue;
    MENDFS_ASSERT(std::ranges::any_of(*holders, [list](Slot slot) { return list->has(slot); }));
    MENDFS_ASSERT(std::set<Slot>(holders->begin(), holders->end()).size() == holders->size());
    changes.push_back(
        {.range = list->range, .seen = list->number, .holders = primaries.order(*list, std::move(*holders), is_fit)});
  }
  waits_ = look.waits;
  std::set<Slot> muted = look.muted;
  std::erase_if(muted, [&](Slot slot) { return !muted_.contains(slot) && is_call_due(look, slot); });
  muted_ = std::move(muted);
  evenness_.note(look);
  // Repairs and drains go first. But one that cannot go on must not stop the moves of all other ranges.
  const auto goes_first = [&](const HolderList* list) {
    if (!has_leaving_holder(look, *list) && sources_of(look, *list).size() >= list->copy_count) return false;
    const auto missing = missing_.find(list->range);
    const bool is_awaited = missing != missing_.end() && now < missing->second.since + options_.replace_after &&
                            !awaits_slow(look, missing->second);
    return is_awaited || awaits_a_holder(look, *list);
  };
  if (!changes.empty() || !look.muted.empty() || std::ranges::any_of(unsettled, goes_first)) return changes;
  return evenness_.next(look);
}

std::optional<std::vector<Slot>> HolderPlan::next_holders(RingLook& look, const HolderList& list) {
  if (list.holders.size() < list.copy_count) missing_.try_emplace(list.range, Missing{look.now, {}});
  if (auto holders = without_failed(look, list)) return holders;
  if (auto holders = with_slow_back(look, list)) return holders;
  if (auto holders = with_former_holder(look, list)) return holders;
  if (auto holders = with_replacements(look, list)) return holders;
  if (auto holders = without_given_up(look, list)) return holders;
  if (auto holders = with_other_primary(look, list)) return holders;
  // A move that is done ends first, so that the holder which it is to take away does not stay.
  const bool is_moved = list.holders.size() > list.copy_count && look.is_whole(list);
  if (const auto slow = slow_disks_.leaver(list.range, look.now); slow && !is_moved)
    return without_slow(look, list, *slow);
  // One filling at a time. But a holder that has returned may need a write to become complete.
  const bool lacks_writers = list.holders.size() < list.write_min && look.has_source(list, list.slots());
  if (!look.is_whole(list) && !waits_only_for_room(look, list) && !lacks_writers) return without_overbooked(look, list);
  if (list.holders.size() > list.copy_count) return without(list.slots(), {look.leaver(list.range)});
  return with_one_more(look, list);
}

/// The primary's writes wait for them. They need not, if enough others stay.
std::optional<std::vector<Slot>> HolderPlan::without_failed(RingLook& look, const HolderList& list) {
  const std::optional<Slot> blocker = look.blocker(list);
  std::set<Slot> failed;
  for (const Slot slot : list.slots())
    if (slot == blocker || (look.has_failed(slot) && !look.is_slow_like_others(slot, list))) failed.insert(slot);
  std::vector<Slot> staying = without(list.slots(), failed);
  std::vector<Slot> counted = without_unfilled(look, list, staying);
  // The disk of a late holder may turn out to hang. It must be able to leave then.
  std::erase_if(counted, [&](Slot slot) { return look.has_failed(slot); });
  if (failed.empty() || counted.size() < list.write_min || !look.has_source(list, staying)) return std::nullopt;
  if (!look.topology.keeps_hosts(list, counted)) return std::nullopt;
  if (blocker && !look.is_silent(*blocker) && !look.has_failed(*blocker)) {
    look.muted.insert(*blocker);
    failed.erase(*blocker);
    if (failed.empty()) return std::nullopt;
    staying = without(list.slots(), failed);
  }
  for (const Slot slot : failed) {
    const bool is_away = look.has_failed(slot);
    trust_.note_failure(slot, slot == blocker && !is_away, look.now);
    // One copy is left, and writes stop with the next failure: this one is taken back as soon as it answers.
    if (is_away && staying.size() == 1) trust_.end_pause(slot, look.now);
  }
  if (staying.size() < list.copy_count)
    missing_.try_emplace(list.range, Missing{look.now, {}}).first->second.left.insert(failed.begin(), failed.end());
  return staying;
}

std::optional<std::vector<Slot>> HolderPlan::without_slow(RingLook& look, const HolderList& list, Slot slow) {
  if (!look.is_silent(slow)) {
    look.muted.insert(slow);
    return std::nullopt;
  }
  rare_branch<"lists: a slow disk leaves">();
  trust_.note_slowness(slow, look.now);
  if (list.holders.size() <= list.copy_count) missing_[list.range] = {look.now, {slow}, slow};
  return without(list.slots(), {slow});
}

/// Speed is worth one copy at most. If a second one is in doubt, the slow disk is back at once, and writes need not
/// wait for the holder that has failed.
std::optional<std::vector<Slot>> HolderPlan::with_slow_back(RingLook& look, const HolderList& list) {
  const auto missing = missing_.find(list.range);
  if (missing == missing_.end()) return std::nullopt;
  // A new leader does not know who has left, or why.
  if (missing->second.left.empty() && look.has_trouble(list)) missing->second.slow = former_holder_of(look, list);
  if (!missing->second.slow || list.has(*missing->second.slow)) return std::nullopt;
  const bool is_needed = list.holders.size() + 1 < list.copy_count || look.has_trouble(list);
  if (!is_needed || !look.has_source(list, list.slots())) return std::nullopt;
  const Slot slow = *missing->second.slow;
  trust_.end_rest(slow, look.now);
  if (!look.is_well(slow)) return std::nullopt;
  rare_branch<"lists: a slow disk is needed before its time">();
  missing->second.slow.reset();
  look.give(slow, list.range);
  trust_.note_return(slow);
  return exchanged(list, slow, slow);
}

/// Two hosts were offline at overlapping times, and the first is back. Writes wait for the second, which cannot leave
/// the replica set before the first has rejoined it.
std::optional<std::vector<Slot>> HolderPlan::with_former_holder(RingLook& look, const HolderList& list) {
  const auto has_failed = [&](const Holder& holder) { return look.has_failed(holder.slot); };
  if (list.holders.size() >= list.copy_count || std::ranges::none_of(list.holders, has_failed)) return std::nullopt;
  const std::optional<Slot> former = former_holder_of(look, list);
  if (!former || !look.has_source(list, list.slots())) return std::nullopt;
  look.give(*former, list.range);
  trust_.note_return(*former);
  return exchanged(list, *former, *former);
}

/// It is alive and has nearly all of the range, so nobody takes its place, however short `replace_after` is.
bool HolderPlan::awaits_slow(const RingLook& look, const Missing& missing) const {
  if (!missing.slow || look.ring.leaving.contains(*missing.slow)) return false;
  return trust_.rests_until(*missing.slow, look.now) && !look.stays_away(*missing.slow) && !look.hangs(*missing.slow);
}

/// In one step, so that there are never fewer holders than writes need. If only a host that has a copy has room, it
/// gets one more. But the failed holder stays then, so that writes go on waiting for another host.
std::optional<std::vector<Slot>> HolderPlan::with_replacements(RingLook& look, const HolderList& list) {
  std::set<Slot> failed;
  for (const Holder& holder : list.holders)
    if (look.has_failed(holder.slot)) failed.insert(holder.slot);
  const std::vector<Slot> well = without(list.slots(), failed);
  if (!look.has_source(list, well)) return std::nullopt;
  const auto purpose =
      look.topology.count_hosts(well) < look.topology.hosts_needed(list.write_min) || well.size() < list.write_min
          ? RingLook::Purpose::Rescue
          : RingLook::Purpose::Repair;
  HolderList next = list;
  for (const Slot slot : failed) {
    if (!look.stays_away(slot)) continue;
    const std::optional<Slot> other = choose_or_wait(look, next, slot, purpose);
    if (!other) continue;
    const bool may_leave = look.topology.keeps_hosts(next, exchanged(next, slot, *other));
    if (!may_leave) look.note_wait(next, slot, purpose);
    if (!may_leave && without(next.slots(), failed).size() >= list.copy_count) continue;
    look.give(*other, list.range);
    next.holders.push_back({.slot = *other, .since = 0});
    if (may_leave) std::erase_if(next.holders, [&](const Holder& holder) { return holder.slot == slot; });
  }
  if (next.holders == list.holders) return std::nullopt;
  return next.slots();
}

std::optional<std::vector<Slot>> HolderPlan::with_one_more(RingLook& look, const HolderList& list) {
  std::vector<Slot> holders = list.slots();
  const auto missing = missing_.find(list.range);
  std::optional<Slot> next;
  if (missing != missing_.end()) {
    const std::set<Slot>& left = missing->second.left;
    bool is_awaited = false;  // somebody may come back with the copy
    Slot leaver = LeavingRecord::kAnybody;
    for (Slot slot = 0; slot < look.ring.slots.size() && !next; ++slot) {
      const SlotView& view = look.watch.view(slot);
      // A new leader does not know who has left. Those who have will say so.
      const bool has_left = left.contains(slot) || (left.empty() && !view.reachable) ||
                            (view.last && std::count(view.last->left.begin(), view.last->left.end(), list.range) > 0);
      if (!has_left || list.has(slot)) continue;
      if (look.is_well(slot)) next = slot;
      if (look.ring.leaving.contains(slot))
        leaver = slot;
      else if (!look.ring.cluster.addresses[slot].empty())
        is_awaited = true;
    }
    const bool is_overdue =
        look.now >= missing->second.since + options_.replace_after && !awaits_slow(look, missing->second);
    if (!next && (!is_awaited || is_overdue)) next = choose_or_wait(look, list, leaver, RingLook::Purpose::Repair);
  } else {
    const auto leaver =
        std::find_if(holders.begin(), holders.end(), [&](Slot slot) { return look.ring.leaving.contains(slot); });
    if (leaver != holders.end()) next = choose_or_wait(look, list, *leaver, RingLook::Purpose::Drain);
  }
  if (!next) return std::nullopt;
  look.give(*next, list.range);
  trust_.note_return(*next);
  holders.push_back(*next);
  return holders;
}

}  // namespace mendfs::metaserver
