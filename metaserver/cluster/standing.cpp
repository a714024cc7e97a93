#include "metaserver/cluster/standing.h"

#include <algorithm>

namespace mendfs::metaserver {

Standing Poll::standing() const {
  bool is_disobeyed = false;
  for (const auto& answer : answers) {
    if (answer && answer->is_calling) return Standing::Rival;
    is_disobeyed = is_disobeyed || (answer && !answer->is_obeyed);
  }
  if (is_disobeyed) return Standing::OldBackup;
  return 2 * answer_count() >= answers.size() ? Standing::Leads : Standing::TooFew;
}

std::size_t Poll::answer_count() const {
  return static_cast<std::size_t>(
      std::count_if(answers.begin(), answers.end(), [](const auto& answer) { return answer.has_value(); }));
}

std::size_t Poll::disobeying_count() const {
  return static_cast<std::size_t>(
      std::count_if(answers.begin(), answers.end(), [](const auto& answer) { return answer && !answer->is_obeyed; }));
}

std::optional<protocol::Leader> Poll::other_leader() const {
  for (const auto& answer : answers)
    if (answer && !answer->is_obeyed) return answer->leader;
  return std::nullopt;
}

}  // namespace mendfs::metaserver
