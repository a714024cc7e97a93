#include "metaserver/raft/survivor.h"

#include <algorithm>

namespace mendfs::raft {

const Introduction* most_up_to_date(const std::vector<Introduction>& answers, const Uuid& group) {
  const Introduction* best = nullptr;
  for (const Introduction& answer : answers)
    if (answer.group == group && (best == nullptr || answer.last > best->last)) best = &answer;
  return best;
}

bool is_gone(const Member& member, const std::vector<Introduction>& answers) {
  return std::ranges::any_of(answers, [&](const Introduction& answer) {
    return answer.id != member.id && (answer.address == member.address || answer.former == member.id);
  });
}

const Introduction* find_survivor(const std::vector<Introduction>& answers) {
  if (std::ranges::any_of(answers, &Introduction::hears_leader)) return nullptr;
  const auto known = std::ranges::find_if(answers, [](const Introduction& answer) { return !answer.members.empty(); });
  if (known == answers.end()) return nullptr;
  const Introduction* best = most_up_to_date(answers, known->group);
  const Configuration configuration{.members = best->members};
  const int can_elect = configuration.reached_by_majority(
      [&](const MemberId& id) { return is_gone(*configuration.find(id), answers) ? 0 : 1; });
  return can_elect == 1 ? nullptr : best;
}

}  // namespace mendfs::raft
