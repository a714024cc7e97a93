#include "metaserver/recovery/leadership.h"

#include <fmt/format.h>

#include "base/assert.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kElectedWait = std::chrono::milliseconds(300);

Error led_by(const protocol::Leader& leader) {
  return {ErrorCode::Refused,
          fmt::format("the metaserver at {} leads this filesystem; this one serves nothing: stop that one first, or "
                      "use it",
                      leader.address)};
}

Error group_is_refused() {
  return {
      ErrorCode::Refused,
      "the group of this directory was given up with \"mend meta recover\", and the dataservers refuse it for good: "
      "if a new group serves, move this directory away, start again, and add it with \"mend meta add\". If "
      "none does, keep this directory, start this metaserver alone, and run \"mend meta recover\" again"};
}

bool has_answers(const Poll& poll, Answers wanted) {
  if (wanted == Answers::Half || poll.answer_count() == poll.answers.size()) return true;
  return wanted == Answers::MoreThanHalf && 2 * poll.answer_count() > poll.answers.size();
}

}  // namespace

Task<Result<void>> Leadership::take(std::function<void(std::string)> waiting) {
  const Time begun = leading_.loop.now();
  for (;;) {
    const Result<Poll> polled = co_await poll(Over::KnownLeader);
    if (!polled.ok()) co_return polled.error();
    const Standing standing = polled->standing();
    if (standing == Standing::Leads) co_return lead();
    if (standing == Standing::OldBackup) {
      leading_.read_only.turn_on(fmt::format(
          "metadata older than data: the dataservers were led by the metaserver at {} last, of which this one does not "
          "know all; its directory is a copy or an old backup. {}",
          polled->other_leader()->address, kOldMetadataAdvice));
      leading_.env.log.error("{}", leading_.read_only.reason());
      co_return Result<void>();
    }
    if (standing == Standing::Rival) {
      const protocol::Leader rival = *polled->other_leader();
      if (leading_.loop.now() >= begun + timing::kRivalWait) co_return led_by(rival);
      waiting(fmt::format("the metaserver at {} was alive a moment ago", rival.address));
    } else {
      waiting(fmt::format("{} of {} dataservers answer, and half of them must accept this metaserver first",
                          polled->answer_count(), polled->answers.size()));
    }
    co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
  }
}

Result<void> Leadership::lead() {
  MENDFS_ASSERT(!is_leading_ && begin_);
  is_leading_ = true;
  scope_.spawn(keep_telling());
  return begin_();
}

Task<Result<void>> Leadership::accept_old_metadata(Answers wanted, std::vector<std::string> named) {
  if (!leading_.read_only.is_on())
    co_return Error{ErrorCode::InvalidArgument, "this metadata is not older than the data"};
  // Before they hear from this start what is older than what they know.
  MENDFS_CO_TRY(std::set<Slot> present,
                co_await take_newer_ring(leading_.env, leading_.submitter, leading_.map, wanted, std::move(named)));
  const Result<Poll> polled = co_await poll(Over::AnyDeadLeader, present);
  if (!polled.ok()) co_return polled.error();
  if (polled->standing() == Standing::Rival) co_return led_by(*polled->other_leader());
  if (polled->standing() != Standing::Leads || !has_answers(*polled, wanted))
    co_return Error{ErrorCode::Unavailable, fmt::format("only {} of {} dataservers answer: start the others first",
                                                        polled->answer_count(), polled->answers.size())};
  Poll poll = *polled;
  MENDFS_CO_TRY_VOID(co_await stale_.begin_after_loss(std::move(poll)));
  if (is_leading_) co_return Result<void>();
  co_return lead();
}

Task<Result<Poll>> Leadership::poll(Over over, std::set<Slot> present) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return ring.error();
  Poll polled;
  if (!*ring) co_return polled;
  // Those that hold nothing may not have followed anybody.
  present.merge((*ring)->holders());
  // One that was away may obey a group that the others refuse. It is asked again once that is known.
  for (std::optional<std::size_t> known; known != refused_groups_.size();) {
    known = refused_groups_.size();
    std::vector<Task<std::optional<protocol::LeadReply>>> questions;
    for (const Slot slot : present) questions.push_back(ask(slot, (*ring)->cluster.cluster, over));
    polled.answers = co_await all_of(leading_.loop, std::move(questions));
    if (is_refused(leading_.member.group())) co_return group_is_refused();
  }
  if (over == Over::KnownLeader) co_return polled;
  MENDFS_ASSERT(polled.answers.size() == present.size());
  absent_.clear();
  for (std::size_t i = 0; const Slot slot : present)
    if (!polled.answers[i++]) absent_.insert(slot);
  co_return polled;
}

protocol::LeadRequest Leadership::make_request(ClusterId cluster) const {
  MENDFS_ASSERT(leading_.incarnation.epoch > 0 && !leading_.incarnation.start.is_zero());  // zero stands for nobody
  protocol::LeadRequest request;
  request.cluster = cluster;
  request.caller = {leading_.incarnation.epoch, leading_.incarnation.start, leading_.incarnation.self,
                    leading_.incarnation.place, leading_.member.group()};
  request.refused_groups.assign(refused_groups_.begin(), refused_groups_.end());
  request.is_elected = leading_.member.replica()->configuration().voter_count() > 1;
  return request;
}

