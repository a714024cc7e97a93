#include "metaserver/placement/holder_plan.h"

#include <algorithm>
#include <utility>

#include "metaserver/placement/primaries.h"

namespace mendfs::metaserver {
namespace {

std::vector<Slot> without(std::vector<Slot> slots, const std::set<Slot>& gone) {
  std::erase_if(slots, [&](Slot slot) { return gone.contains(slot); });
  return slots;
}

/// Nobody is complete: the others lost power, and wait for what the dead ones had. That was never synced by all, so
/// nobody was told that it is safe. Those who stay make each other complete with what they have.
std::optional<std::vector<Slot>> without_given_up(const RingLook& look, const HolderList& list) {
  std::set<Slot> gone;
  for (const Holder& holder : list.holders)
    if (look.is_given_up(holder.slot)) gone.insert(holder.slot);
  std::vector<Slot> staying = without(list.slots(), gone);
  const bool is_enough =
      std::any_of(staying.begin(), staying.end(), [&](Slot slot) { return look.is_behind(slot, list); });
  if (gone.empty() || !is_enough || look.has_source(list, staying)) return std::nullopt;
  return staying;
}

}  // namespace

std::vector<SetHolders::Change> HolderPlan::next(const RingState& ring, const RingWatch& watch, Time now) {
  RingLook look(options_, trust_, ring, watch, now);
  Primaries primaries(*ring.lists, ring.slots.size());
  const auto is_fit = [&](Slot slot, const HolderList& list) {
    return look.is_well(slot) && watch.is_source(slot, list, ring);
  };
  std::vector<SetHolders::Change> changes;
  bool is_settled = true;
  for (const auto& [range, list] : ring.lists->lists()) {
    if (std::optional<std::vector<Slot>> holders = next_holders(look, list))
      changes.push_back(
          {.range = range, .seen = list.number, .holders = primaries.order(list, std::move(*holders), is_fit)});
    is_settled = is_settled && list.holders.size() == list.copy_count && look.is_whole(list);
  }
  muted_ = look.muted;
  evenness_.note(watch, now);
  if (!is_settled || !changes.empty()) return changes;
  if (std::optional<SetHolders::Change> move = evenness_.next(look)) changes.push_back(std::move(*move));
  return changes;
}

std::optional<std::vector<Slot>> HolderPlan::next_holders(RingLook& look, const HolderList& list) {
  if (list.holders.size() >= list.copy_count)
    missing_.erase(list.range);
  else
    missing_.try_emplace(list.range, Missing{look.now, {}});
  if (auto holders = without_failed(look, list)) return holders;
  if (auto holders = with_replacements(look, list)) return holders;
  if (auto holders = without_given_up(look, list)) return holders;
  if (!look.is_whole(list)) return std::nullopt;  // one filling at a time
  if (auto holders = with_one_less(look, list)) return holders;
  return with_one_more(look, list);
}

/// The primary's writes wait for them. They need not, if enough others stay.
std::optional<std::vector<Slot>> HolderPlan::without_failed(RingLook& look, const HolderList& list) {
  const std::optional<Slot> blocker = look.blocker(list);
  std::set<Slot> failed;
  for (const Holder& holder : list.holders)
    if (look.has_failed(holder.slot) || holder.slot == blocker) failed.insert(holder.slot);
  std::vector<Slot> staying = without(list.slots(), failed);
  if (failed.empty() || staying.size() < list.write_min || !look.has_source(list, staying)) return std::nullopt;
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

/// In one step, so that there are never fewer holders than writes need.
std::optional<std::vector<Slot>> HolderPlan::with_replacements(RingLook& look, const HolderList& list) {
  std::set<Slot> failed;
  for (const Holder& holder : list.holders)
    if (look.has_failed(holder.slot)) failed.insert(holder.slot);
  const std::vector<Slot> well = without(list.slots(), failed);
  if (!look.has_source(list, well)) return std::nullopt;
  std::set<Slot> replaced;
  HolderList next = list;
  for (const Slot slot : failed) {
    if (!look.stays_away(slot)) continue;
    const std::optional<Slot> other = look.choose(next, slot, well.size() < list.write_min);
    if (!other) continue;
    next.holders.push_back({.slot = *other, .since = 0});
    replaced.insert(slot);
  }
  if (replaced.empty()) return std::nullopt;
  return without(next.slots(), replaced);
}

std::optional<std::vector<Slot>> HolderPlan::with_one_less(RingLook& look, const HolderList& list) const {
  if (list.holders.size() <= list.copy_count) return std::nullopt;
  const auto rank = [&](const Holder& holder) {
    return std::pair(look.ring.leaving.contains(holder.slot), look.server(holder.slot).blocks);
  };
  const Holder& leaver = *std::max_element(list.holders.begin(), list.holders.end(),
                                           [&](const Holder& a, const Holder& b) { return rank(a) < rank(b); });
  return without(list.slots(), {leaver.slot});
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
    const bool is_overdue = look.now >= missing->second.since + options_.replace_after;
    if (!next && (!is_awaited || is_overdue)) next = look.choose(list, leaver, false);
  } else {
    const auto leaver =
        std::find_if(holders.begin(), holders.end(), [&](Slot slot) { return look.ring.leaving.contains(slot); });
    if (leaver != holders.end()) next = look.choose(list, *leaver, false);
  }
  if (!next) return std::nullopt;
  trust_.note_return(*next);
  holders.push_back(*next);
  return holders;
}

}  // namespace mendfs::metaserver
