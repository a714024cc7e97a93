#include "metaserver/rescue/rescue_copier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "metaserver/rescue/rescue_plan.h"
#include "protocol/common/timing.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

/// Each time costs a sync on three disks, if something has changed.
constexpr auto kSendChangesEvery = std::chrono::seconds(1);
constexpr auto kCurrentWithin = std::chrono::seconds(3);
/// So long a new leader waits to hear who has copies, before it makes others.
constexpr auto kListsAwaited = std::chrono::seconds(1);
/// To a new leader, all dataservers seem silent at first.
constexpr auto kFirstAnswerAwaited = std::chrono::seconds(5);

std::uint64_t disk_of(const protocol::HeartbeatReply& heard) {
  return heard.whole_disk_id != 0 ? heard.whole_disk_id : heard.disk_id;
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

void RescueCopier::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "checkpoint.needs_backup",
               .signature = "b:ssss",
               .help = "checkpoint.needs_backup(cluster, epoch, start, index): asked by a dataserver that has left. "
                       "Whether its automatic metadata backup, which ends with this change, may still be needed. "
                       "Example: checkpoint.needs_backup('5f0c...', '3', '91ab...', '4711') -> False",
               .handler = [this](std::vector<rpc::Value> parameters) { return needs_copy(std::move(parameters)); }});
}

Task<Result<rpc::Value>> RescueCopier::needs_copy(std::vector<rpc::Value> parameters) {
  std::vector<protocol::RescueCopy> copy(1);
  protocol::ChangeMark& end = copy.front().end;
  MENDFS_CO_TRY(const std::string cluster, rpc::as_text(parameters, 0, "cluster"));
  MENDFS_CO_TRY(end.epoch, rpc::as_integer(parameters, 1, "epoch"));
  MENDFS_CO_TRY(const std::string start, rpc::as_text(parameters, 2, "start"));
  MENDFS_CO_TRY(end.index, rpc::as_integer(parameters, 3, "index"));
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring || to_string(ring->cluster.cluster) != cluster)
    co_return Error{ErrorCode::Refused, "this metaserver does not serve the filesystem of that backup"};
  const bool is_replaced = std::ranges::any_of(senders_, [&](const auto& one) {
    return !ring->leaving.contains(one.first) && is_current(one.first) && counts_as_safe(one.first);
  });
  if (!is_replaced || leading_.read_only.is_on() || end.epoch > leading_.incarnation.epoch) co_return rpc::Value(true);
  MENDFS_CO_TRY(const std::optional<Uuid> known_start, leading_.names.start_of(end.epoch));
  MENDFS_CO_TRY(const bool is_kept, leading_.names.has_kept(end.index, end.epoch));
  const bool is_undone = !is_kept || !known_start || to_string(*known_start) != start;
  co_return rpc::Value(is_undone && end.epoch >= given_up_below(copy));
}