/// What only the dataservers can tell a metaserver that has lost its newest metadata.
Task<void> Leadership::keep_telling() {
  for (;;) {
    co_await sleep_for(leading_.loop, timing::kHeartbeatEvery);
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return;
    if (!*ring) continue;
    protocol::LeadRequest request = make_request((*ring)->cluster.cluster);
    for (const SlotRecord& record : (*ring)->slots)
      request.stores.push_back({record.generation, record.confirmed_term});
    if (std::string news = pack(request); news != news_) {
      news_ = std::move(news);
      told_.clear();
    }
    std::vector<Task<bool>> calls;
    for (Slot slot = 0; slot < request.stores.size(); ++slot) {
      const SlotView& view = leading_.map.watch()->view(slot);
      if (!(*ring)->cluster.addresses[slot].empty() && view.reachable && told_[slot] != view.last->start_id)
        calls.push_back(tell(slot, request));
    }
    (void)co_await all_of(leading_.loop, std::move(calls));
  }
}

/// Whether it has heard.
Task<bool> Leadership::tell(Slot slot, protocol::LeadRequest request) {
  MENDFS_ASSERT(is_leading_);  // dataservers keep the stores that it names
  const Uuid start_id = leading_.map.watch()->view(slot).last->start_id;
  const Result<protocol::LeadReply> reply =
      co_await calls_.call<protocol::LeadRequest>(slot, std::move(request), timing::kHeartbeatTimeout);
  const bool has_heard = reply.ok() && reply->is_obeyed;
  if (has_heard) told_[slot] = start_id;
  co_return has_heard;
}

Task<std::optional<protocol::LeadReply>> Leadership::ask(Slot slot, ClusterId cluster, Over over) {
  protocol::LeadRequest request = make_request(cluster);
  // Those that do not answer an elected leader in time are won over later: mounts wait for it.
  const Duration wait = leading_.member.is_alone() ? Duration(timing::kHeartbeatTimeout) : Duration(kElectedWait);
  std::optional<protocol::LeadReply> answer;
  // A question and a request. But between them, a late request of a killed start can change whom it obeys.
  constexpr int kRoundsMax = 5;
  for (int round = 0; round < kRoundsMax; ++round) {
    protocol::LeadRequest copy = request;
    Result<protocol::LeadReply> reply = co_await calls_.call<protocol::LeadRequest>(slot, std::move(copy), wait);
    if (!reply.ok()) co_return std::nullopt;
    answer = std::move(*reply);
    // This metadata is older than the last upgrade.
    const Result<void> raised = co_await leading_.submitter.raise_level(answer->level);
    if (raised.code() == ErrorCode::Refused) leading_.submitter.fail(raised.error());
    if (!raised.ok()) co_return std::nullopt;
    refused_groups_.insert(answer->refused_groups.begin(), answer->refused_groups.end());
    if (answer->is_obeyed || answer->is_calling || is_refused(leading_.member.group())) break;
    // It was away when its group was given up, and with it all that only that group knew.
    if (over == Over::KnownLeader && is_refused(answer->leader.group) && stale_.is_behind(*answer)) {
      const Result<void> accepted = co_await stale_.accept_loss(answer->durable_index);
      if (!accepted.ok()) co_return std::nullopt;
    }
    if (over == Over::KnownLeader && !is_successor(*answer)) break;
    request.previous = answer->leader.start;
  }
  co_return answer;
}

/// A dataserver that was away when this start began to lead obeys it now. If it obeys a later one, so may the others.
Task<bool> Leadership::win_over(Slot slot) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok() || !*ring) co_return false;
  const std::optional<protocol::LeadReply> answer = co_await ask(slot, (*ring)->cluster.cluster, Over::KnownLeader);
  if (is_refused(leading_.member.group())) {
    leading_.submitter.fail(group_is_refused());
    co_return false;
  }
  if (!answer || answer->is_obeyed) co_return answer.has_value();
  // Old metadata was accepted while it was away. It holds nothing, so nothing that it was told matters.
  if (is_given_up(answer->leader) && !(*ring)->holders().contains(slot)) {
    const Result<void> accepted = co_await stale_.accept_loss(answer->durable_index);
    co_return accepted.ok();
  }
  stale_.compare_with_told(slot, *answer);
  const Result<Poll> polled = co_await poll(Over::KnownLeader);
  // Among the members of a group the dataservers do not decide.
  if (!leading_.member.is_alone()) co_return false;
  if (polled.ok() && 2 * polled->disobeying_count() >= polled->answers.size())
    leading_.submitter.fail(led_by(*polled->other_leader()));
  co_return false;
}

/// Whether this metadata goes on from where the dataserver's leader was.
bool Leadership::is_successor(const protocol::LeadReply& reply) {
  if (stale_.is_behind(reply)) return false;
  if (is_refused(reply.leader.group)) return true;
  const Result<std::optional<Uuid>> known = leading_.names.start_of(reply.leader.epoch);
  return (known.ok() && *known == reply.leader.start) || is_given_up(reply.leader);
}

/// It led before old metadata was accepted.
bool Leadership::is_given_up(const protocol::Leader& leader) {
  const Result<AcceptedLoss> accepted = leading_.names.accepted_loss();
  return accepted.ok() && leader.epoch < accepted->epoch;
}

}  // namespace mendfs::metaserver
