// Terms, messages, and what has to be stored before they leave.
#include "metaserver/raft/raft.h"

#include <utility>

#include "base/assert.h"
#include "base/rare.h"

namespace mendfs::raft {
namespace {

/// What a member has acknowledged is noted so often: each time costs a sync.
constexpr auto kNoteEvery = std::chrono::seconds(1);

/// Whether the message speaks of a term that nobody may ever reach.
bool is_tentative(const Message::Body& body) {
  if (const auto* request = std::get_if<VoteRequest>(&body)) return request->is_trial;
  const auto* reply = std::get_if<VoteReply>(&body);
  return reply != nullptr && reply->is_trial && reply->is_granted;
}

bool wants_answer(const Message::Body& body) {
  return std::holds_alternative<VoteRequest>(body) || std::holds_alternative<AppendRequest>(body) ||
         std::holds_alternative<PieceRequest>(body);
}

}  // namespace

Raft::Raft(Options options, Restored restored, Random& random, Time now)
    : options_(options),
      random_(random),
      state_(restored.state),
      log_(std::move(restored.log)),
      stores_(log_.last().index),
      commit_(std::max(restored.applied, log_.base().index)),
      applied_(commit_),
      now_(now),
      heard_leader_(now),
      noted_at_(now),
      told_{.term = state_.term} {
  MENDFS_ASSERT(restored.applied <= log_.last().index && log_.first_in_memory() <= applied_ + 1);
  await_leader();
  // Nobody else could lead.
  if (log_.configuration().voter_count() == 1) election_at_ = now;
}

void Raft::receive(Message message) {
  if (!is_for_this_member(message) || !is_of_this_term(message)) return;
  std::visit([&](auto& body) { on(message, body); }, message.body);
}

bool Raft::is_for_this_member(const Message& message) {
  if (const auto* reply = std::get_if<OtherDirectory>(&message.body)) {
    if (log_.configuration().find(reply->wanted) != nullptr) peers_[reply->wanted].is_replaced = true;
    return false;
  }
  if (message.to != options_.self) {
    send(message.from, OtherDirectory{message.to});
    return false;
  }
  if (state_.group.is_zero()) {  // this directory was blank, and has been taken into a group
    state_.group = message.group;
    save_state();
  }
  if (message.group != state_.group) return false;
  if (log_.configuration().find(message.from) != nullptr) peers_[message.from] = {.heard = now_};
  return true;
}

bool Raft::is_of_this_term(const Message& message) {
  if (message.term > state_.term && !is_tentative(message.body)) {
    const auto* request = std::get_if<VoteRequest>(&message.body);
    // Whoever lost touch with a leader that is still heard must not end its term.
    if (request != nullptr && !request->is_asked_to_lead && hears_leader()) return false;
    follow(message.term);
  }
  if (message.term >= state_.term) return true;
  if (wants_answer(message.body)) send(message.from, LaterTerm{});
  return false;
}

void Raft::follow(Term term) {
  if (term > state_.term) {
    state_.term = term;
    state_.vote = {};
    save_state();
  }
  role_ = Follower{};
  await_leader();
}

void Raft::save_state() {
  note_acknowledged();
  state_store_ = output_.stores.back().number;
}

void Raft::note_acknowledged() {
  const std::optional<EntryId> stored = log_.id_at(stores_.entries());
  if (stored) state_.acknowledged = std::max(state_.acknowledged, *stored);
  noted_at_ = now_;
  const Index last = log_.last().index;
  output_.stores.push_back({.number = stores_.begin(last + 1, last), .state = state_});
}

/// Requires: `first` <= last + 1, and nothing committed is replaced.
void Raft::replace_from(Index first, std::vector<Entry> entries) {
  MENDFS_ASSERT(first > commit_);
  Store store{.first = first, .entries = entries};
  if (first <= log_.last().index) {
    log_.drop_from(first);
    // Given up at the word of a later leader, which has all that is committed: nobody counts on these any more.
    if (state_.acknowledged.index >= first) {
      rare_branch<"raft: acknowledged entries are replaced">();
      state_.acknowledged = log_.last();
      store.state = state_;
    }
  }
  for (Entry& entry : entries) log_.append(std::move(entry));
  store.number = stores_.begin(first, log_.last().index);
  output_.stores.push_back(std::move(store));
}

/// Whether nobody else has its log: from the moment that the device knows that this member is the only one, and to the
/// one at which another joins.
bool Raft::is_alone() const {
  const Configuration& configuration = log_.configuration();
  return std::holds_alternative<Leader>(role_) && configuration.members.size() == 1 &&
         configuration.index <= stores_.entries();
}

void Raft::send(const MemberId& to, Message::Body body, std::optional<Term> term) {
  held_.push_back({.group = state_.group,
                   .from = options_.self,
                   .to = to,
                   .term = term.value_or(state_.term),
                   .body = std::move(body)});
}

void Raft::stored(std::uint64_t number) {
  const Index before = stores_.entries();
  const bool had_state = stores_.is_finished(state_store_);
  stores_.finish(number);
  if (!had_state && stores_.is_finished(state_store_)) await_election();
  const auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || follower->leader.is_zero()) return;
  if (stores_.entries() != before) acknowledge(*follower);
  acknowledge_piece(*follower);
}