Task<Result<Progress>> RescueCopier::step() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) co_return Progress();
  if (!begun_) begun_ = current_at_ = leading_.loop.now();
  if (const Result<DiskSpace> own = leading_.env.disk.space(); own.ok()) own_disk_id_ = own->id;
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
    if (const std::string why = ring->leaving.contains(slot) ? why_to_stay(slot) : ""; !why.empty())
      progress.waits_for = fmt::format("dataserver {} cannot leave yet: {}", slot, why);
    if (!answers(slot)) continue;
    if (counts_as_safe(slot)) current_at_ = std::max(current_at_, sender.current_at());
    const protocol::HeartbeatReply& heard = *leading_.map.watch()->view(slot).last;
    RescueSender::Orders orders{.is_urgent = current_count == 0};
    if (chosen.contains(slot) && sender.may_export()) {
      const std::optional<protocol::RescueCopy> copy = sender.live();
      orders.exports = !copy || (!is_one_exporting && is_due_for_renewal(*copy, heard.total_bytes));
      is_one_exporting |= orders.exports;
    }
    if (are_all_current) {
      // The old copy of one that is in trouble may be the only one on its host.
      const auto stands_in = [this, gone = slot](Slot other) { return is_as_current(other, gone); };
      const bool may_go = ring->leaving.contains(slot) ? does_current_copy_stay(slot)
                                                       : sender.is_usable() && std::ranges::any_of(chosen, stands_in);
      orders.is_surplus = !chosen.contains(slot) && may_go;
    }
    // A copy that is given up may take the room that a new one needs.
    if (are_all_current || !sender.trouble().empty()) orders.given_up_below = given_up_below(sender.copies());
    if (ring->leaving.contains(slot) && !ring->holders().contains(slot) && does_current_copy_stay(slot) &&
        why_to_stay(slot).empty()) {
      orders.is_surplus = true;
      for (const protocol::RescueCopy& copy : sender.copies()) orders.doomed.push_back(copy.id);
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

/// One that has just gone silent is still current, but lacks what the others have got since.
bool RescueCopier::is_as_current(Slot slot, Slot other) const {
  constexpr Duration kWithinOneRound = Duration(kSendChangesEvery) / 2;
  return is_current(slot) && senders_.at(slot).current_at() + kWithinOneRound >= senders_.at(other).current_at();
}

bool RescueCopier::is_frail(Slot slot) const {
  const std::optional<protocol::HeartbeatReply>& heard = leading_.map.watch()->view(slot).last;
  return heard && (heard->location.is_volatile || (own_disk_id_ != 0 && disk_of(*heard) == own_disk_id_));
}

/// A copy that is lost with the metaserver counts only where the operator has given it no better place.
bool RescueCopier::counts_as_safe(Slot slot) const {
  return !is_frail(slot) || std::ranges::all_of(senders_, [&](const auto& one) { return is_frail(one.first); });
}

bool RescueCopier::does_current_copy_stay(Slot leaver) const {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) return false;
  bool has_current = false;
  bool has_safe_disk = false;
  for (const auto& [slot, sender] : senders_) {
    if ((*ring)->leaving.contains(slot)) continue;
    if (is_as_current(slot, leaver) && !is_frail(slot)) return true;
    has_current |= is_as_current(slot, leaver);
    has_safe_disk |= !is_frail(slot);
  }
  return has_current && (!has_safe_disk || is_frail(leaver));
}

std::optional<protocol::RescueCopy> RescueCopier::newest_undone() const {
  std::optional<protocol::RescueCopy> best;
  for (const auto& [slot, sender] : senders_)
    for (const protocol::RescueCopy& copy : sender.undone())
      if (!copy.is_damaged && copy.end.epoch >= given_up_below(sender.copies()) &&
          (!best || is_better_copy(copy, *best)))
        best = copy;
  return best;
}

bool RescueCopier::may_leave(Slot slot) const {
  const auto found = senders_.find(slot);
  const bool has_copies = found != senders_.end() && (!found->second.copies().empty() || found->second.is_exporting());
  return why_to_stay(slot).empty() && !(has_copies && answers(slot));
}

