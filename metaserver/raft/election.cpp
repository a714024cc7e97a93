// Who leads: trials, votes, and when a member may ask for them.
#include "metaserver/raft/raft.h"

namespace mendfs::raft {

/// A member whose log has lost its end cannot lead: what it once acknowledged may be committed.
bool Raft::may_lead() const {
  return log_.configuration().has_voter(options_.self) && log_.last() >= state_.acknowledged;
}

/// For some time after a start too: the leader may rest a lease on what this member forgot.
bool Raft::hears_leader() const {
  return std::holds_alternative<Leader>(role_) || now_ < heard_leader_ + options_.silence;
}

void Raft::await_leader() {
  election_at_ = now_ + options_.silence + Duration(random_.below(static_cast<std::uint64_t>(options_.spread.count())));
}

/// Sooner than the first time: the others have noticed by now, too.
void Raft::await_answers(Duration disk) {
  election_at_ =
      now_ + disk + options_.silence / 2 + Duration(random_.below(static_cast<std::uint64_t>(options_.spread.count())));
}

/// Questions for votes, or a vote, leave only now. On slow disks nobody would ever win without this.
void Raft::await_election() {
  // The others' disks may take as long as this one did.
  if (const auto* candidate = std::get_if<Candidate>(&role_)) return await_answers(now_ - candidate->begun);
  if (std::holds_alternative<Follower>(role_)) await_leader();
}

void Raft::start_trial() {
  await_answers({});
  if (!stores_.is_finished(state_store_)) return;  // the questions of the last campaign have not even left
  if (!may_lead()) {
    if (std::holds_alternative<Follower>(role_)) role_ = Follower{};
    return;
  }
  // On a slow disk the votes of the last campaign may still come.
  if (!std::holds_alternative<Candidate>(role_)) role_ = Candidate{};
  std::get<Candidate>(role_).trial = {{options_.self, true}};
  for (const Member& member : log_.configuration().members)
    if (member.votes && member.id != options_.self)
      send(member.id, VoteRequest{.is_trial = true, .last = log_.last()}, state_.term + 1);
  lead_if_elected();
}

void Raft::campaign(bool is_asked_to_lead) {
  ++state_.term;
  state_.vote = options_.self;
  save_state();
  role_ = Candidate{.votes = {{options_.self, true}}, .begun = now_};
  for (const Member& member : log_.configuration().members)
    if (member.votes && member.id != options_.self)
      send(member.id, VoteRequest{.is_asked_to_lead = is_asked_to_lead, .last = log_.last()});
  lead_if_elected();
}

void Raft::lead_if_elected() {
  const auto is_won = [&](const std::map<MemberId, bool>& answers) {
    return log_.configuration().reached_by_majority([&](const MemberId& id) {
      const auto answer = answers.find(id);
      return answer != answers.end() && answer->second ? 1 : 0;
    }) == 1;
  };
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr) return;
  if (is_won(candidate->votes))
    lead();
  else if (is_won(candidate->trial))
    campaign(false);
}

void Raft::on(const Message& message, const VoteRequest& request) {
  // Also in a term that has reached this member by another message: the leader before may still have its lease.
  const bool may_choose = request.is_asked_to_lead || !hears_leader();
  const bool is_free = request.is_trial ? message.term > state_.term && may_choose
                                        : (state_.vote.is_zero() && may_choose) || state_.vote == message.from;
  // A member votes as if its log still had all that it ever acknowledged.
  const bool is_granted = is_free && request.last >= std::max(log_.last(), state_.acknowledged);
  if (is_granted && !request.is_trial) {
    if (state_.vote.is_zero()) {
      state_.vote = message.from;
      save_state();
    }
    await_leader();
  }
  send(message.from, VoteReply{request.is_trial, is_granted}, is_granted ? message.term : state_.term);
}

void Raft::on(const Message& message, const VoteReply& reply) {
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr) return;
  if (reply.is_trial) {
    if (!reply.is_granted || message.term == state_.term + 1) candidate->trial[message.from] = reply.is_granted;
  } else if (candidate->votes.contains(options_.self)) {
    candidate->votes[message.from] = reply.is_granted;
  }
  lead_if_elected();
}

void Raft::on(const Message& /*message*/, const TakeOver& /*request*/) {
  if (std::holds_alternative<Follower>(role_) && may_lead()) campaign(true);
}

}  // namespace mendfs::raft