Output Raft::take() {
  if (auto* leader = std::get_if<Leader>(&role_)) {
    // One that was stopped for a while finds out here, before it answers anybody.
    if (std::max(heard_by_majority(*leader), leader->since) <= now_ - options_.silence) follow(state_.term);
  } else if (now_ >= election_at_) {
    start_trial();
  }
  if (auto* leader = std::get_if<Leader>(&role_)) {
    const Index stored = log_.configuration().reached_by_majority(
        [&](const MemberId& id) { return id == options_.self ? stores_.entries() : leader->members[id].match; });
    // An entry of an earlier leader is committed only together with one of this leader: Figure 8 of the paper.
    if (stored >= leader->start) commit_ = std::max(commit_, stored);
  }
  apply_committed();
  if (auto* leader = std::get_if<Leader>(&role_)) {
    promote_learner(*leader);
    hand_over(*leader);
    confirm_reads(*leader);
    replicate(*leader);
  }
  if (now_ >= noted_at_ + kNoteEvery && !is_alone() && log_.id_at(stores_.entries()) > state_.acknowledged)
    note_acknowledged();
  if (stores_.is_finished(state_store_)) output_.messages = std::exchange(held_, {});

  const auto* leader = std::get_if<Leader>(&role_);
  const auto* follower = std::get_if<Follower>(&role_);
  Standing standing{.term = state_.term, .leads = leader != nullptr && leader->start <= applied_};
  if (leader != nullptr) standing.leader = options_.self;
  if (follower != nullptr) standing.leader = follower->leader;
  if (standing != told_) output_.standing = told_ = standing;
  return std::exchange(output_, {});
}

void Raft::apply_committed() {
  const bool can_apply = applied_ < commit_ && stores_.is_finished(install_store_);
  const auto* follower = std::get_if<Follower>(&role_);
  const bool may_wait = follower != nullptr && !follower->leader.is_zero();
  apply_at_ = can_apply ? std::min(apply_at_, may_wait ? now_ + options_.apply_delay : now_) : Time::max();
  if (now_ >= apply_at_) {
    output_.apply = {applied_ + 1, log_.read(applied_ + 1, commit_, options_.apply_size_max)};
    applied_ += output_.apply.entries.size();
    if (applied_ == commit_) apply_at_ = Time::max();
  }
  // The others may have committed what this disk still lacks, and it cannot be read from there.
  log_.release(std::min(applied_, stores_.entries()), is_alone() ? 0 : options_.memory_size_max);
}

Time Raft::next_time() const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return std::min(apply_at_, election_at_);
  Time next = std::min(apply_at_, now_ + options_.silence);
  for (const auto& [id, progress] : leader->members)
    next = std::min(next, std::max(now_, progress.asked + options_.heartbeat));
  return next;
}

}  // namespace mendfs::raft