std::string RescueCopier::why_to_stay(Slot slot) const {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) return {};
  const auto found = senders_.find(slot);
  if (found == senders_.end() || !found->second.was_listed()) {
    const bool is_silent = !answers(slot) && begun_ && leading_.loop.now() >= *begun_ + kFirstAnswerAwaited;
    return is_silent ? "" : "it has not said which metadata backups it has";
  }
  const auto one_that_stays = [&](const auto& fits) {
    return std::ranges::any_of(senders_, [&](const auto& one) {
      return !(*ring)->leaving.contains(one.first) && answers(one.first) && fits(one.first, one.second);
    });
  };
  for (const protocol::RescueCopy& copy : found->second.undone()) {
    const auto has_as_much = [&](Slot, const RescueSender& other) {
      return std::ranges::any_of(other.undone(), [&](const protocol::RescueCopy& its) {
        return !its.is_damaged && its.end.start == copy.end.start && its.end.index >= copy.end.index;
      });
    };
    if (copy.end.epoch < given_up_below(found->second.copies()) || one_that_stays(has_as_much)) continue;
    if (gate_.is_closed())
      return "it has the last metadata backup from before a restore, which stays for 7 days or until `mend checkpoint "
             "accept`";
    return "it has the last metadata backup from before the metaserver was started from an older directory, which "
           "stays for 7 days. To give it up sooner, see \"Restore from the dataservers\" in backup.md";
  }
  // Under a new leader, no copy is current until it has caught up.
  const bool catches_up = answers(slot) && found->second.is_usable() && found->second.live();
  if ((is_current(slot) || catches_up) && !does_current_copy_stay(slot))
    return "it has the only current metadata backup, and no other disk has taken one";
  if (answers(slot) && !found->second.copies().empty() && !does_current_copy_stay(slot))
    return "its automatic metadata backup holds the users' secret keys, and is deleted only when another disk has a "
           "current one";
  return {};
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
  const std::set<Slot> holders = ring.holders();
  std::vector<RescueCandidate> candidates;
  for (const auto& [slot, sender] : senders_) {
    if (!answers(slot) || ring.leaving.contains(slot) || !sender.is_usable()) continue;
    const protocol::HeartbeatReply& heard = *leading_.map.watch()->view(slot).last;
    if (has_durable && heard.location.is_volatile) continue;
    // A copy that cannot be renewed gives way, or its log would grow for ever.
    const RescueCandidate::Has has = sender.live() && sender.trouble().empty() ? Copy
                                     : sender.is_exporting()                   ? Part
                                                                               : Nothing;
    // A restore waits only for those that have blocks.
    if (has == Nothing && !sender.live() && !holders.contains(slot)) continue;
    candidates.push_back({slot, &heard.location, has, disk_of(heard), heard.free_bytes});
  }
  return choose_rescue_disks(std::move(candidates), own_disk_id_);
}

/// Changes are undone by a restore. Or by an old directory that was put back, which the dataservers may not notice.
std::uint64_t RescueCopier::given_up_below(const std::vector<protocol::RescueCopy>& copies) const {
  if (copies.empty() || gate_.is_closed()) return 0;
  const Result<AcceptedLoss> accepted = leading_.names.accepted_loss();
  std::uint64_t below = std::max<std::uint64_t>(accepted.ok() ? accepted->epoch : 0, 1);
  for (const protocol::RescueCopy& copy : copies) {
    const std::uint64_t next = copy.end.epoch + 1;
    if (next <= leading_.incarnation.epoch && clock_.age(Series::Epochs, next) >= held_for_)
      below = std::max(below, next);
  }
  return below;
}

std::optional<answers::RescueStatus> RescueCopier::status() const {
  if (leading_.map.watch() == nullptr) return std::nullopt;
  answers::RescueStatus status;
  bool is_safe = false;
  Time newest = begun_ ? current_at_ : leading_.loop.now();
  for (const auto& [slot, sender] : senders_) {
    if (!answers(slot)) continue;
    is_safe |= is_current(slot) && counts_as_safe(slot);
    if (counts_as_safe(slot)) newest = std::max(newest, sender.current_at());
    if (is_current(slot))
      status.dataservers.push_back(slot);
    else if (!sender.trouble().empty())
      status.trouble = fmt::format("dataserver {}: {}", slot, sender.trouble());
  }
  if (!is_safe && !std::exchange(status.dataservers, {}).empty() && !status.trouble)
    status.trouble = "only the metaserver's own disk or a volatile store has one";
  status.behind_seconds = static_cast<std::uint64_t>((leading_.loop.now() - newest) / std::chrono::seconds(1));
  return status;
}

}  // namespace mendfs::metaserver
