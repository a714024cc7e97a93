// What the driver asks of a leader: commands, reads, another leader, other members.
#include <fmt/format.h>

#include "metaserver/raft/raft.h"

namespace mendfs::raft {
namespace {

/// More would only make each commit wait for more devices.
constexpr std::size_t kMemberCountMax = 9;

}  // namespace

Result<Leader*> Raft::serving_leader() {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && is_ready(*leader) && !leader->successor) return leader;
  const auto* follower = std::get_if<Follower>(&role_);
  const Member* other = follower == nullptr ? nullptr : log_.configuration().find(follower->leader);
  if (other != nullptr) return Error{ErrorCode::Unavailable, fmt::format("the metaserver at {} leads", other->address)};
  return Error{ErrorCode::Unavailable, "no metaserver leads at the moment"};
}

Result<Index> Raft::propose(std::vector<std::string> commands) {
  MENDFS_TRY_VOID(serving_leader());
  const Index first = log_.last().index + 1;
  std::vector<Entry> entries;
  entries.reserve(commands.size());
  for (std::string& command : commands)
    entries.push_back({.term = state_.term, .kind = EntryKind::Command, .bytes = std::move(command)});
  if (entries.empty()) return first;
  replace_from(first, std::move(entries));
  return first;
}

Result<void> Raft::read(std::uint64_t id, Proof proof) {
  MENDFS_TRY(Leader * leader, serving_leader());
  leader->reads.push_back({.id = id, .stamp = next_stamp(), .index = commit_, .may_use_lease = proof == Proof::Lease});
  return {};
}

Result<void> Raft::transfer_to(const MemberId& id) {
  MENDFS_TRY(Leader * leader, serving_leader());
  if (id == options_.self) return {};
  if (!log_.configuration().has_voter(id))
    return Error{ErrorCode::InvalidArgument, "only a member that votes can lead"};
  if (leader->members[id].answered <= now_ - options_.silence)
    return Error{ErrorCode::Unavailable, "this member does not answer, so it cannot lead"};
  leader->successor = {.id = id, .until = now_ + options_.silence};
  return {};
}

/// The successor is asked once it has everything.
void Raft::hand_over(Leader& leader) {
  auto& successor = leader.successor;
  if (!successor) return;
  if (now_ >= successor->until) {
    successor.reset();
  } else if (!successor->is_asked && leader.members[successor->id].match == log_.last().index) {
    successor->is_asked = leader.has_asked_successor = true;
    send(successor->id, TakeOver{});
  }
}

Result<void> Raft::add_member(const MemberId& id, std::string address) {
  MENDFS_TRY_VOID(serving_leader());
  std::vector<Member> members = log_.configuration().members;
  if (log_.configuration().find(id) != nullptr)
    return Error{ErrorCode::Exists, fmt::format("the metaserver at {} is a member already", address)};
  if (log_.configuration().find(options_.self)->address == address)
    return Error{ErrorCode::Refused, fmt::format("{} is the address of the leader", address)};
  // One address serves one directory, so the other one is gone. At most one voter goes, and none comes.
  std::erase_if(members, [&](const Member& member) { return member.address == address; });
  if (members.size() >= kMemberCountMax)
    return Error{ErrorCode::Refused, fmt::format("there are {} metaservers already; remove one first", members.size())};
  members.push_back({.id = id, .address = std::move(address)});
  MENDFS_TRY_VOID(change_members(std::move(members)));
  // It has just introduced itself. Who asks now must not take it for one that is down.
  peers_[id] = {.heard = now_};
  return {};
}

Result<void> Raft::remove_member(const MemberId& id) {
  MENDFS_TRY_VOID(serving_leader());
  std::vector<Member> members = log_.configuration().members;
  if (id == options_.self && members.size() == 1)
    return Error{ErrorCode::Refused,
                 "the only metaserver cannot be removed: add another one first, with \"mend meta add HOST:PORT\""};
  if (id == options_.self)
    return Error{ErrorCode::Refused,
                 "the leader cannot be removed: let another metaserver lead first, with \"mend meta transfer "
                 "HOST:PORT\""};
  if (std::erase_if(members, [&](const Member& member) { return member.id == id; }) == 0)
    return Error{ErrorCode::NotFound, "there is no such member"};
  return change_members(std::move(members));
}

Result<void> Raft::move_member(const MemberId& id, std::string address) {
  MENDFS_TRY_VOID(serving_leader());
  std::vector<Member> members = log_.configuration().members;
  for (Member& member : members)
    if (member.id == id) member.address = address;
  if (members == log_.configuration().members) return {};
  return change_members(std::move(members));
}

/// One voter comes or goes at a time: then any majority before and any after have a member in common, and no two
/// leaders can be elected. Requires: that, and this member leads and has committed an entry of its term.
Result<void> Raft::change_members(std::vector<Member> members) {
  if (log_.configuration().index > commit_)
    return Error{ErrorCode::Busy, "another change of the metaservers is under way; try again in a moment"};
  auto& leader = std::get<Leader>(role_);
  const Configuration next{.index = log_.last().index + 1, .members = members};
  const Time heard = next.reached_by_majority(
      [&](const MemberId& id) { return id == options_.self ? Time::max() : leader.members[id].answered; });
  if (heard <= now_ - options_.silence)
    return Error{ErrorCode::Refused, "too few of the metaservers that would be left answer: start them first"};
  replace_from(next.index, {{.term = state_.term, .kind = EntryKind::Members, .bytes = pack(members)}});
  std::erase_if(leader.members, [&](const auto& entry) { return next.find(entry.first) == nullptr; });
  for (const Member& member : members)
    if (member.id != options_.self && !leader.members.contains(member.id))
      leader.members[member.id] = {.next = next.index, .goal = next.index, .goal_set = now_};
  return {};
}

/// A learner has caught up when it takes only a moment to get all that there was when the moment began.
void Raft::promote_learner(Leader& leader) {
  if (!is_ready(leader) || leader.successor || log_.configuration().index > commit_) return;
  std::vector<Member> members = log_.configuration().members;
  for (Member& member : members) {
    if (member.votes) continue;
    Progress& progress = leader.members[member.id];
    if (progress.match < progress.goal || progress.answered <= now_ - options_.silence) continue;
    if (now_ < progress.goal_set + options_.silence) {
      member.votes = true;
      (void)change_members(std::move(members));  // refused while too few answer: again later
      return;
    }
    progress.goal = log_.last().index;
    progress.goal_set = now_;
  }
}

Index Raft::needed_from() const {
  Index needed = log_.last().index + 1;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return needed;
  for (const auto& [id, progress] : leader->members) {
    if (progress.answered <= now_ - options_.silence) continue;
    needed = std::min(needed, (progress.snapshot ? progress.snapshot->mark.last.index : progress.match) + 1);
  }
  return needed;
}

}  // namespace mendfs::raft
