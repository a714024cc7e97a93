#include "mend/cluster/meta_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

constexpr std::int64_t kSilentAfterMs = 3000;

/// Followers hear the leader only, so one of them knows nothing of the others.
bool is_unheard(const answers::GroupMember& member, const answers::GroupStatus& status) {
  const std::string& leader = status.leader;
  return status.role == "follower" && !leader.empty() && member.address != leader && !member.is_self;
}

std::string state_of_member(const answers::GroupMember& member, const answers::GroupStatus& status) {
  if (member.address == status.leader) return "leads";
  // Only a leader can add a member.
  if (member.is_replaced && status.leader.empty()) return "has another directory than before, and cannot vote";
  if (member.is_replaced) return "has another directory than before: add it again with \"mend meta add\"";
  if (!member_answers(member)) {
    if (!member.silent_ms) return "does not answer";
    return fmt::format("has not answered for {} s", *member.silent_ms / 1000);
  }
  const std::uint64_t last = status.last;
  const std::uint64_t has = member.has.value_or(last);
  const std::string behind = has < last ? fmt::format(", {} behind", count_of(last - has, "change", "changes")) : "";
  return (member.votes ? "follows" : "catches up, and does not vote yet") + behind;
}

std::string state_beside_dataservers(const answers::GroupMember& member) {
  if (member.is_replaced) return "up, with another directory than before";
  if (!member_answers(member))
    return member.silent_ms ? fmt::format("down for {} s", *member.silent_ms / 1000) : "down";
  return member.votes ? "up" : "up, catching up";
}

/// What follows from it that some members are away.
std::string consequence(const std::vector<answers::GroupMember>& members) {
  const auto votes = [](const answers::GroupMember& member) { return member.votes; };
  const auto is_there = [&](const answers::GroupMember& member) {
    return votes(member) && member_answers(member) && !member.is_replaced;
  };
  const auto left = std::count_if(members.begin(), members.end(), is_there);
  const auto needed = std::count_if(members.begin(), members.end(), votes) / 2 + 1;
  if (left < needed) return fmt::format("until {} of them are running, the filesystem is unavailable", needed);
  if (left == needed) return "if one more metaserver fails, the filesystem is unavailable";
  return fmt::format("the filesystem stays available even if {} more should fail", left - needed);
}

}  // namespace

bool member_answers(const answers::GroupMember& member) {
  if (member.is_self) return true;
  return member.silent_ms && *member.silent_ms < kSilentAfterMs;
}

std::string describe_followers(const answers::GroupStatus& status) {
  const std::vector<answers::GroupMember>& members = status.members;
  std::string lines;
  for (const answers::GroupMember& member : members) {
    const std::string& address = member.address;
    if (address == status.leader || is_unheard(member, status)) continue;
    lines += fmt::format("metaserver   {:<21} {}\n", address, state_beside_dataservers(member));
    if (member.is_replaced && status.leader.empty())
      lines += "             it cannot vote, so it does not count towards a majority\n";
    else if (member.is_replaced)
      lines += fmt::format("             add it again: mend meta add {}\n", address);
    else if (!member_answers(member))
      lines += fmt::format("             start it again: {}\n", consequence(members));
  }
  return lines;
}

std::string describe_group(const answers::GroupStatus& status) {
  const std::string& leader = status.leader;
  std::string page = leader.empty() ? fmt::format("no leader: {}\n", status.why_no_leader)
                                    : fmt::format("{} leads, term {}\n", leader, status.term);
  for (const answers::GroupMember& member : status.members) {
    const std::string& address = member.address;
    page +=
        fmt::format("  {}: {}\n", address,
                    is_unheard(member, status) ? "only the leader knows its state" : state_of_member(member, status));
  }
  return page;
}

std::string trouble_in_group(const answers::GroupStatus& status) {
  if (status.leader.empty()) return "no metaserver leads: " + status.why_no_leader;
  if (status.role == "follower") return fmt::format("the leader at {} could not be asked: try again", status.leader);
  for (const answers::GroupMember& member : status.members) {
    const std::string& address = member.address;
    if (member.is_replaced)
      return fmt::format("the metaserver at {} has another directory than before: mend meta add {}", address, address);
    if (!member_answers(member)) return fmt::format("the metaserver at {} does not answer: start it again", address);
    if (!member.votes) return fmt::format("the metaserver at {} is catching up: it votes soon", address);
  }
  // Until the change is committed, the others may need this leader's vote to elect the next one.
  if (status.is_changing) return "a change of the members has not reached most of them yet: keep them all running";
  return "";
}

}  // namespace mendfs::mend
