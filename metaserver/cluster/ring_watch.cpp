#include "metaserver/cluster/ring_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// A call that fails may have been tried through another dataserver first.
constexpr auto kDiskWaitExplains = 2 * timing::kHeartbeatTimeout;

void set_up(SlotView& view, bool is_up, Time now) {
  if (std::exchange(view.is_up, is_up) != is_up) view.state_since = now;
}

/// What is true under the present list.
const protocol::RangeProgress* progress_of(const SlotView& view, const HolderList& list) {
  if (!view.last || !view.reachable) return nullptr;
  for (const protocol::RangeProgress& progress : view.last->ranges) {
    if (progress.range == list.range && progress.list == list.number) return &progress;
  }
  return nullptr;
}

/// An old copy of the confirmed store has its generation, but is complete for nothing.
bool has_own_store(const SlotView& view, const SlotRecord& record) {
  const std::vector<protocol::RangeProgress>& ranges = view.last->ranges;
  const auto is_claimed = [](const protocol::RangeProgress& range) { return range.complete || range.behind; };
  return view.last->identity.generation == record.generation &&
         (ranges.empty() || std::ranges::any_of(ranges, is_claimed));
}

/// Whether the last word of a holder was that it is back with blocks from before an absence.
bool has_returned_holder(const std::vector<SlotView>& views, const HolderList& list) {
  const auto is_returned = [&](const protocol::RangeProgress& held) {
    return held.range == list.range && held.returned;
  };
  return std::ranges::any_of(list.holders, [&](const Holder& holder) {
    const auto& last = views[holder.slot].last;
    return last && std::ranges::any_of(last->ranges, is_returned);
  });
}

}  // namespace

std::set<Slot> RingState::holders() const {
  std::set<Slot> found;
  for (const auto& [range, list] : lists->lists())
    for (const Holder& holder : list.holders) found.insert(holder.slot);
  return found;
}

RingWatch::RingWatch(std::size_t slot_count, Time now) { grow(slot_count, now); }

void RingWatch::grow(std::size_t slot_count, Time now) {
  while (slots_.size() < slot_count) {
    SlotView& view = slots_.emplace_back();
    view.since = view.state_since = view.answered = now;
  }
}

void RingWatch::heard(Slot slot, protocol::HeartbeatReply reply, Time now) {
  SlotView& view = slots_[slot];
  if (!view.reachable) view.since = now;
  view.reachable = true;
  set_up(view, true, now);
  view.refuses = false;
  view.is_taken_out = false;
  view.waits_for_disk = false;
  view.answered = now;
  view.trouble.clear();
  // Writes go on from here, so the next loss needs a declaration of its own, however soon it comes.
  for (const protocol::RangeProgress& progress : reply.ranges)
    if (progress.complete) declared_.erase(progress.range);
  view.last = std::move(reply);
}

void RingWatch::missed(Slot slot, const Error& error, Time now) {
  SlotView& view = slots_[slot];
  if (view.reachable) view.since = now;
  view.reachable = false;
  view.refuses = error.reason == Reason::NobodyListens;
  view.is_taken_out = error.reason == Reason::TakenOut;
  view.is_starting = error.reason == Reason::Starting;
  view.is_another = error.code == ErrorCode::Refused && error.reason == Reason::None;
  const bool is_busy = error.code == ErrorCode::Busy;
  if (is_busy) heard_of_disk_wait(slot, error.message, now);
  const bool is_silence = error.code == ErrorCode::Unavailable || error.code == ErrorCode::OutcomeUnknown;
  const bool may_run = is_busy || (is_silence && !view.refuses && !view.is_taken_out);
  view.waits_for_disk = may_run && now < view.disk_wait_told + kDiskWaitExplains;
  if (view.waits_for_disk) view.late_for_disk = now;
  view.trouble = view.waits_for_disk ? view.disk_wait : error.message;
  const Time hangs_at = view.answered + std::chrono::milliseconds(protocol::SlowDisk::kHangsMs);
  set_up(view, view.waits_for_disk && now < hangs_at, now);
}

void RingWatch::heard_of_disk_wait(Slot slot, std::string sentence, Time now) {
  slots_[slot].disk_wait_told = now;
  slots_[slot].disk_wait = std::move(sentence);
}

std::uint64_t RingWatch::fence_known(Slot slot) const {
  const SlotView& view = slots_[slot];
  return view.last ? view.last->fence_synced : 0;
}

/// Whatever a dataserver was called since, it takes writes no longer than its last answer permits.
bool RingWatch::fence_enforced(std::uint64_t number, Time now) const {
  return std::all_of(slots_.begin(), slots_.end(), [&](const SlotView& view) {
    return (view.last && view.last->fence_synced >= number) || now >= view.answered + timing::kFenceWait;
  });
}

