#include "metaserver/placement/ring_look.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace mendfs::metaserver {
namespace {

/// Who is replaced, and does not answer for so long, is dead for good.
constexpr auto kGiveUpAfter = std::chrono::seconds(30);

}  // namespace

RingLook::RingLook(const PlanOptions& options, const Trust& trust, const RingState& ring_in, const RingWatch& watch_in,
                   Time now_in)
    : ring(ring_in), watch(watch_in), now(now_in), options_(options), trust_(trust), servers_(ring_in.slots.size()) {
  std::uint64_t blocks = 0;
  std::uint64_t copies = 0;
  for (Slot slot = 0; slot < servers_.size(); ++slot)
    if (const auto& last = watch.view(slot).last) blocks += servers_[slot].blocks = last->blocks;
  for (const auto& [range, list] : ring.lists->lists()) {
    for (const Holder& holder : list.holders) {
      ++copies;
      ++servers_[holder.slot].held;
      if (!watch.is_complete(holder.slot, list)) ++servers_[holder.slot].fillings;
    }
  }
  blocks_of_copy_ = blocks / std::max<std::uint64_t>(copies, 1) + 1;
  for (Server& server : servers_) server.blocks += server.fillings * blocks_of_copy_;
  blockers_ = find_blockers();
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
  return has_failed(slot) && now >= watch.view(slot).since + patience + longer;
}

bool RingLook::is_given_up(Slot slot) const { return ring.leaving.contains(slot) && stays_away(slot, kGiveUpAfter); }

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
  return is_long && list.has(primary.last->blocked_on) ? std::optional(primary.last->blocked_on) : std::nullopt;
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

bool RingLook::is_whole(const HolderList& list) const {
  return std::all_of(list.holders.begin(), list.holders.end(), [&](const Holder& holder) {
    return watch.is_source(holder.slot, list, ring) && !muted.contains(holder.slot);
  });
}

bool RingLook::is_well(Slot slot) const {
  const SlotView& view = watch.view(slot);
  const SlotRecord& record = ring.slots[slot];
  return !ring.cluster.addresses[slot].empty() && view.reachable && !ring.leaving.contains(slot) &&
         !muted.contains(slot) && view.last->identity.generation == record.generation && record.confirmed_term != 0 &&
         record.confirmed_term == record.granted_term && view.last->start_id == record.granted_to &&
         trust_.has(slot, now);
}

bool RingLook::has_space(Slot slot) const {
  const protocol::HeartbeatReply& last = *watch.view(slot).last;
  return last.free_bytes >= last.total_bytes / 10;
}

bool RingLook::shares_disk(Slot slot, const HolderList& list, const std::set<Slot>& except) const {
  return std::any_of(list.holders.begin(), list.holders.end(), [&](const Holder& holder) {
    const SlotView& other = watch.view(holder.slot);
    return !except.contains(holder.slot) && other.last && other.last->disk_id == watch.view(slot).last->disk_id;
  });
}

/// One that leaves itself, or stays away, is waited for by nobody.
bool RingLook::may_inherit(Slot heir) const {
  return !ring.cluster.addresses[heir].empty() && !ring.leaving.contains(heir) && !stays_away(heir);
}

std::optional<Slot> RingLook::choose(const HolderList& list, Slot leaver, bool is_urgent) {
  const auto leaving = ring.leaving.find(leaver);
  const Slot heir = leaving == ring.leaving.end() ? LeavingRecord::kAnybody : leaving->second.heir;
  const bool is_for_heir = heir < servers_.size() && !list.has(heir) && may_inherit(heir);
  std::optional<Slot> best;
  const auto rank = [&](Slot slot) {
    return std::tuple(shares_disk(slot, list, {leaver}), servers_[slot].blocks, servers_[slot].held);
  };
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    if (list.has(slot) || !is_well(slot) || !has_space(slot) || (is_for_heir && slot != heir)) continue;
    if (!is_urgent && servers_[slot].fillings >= options_.fillings_max) continue;
    if (!best || rank(slot) < rank(*best)) best = slot;
  }
  if (!best) return best;
  servers_[*best].blocks += blocks_of_copy_;
  ++servers_[*best].held;
  ++servers_[*best].fillings;
  return best;
}

}  // namespace mendfs::metaserver
