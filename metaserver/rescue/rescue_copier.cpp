#include "metaserver/rescue/rescue_copier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "metaserver/rescue/rescue_plan.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// Each time costs a sync on three disks, if something has changed.
constexpr auto kSendChangesEvery = std::chrono::seconds(1);
constexpr auto kCurrentWithin = std::chrono::seconds(3);
/// So long a new leader waits to hear who has copies, before it makes others.
constexpr auto kListsAwaited = std::chrono::seconds(1);

/// A restore undoes changes on purpose. Without one, a copy that knows more shows that an old directory was put back.
Result<bool> is_newer_unasked(Namespace& names, const protocol::RescueCopy& copy) {
  MENDFS_TRY(const AcceptedLoss accepted, names.accepted_loss());
  if (!copy.is_whole || copy.is_damaged || copy.end.epoch < accepted.epoch) return false;
  MENDFS_TRY(const bool is_kept, names.has_kept(copy.end.index, copy.end.epoch));
  return !is_kept;
}

}  // namespace

RescueCopier::RescueCopier(Leading& leading, SlotCalls& calls, const RestoreGate& gate, const RunningClock& clock,
                           Duration held_for)
    : leading_(leading),
      calls_(calls),
      gate_(gate),
      clock_(clock),
      held_for_(held_for),
      job_(leading.jobs, {.name = "rescue", .every = kSendChangesEvery}, [this] { return step(); }) {}

Task<Result<Progress>> RescueCopier::step() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring || leading_.names.level() < protocol::kRescueSince) co_return Progress();
  if (!begun_) begun_ = current_at_ = leading_.loop.now();
  const auto on_listed = [this] {
    if (knows_copies()) job_.wake();
  };
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    if (ring->cluster.addresses[slot].empty())
      senders_.erase(slot);
    else
      senders_.try_emplace(slot, leading_, calls_, slot, on_listed);
  }
  const std::set<Slot> chosen = choose(*ring);
  const auto current_count =
      static_cast<std::size_t>(std::ranges::count_if(chosen, [this](Slot slot) { return is_current(slot); }));
  const bool are_all_current = current_count > 0 && current_count == chosen.size();
  bool is_one_exporting = std::ranges::any_of(senders_, [](const auto& one) { return one.second.is_exporting(); });
  Progress progress;
  LogIndex sent = leading_.member.applied();
  for (auto& [slot, sender] : senders_) {
    sent = std::min(sent, sender.needs_after());
    if (!answers(slot)) continue;
    current_at_ = std::max(current_at_, sender.current_at());
    const protocol::HeartbeatReply& heard = *leading_.map.watch()->view(slot).last;
    RescueSender::Orders orders{.is_urgent = current_count == 0};
    if (chosen.contains(slot) && sender.may_export()) {
      const std::optional<protocol::RescueCopy> copy = sender.live();
      orders.exports = !copy || (!is_one_exporting && is_due_for_renewal(*copy, heard.total_bytes));
      is_one_exporting |= orders.exports;
    }
    if (are_all_current) {
      // The old copy of one that is in trouble may be the only one on its host.
      orders.is_surplus = !chosen.contains(slot) && (sender.is_usable() || ring->leaving.contains(slot));
      orders.given_up_below = given_up_below(sender);
    }
    for (const protocol::RescueCopy& copy : sender.copies()) {
      MENDFS_CO_TRY(const bool is_newer, is_newer_unasked(leading_.names, copy));
      if (is_newer)
        progress.waits_for = fmt::format(
            "dataserver {} has a rescue copy with changes that this metadata lacks, as if an old directory was put "
            "back. It stays for 7 days: see --until under \"Restore from the dataservers\" in backup.md",
            slot);
    }
    sender.work(orders, heard.start_id);
  }
  leading_.member.tail().forget_through(sent);
  co_return progress;
}

bool RescueCopier::hurry() {
  const bool is_one_behind = std::ranges::any_of(senders_, [this](const auto& one) {
    const std::optional<protocol::RescueCopy> copy = one.second.live();
    return answers(one.first) && one.second.is_usable() && copy &&
           copy->end.index < leading_.member.tail().last_change();
  });
  if (is_one_behind) job_.wake();
  return is_one_behind;
}

bool RescueCopier::is_current(Slot slot) const {
  return answers(slot) && senders_.at(slot).current_at() >= leading_.loop.now() - kCurrentWithin;
}

bool RescueCopier::knows_copies() const {
  return std::ranges::all_of(senders_, [](const auto& one) { return one.second.was_listed(); });
}

std::set<Slot> RescueCopier::choose(const RingState& ring) const {
  if (!knows_copies() && leading_.loop.now() < *begun_ + kListsAwaited) return {};
  using enum RescueCandidate::Has;
  // Also while those are full or away: a copy that the next restart takes would hide that there is none.
  const bool has_durable = std::ranges::any_of(senders_, [&](const auto& one) {
    return !ring.slots[one.first].location.is_volatile && !ring.leaving.contains(one.first);
  });
  std::vector<RescueCandidate> candidates;
  for (const auto& [slot, sender] : senders_) {
    if (!answers(slot) || ring.leaving.contains(slot) || !sender.is_usable()) continue;
    const protocol::HeartbeatReply& heard = *leading_.map.watch()->view(slot).last;
    if (has_durable && heard.location.is_volatile) continue;
    // A copy that cannot be renewed gives way, or its log would grow for ever.
    const RescueCandidate::Has has = sender.live() && sender.trouble().empty() ? Copy
                                     : sender.is_exporting()                   ? Part
                                                                               : Nothing;
    const std::uint64_t disk_id = heard.whole_disk_id != 0 ? heard.whole_disk_id : heard.disk_id;
    candidates.push_back({slot, &heard.location, has, disk_id, heard.free_bytes});
  }
  const Result<DiskSpace> own = leading_.env.disk.space();
  return choose_rescue_disks(std::move(candidates), own.ok() ? own->id : 0);
}

/// Changes are undone by a restore. Or by an old directory that was put back, which the dataservers may not notice.
std::uint64_t RescueCopier::given_up_below(const RescueSender& sender) const {
  if (sender.copies().empty() || gate_.is_closed()) return 0;
  const Result<AcceptedLoss> accepted = leading_.names.accepted_loss();
  std::uint64_t below = std::max<std::uint64_t>(accepted.ok() ? accepted->epoch : 0, 1);
  for (const protocol::RescueCopy& copy : sender.copies()) {
    const std::uint64_t next = copy.end.epoch + 1;
    if (next <= leading_.incarnation.epoch && clock_.age(Series::Epochs, next) >= held_for_)
      below = std::max(below, next);
  }
  return below;
}

std::optional<answers::RescueStatus> RescueCopier::status() const {
  if (leading_.map.watch() == nullptr || leading_.names.level() < protocol::kRescueSince) return std::nullopt;
  answers::RescueStatus status;
  Time newest = begun_ ? current_at_ : leading_.loop.now();
  for (const auto& [slot, sender] : senders_) {
    if (!answers(slot)) continue;
    newest = std::max(newest, sender.current_at());
    if (is_current(slot))
      status.dataservers.push_back(slot);
    else if (!sender.trouble().empty())
      status.trouble = fmt::format("dataserver {}: {}", slot, sender.trouble());
  }
  status.behind_seconds = static_cast<std::uint64_t>((leading_.loop.now() - newest) / std::chrono::seconds(1));
  return status;
}

}  // namespace mendfs::metaserver