protocol::HeartbeatRequest RingWatch::heartbeat(Slot slot, const RingState& ring) const {
  const SlotRecord& record = ring.slots[slot];
  protocol::HeartbeatRequest request;
  request.cluster = ring.cluster.cluster;
  request.ring = ring.cluster.ring;
  request.slot = slot;
  request.addresses = ring.cluster.addresses;
  request.confirmed_generation = record.generation;
  request.confirmed_term = record.confirmed_term;
  request.complete_at_birth = record.confirmed_term == 0 && !record.born_generation.is_zero();
  request.term_for = record.granted_to;
  request.term_granted = record.granted_term;
  request.term_confirmed = record.granted_term != 0 && record.confirmed_term == record.granted_term;
  request.known_location = record.location;
  if (const auto& last = slots_[slot].last) {
    request.heard_start = last->start_id;
    request.heard_clock = last->clock;
    request.heard_synced = last->log_synced;
  }
  // One that has left is not asked what it knows, and may be back with an older store than the one that answered last.
  const bool is_known = slots_[slot].last && !ring.cluster.addresses[slot].empty();
  const std::uint64_t lists_known = is_known ? slots_[slot].last->lists_synced : 0;
  // A dataserver that knows of none may not know those of number 0 either.
  request.lists = lists_known == 0 ? ring.lists->all() : ring.lists->above(lists_known);
  if (slots_[slot].last) {
    for (const Range range : slots_[slot].last->left)
      if (may_forget(slot, range, ring)) request.forget.push_back(range);
  }
  for (const LostRange& lost : ring.cluster.lost) {
    const HolderList* const list = ring.lists->find(lost.range);
    if (list == nullptr || !list->has(slot)) continue;
    request.lost.push_back({.range = lost.range, .inode_high = lost.inode_high, .later_cuts = lost.later_cuts});
    if (declared_.contains(lost.range)) request.lost_now.push_back(lost.range);
  }
  return request;
}

/// Whether others have all copies of it, or nobody needs any.
bool RingWatch::may_forget(Slot slot, Range range, const RingState& ring) const {
  const HolderList* list = ring.lists->find(range);
  if (list == nullptr) return ring.lists->has_ended(range);
  if (list->has(slot)) return false;
  const auto count = std::count_if(list->holders.begin(), list->holders.end(),
                                   [&](const Holder& holder) { return is_source(holder.slot, *list, ring); });
  return count >= list->copy_count;
}

std::optional<Command::Body> RingWatch::next_step(Slot slot, const RingState& ring) const {
  const SlotView& view = slots_[slot];
  const SlotRecord& record = ring.slots[slot];
  if (!view.reachable || !view.last) return std::nullopt;
  const protocol::HeartbeatReply& reply = *view.last;
  if (!reply.location.host.empty() && reply.location != record.location)
    return SetLocation{.slot = slot, .location = reply.location};
  if (reply.start_id != record.granted_to) return GrantTerm{.slot = slot, .start_id = reply.start_id};
  const Generation& generation = reply.identity.generation;
  const std::vector<Range> held = ring.lists->ranges_of(slot);
  if (generation != record.generation &&
      std::all_of(held.begin(), held.end(), [&](Range range) { return is_complete(slot, *ring.lists->find(range)); }))
    return ConfirmGeneration{.slot = slot, .generation = generation};
  if (record.granted_term > record.confirmed_term && reply.term_synced >= record.granted_term &&
      may_confirm(slot, ring))
    return ConfirmTerm{.slot = slot, .term = record.granted_term};
  return std::nullopt;
}

bool RingWatch::may_confirm(Slot slot, const RingState& ring) const {
  if (has_own_store(slots_[slot], ring.slots[slot])) return true;
  for (const Range range : ring.lists->ranges_of(slot)) {
    if (!has_complete_holder(range, ring)) return false;
  }
  return true;
}

bool RingWatch::is_complete(Slot slot, const HolderList& list) const {
  const protocol::RangeProgress* progress = progress_of(slots_[slot], list);
  return progress != nullptr && progress->complete;
}

bool RingWatch::is_source(Slot slot, const HolderList& list, const RingState& ring) const {
  return is_complete(slot, list) && slots_[slot].last->identity.generation == ring.slots[slot].generation;
}

bool RingWatch::has_complete_holder(Range range, const RingState& ring) const {
  const HolderList& list = *ring.lists->find(range);
  return std::any_of(list.holders.begin(), list.holders.end(),
                     [&](const Holder& holder) { return is_complete(holder.slot, list); });
}

bool RingWatch::is_without_source(Range range, const RingState& ring) const {
  const HolderList& list = *ring.lists->find(range);
  return std::all_of(list.holders.begin(), list.holders.end(), [&](const Holder& holder) {
    const protocol::RangeProgress* progress = progress_of(slots_[holder.slot], list);
    return progress != nullptr && !progress->complete && progress->no_source;
  });
}

std::vector<Range> RingWatch::newly_lost(const RingState& ring, Time now) {
  std::vector<Range> lost;
  for (const auto& [range, list] : ring.lists->lists()) {
    if (!is_without_source(range, ring)) {
      sourceless_since_.erase(range);
      continue;
    }
    const Time since = sourceless_since_.emplace(range, now).first->second;
    if (now < since + timing::kLostRangeWait) continue;
    if (declared_.contains(range)) continue;
    // Their blocks would be read as if they were the newest. Only the operator may accept that.
    if (has_returned_holder(slots_, list)) continue;
    // One that has left is called no more, so what it said last proves nothing.
    for (const Slot other : ring.holders()) {
      if (list.has(other)) continue;
      const SlotView& view = slots_[other];
      if (!view.reachable || !has_own_store(view, ring.slots[other])) continue;
      lost.push_back(range);
      break;
    }
  }
  return lost;
}

void RingWatch::declared_lost(const std::vector<Range>& ranges) { declared_.insert(ranges.begin(), ranges.end()); }

}  // namespace mendfs::metaserver
