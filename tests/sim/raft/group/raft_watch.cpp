#include "tests/sim/raft/group/raft_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "block/checksum.h"

namespace mendfs::sim {

void RaftWatch::fail(std::string what) {
  if (failure_.empty()) failure_ = std::move(what);
}

const raft::Configuration& RaftWatch::Log::configuration_at(raft::Index index) const {
  return *std::find_if(configurations.rbegin(), configurations.rend() - 1,
                       [&](const raft::Configuration& configuration) { return configuration.index <= index; });
}

void RaftWatch::start(const raft::MemberId& member, const DeviceImage& image, raft::Index applied) {
  Log& log = logs_[member] = {.term = image.state.term,
                              .vote = image.state.vote,
                              .base = image.base.last,
                              .configurations = {image.base.configuration}};
  for (const raft::Entry& entry : image.entries) append(log, entry);
  has_new_members_ = false;
  // The member takes these for committed, and never compares them with a leader's again.
  if (applied == 0 || !failure_.empty()) return;
  if (applied > committed_.size() || committed_[applied - 1].id != log.id_at(applied))
    fail(fmt::format("saved state: it has entry {}, and the log beside it another one in that place", applied));
}

void RaftWatch::see(const raft::MemberId& member, const DeviceImage& image, const raft::Output& output,
                    raft::Index commit) {
  const raft::Configuration before = logs_[member].configurations.back();
  for (const raft::Store& store : output.stores) see_store(member, store);
  for (const raft::Message& message : output.messages) see_message(message, image);
  see_commit(member, image, commit, before);
  see_apply(member, output.apply);
  if (std::exchange(has_new_members_, false)) check_change(logs_[member]);
}

void RaftWatch::append(Log& log, const raft::Entry& entry) {
  const raft::EntryId previous = log.ids.empty() ? log.base : log.ids.back();
  const raft::EntryId id{entry.term, log.last() + 1};
  const auto before = chains_.find(previous);
  if (before == chains_.end()) return fail(fmt::format("entry {} follows one that nobody made", id.index));
  const Chain chain =
      checksum64(bytes_of(pack(before->second) + pack(static_cast<std::uint8_t>(entry.kind)) + entry.bytes));
  const auto [known, is_new] = chains_.emplace(id, chain);
  if (!is_new && known->second != chain)
    fail(fmt::format("log matching: entry {} of term {} stands in two different logs", id.index, id.term));
  log.ids.push_back(id);
  if (entry.kind != raft::EntryKind::Members) return;
  log.configurations.push_back({id.index, unpack<std::vector<raft::Member>>(entry.bytes).value()});
  has_new_members_ = has_new_members_ || is_new;
}

void RaftWatch::see_store(const raft::MemberId& member, const raft::Store& store) {
  Log& log = logs_[member];
  if (store.state) {
    if (store.state->term < log.term) fail(fmt::format("the term of a member went back to {}", store.state->term));
    if (store.state->term == log.term && !log.vote.is_zero() && store.state->vote != log.vote)
      fail(fmt::format("a member takes back its vote in term {}", log.term));
    log.term = store.state->term;
    log.vote = store.state->vote;
  }
  if (store.install) {
    const auto after = configurations_.upper_bound(store.install->last.index);
    if (after != configurations_.begin() && std::prev(after)->second != store.install->configuration)
      fail(fmt::format("members: the snapshot up to {} brings others than those of then", store.install->last.index));
    log = {.term = log.term,
           .vote = log.vote,
           .base = store.install->last,
           .configurations = {store.install->configuration}};
  }
  if (store.first == 0) return;
  if (store.first <= log.last()) {
    const auto leader = leaders_.find(log.term);
    if (leader != leaders_.end() && leader->second == member)
      fail(fmt::format("leader append-only: the leader of term {} replaces entry {}", log.term, store.first));
    log.ids.resize(store.first - log.base.index - 1);
    while (log.configurations.size() > 1 && log.configurations.back().index >= store.first)
      log.configurations.pop_back();
  }
  for (const raft::Entry& entry : store.entries) append(log, entry);
}

void RaftWatch::see_message(const raft::Message& message, const DeviceImage& image) {
  if (std::string wrong = promises_.see(message, image); !wrong.empty()) fail(std::move(wrong));
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  const auto* piece = std::get_if<raft::PieceRequest>(&message.body);
  if (append == nullptr && piece == nullptr) return;
  const auto [leader, is_new] = leaders_.emplace(message.term, message.from);
  if (leader->second != message.from) fail(fmt::format("election safety: term {} has two leaders", message.term));
  if (is_new) {
    const Log& log = logs_[message.from];
    if (!promises_.have_elected(message.from, message.term, log.configurations.back(), image))
      fail(fmt::format("election safety: no majority has voted for the leader of term {}", message.term));
    check_completeness(message.from, message.term);
  }
}

void RaftWatch::check_completeness(const raft::MemberId& leader, raft::Term term) {
  const Log& log = logs_[leader];
  for (raft::Index index = committed_.size(); index > log.base.index; --index) {
    const Committed& entry = committed_[index - 1];
    if (entry.seen_in >= term) continue;
    if (index > log.last() || log.id_at(index) != entry.id)
      fail(fmt::format("leader completeness: the leader of term {} lacks entry {}, committed in term {}", term, index,
                       entry.seen_in));
    return;  // by log matching, the earlier ones are there too
  }
}

void RaftWatch::see_commit(const raft::MemberId& member, const DeviceImage& image, raft::Index commit,
                           const raft::Configuration& before) {
  const Log& log = logs_[member];
  if (commit <= committed_.size()) return;
  if (commit > log.last() || committed_.size() < log.base.index)
    return fail(fmt::format("entry {} is committed, but not there", commit));
  check_commitment(member, image, commit, before);
  for (raft::Index index = committed_.size() + 1; index <= commit; ++index) {
    const raft::EntryId id = log.id_at(index);
    committed_.push_back({id, chains_[id], log.term});
    const raft::Configuration& members = log.configuration_at(index);
    if (members.index == index) configurations_[index] = members;
  }
}

void RaftWatch::see_apply(const raft::MemberId& member, const raft::Apply& apply) {
  if (apply.entries.empty()) return;
  const Log& log = logs_[member];
  const raft::Index last = apply.first + apply.entries.size() - 1;
  if (apply.first <= log.base.index || last > log.last())
    return fail(fmt::format("entries {} to {} are applied, but not there", apply.first, last));
  if (last > committed_.size()) return fail(fmt::format("entry {} is applied, but not committed", last));
  for (raft::Index index = apply.first; index <= last; ++index) {
    const raft::EntryId id = log.id_at(index);
    if (committed_[index - 1].chain != chains_[id] || committed_[index - 1].id != id)
      fail(fmt::format("state machine safety: two members apply different entries at {}", index));
  }
}

/// Nobody knew that before, so it is the leader that has just committed them.
void RaftWatch::check_commitment(const raft::MemberId& leader, const DeviceImage& image, raft::Index last,
                                 const raft::Configuration& before) {
  const Log& log = logs_[leader];
  if (log.id_at(last).term != log.term)
    return fail(fmt::format("commitment: entry {} of term {} is committed in term {} without a later one", last,
                            log.id_at(last).term, log.term));
  if (!promises_.have_stored(last, leader, log.term, before, image) &&
      !promises_.have_stored(last, leader, log.term, log.configurations.back(), image))
    fail(fmt::format("commitment: entry {} is not on the devices of a majority", last));
}

/// A leader has put other members into its log.
void RaftWatch::check_change(const Log& log) {
  const raft::Configuration& next = log.configurations.back();
  if (next.index == 1 || log.configurations.size() < 2) return;  // the group is founded
  const raft::Configuration& previous = log.configurations[log.configurations.size() - 2];
  if (previous.index > committed_.size())
    fail(fmt::format("members: the change at {} begins before that at {} is committed", next.index, previous.index));
  if (committed_.empty() || committed_.back().id.term != log.id_at(next.index).term)
    fail(fmt::format("members: the change at {} begins before its leader has committed anything", next.index));
  const auto missing = [](const raft::Configuration& from, const raft::Configuration& in) {
    return std::count_if(from.members.begin(), from.members.end(),
                         [&](const raft::Member& member) { return member.votes && !in.has_voter(member.id); });
  };
  if (missing(previous, next) + missing(next, previous) > 1)
    fail(fmt::format("members: the change at {} is of more than one voter", next.index));
  for (const raft::Member& member : next.members) {
    const raft::Member* before = previous.find(member.id);
    if (!member.votes || before == nullptr || before->votes) continue;
    const auto added = std::find_if(log.configurations.begin(), log.configurations.end(),
                                    [&](const raft::Configuration& one) { return one.find(member.id) != nullptr; });
    if (!promises_.has_stored(added->index, member.id, log.term))
      fail(fmt::format("members: the one that votes from {} on has not caught up", next.index));
  }
}

void RaftWatch::see_members(const raft::MemberId& member, const std::vector<raft::MemberStatus>& members) {
  const std::vector<raft::Member>& expected = logs_[member].configurations.back().members;
  if (!std::equal(members.begin(), members.end(), expected.begin(), expected.end(),
                  [](const raft::MemberStatus& status, const raft::Member& one) { return status.member == one; }))
    fail("members: a member does not go by the newest configuration in its log");
}

raft::Index RaftWatch::may_be_known(raft::Term term, raft::Index applied) const {
  raft::Index known = committed();
  while (known > applied && committed_[known - 1].id.term == term) --known;
  return known;
}

void RaftWatch::see_read(raft::Index known, raft::Index applied) {
  if (applied < std::min<raft::Index>(known, committed_.size()))
    fail(fmt::format("reads: one is answered as of entry {}, and {} may have been acknowledged before it came", applied,
                     known));
}

}  // namespace mendfs::sim
