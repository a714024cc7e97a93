#include "metaserver/undo/restore_choice.h"

#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <set>

namespace mendfs::metaserver {

std::size_t RestoreChoice::path_number(std::size_t folder, const std::string& name) {
  return paths_.try_emplace({folder, name}, paths_.size() + 1).first->second;
}

void RestoreChoice::add(const TrashRecord& entry, std::size_t folder, const protocol::Attributes& inode) {
  const std::size_t deleter = deleters_.try_emplace({entry.by, entry.client}, deleters_.size()).first->second;
  candidates_.push_back({.id = entry.id,
                         .inode = entry.inode,
                         .parent = entry.parent,
                         .is_directory = entry.is_directory,
                         .path = path_number(folder, entry.name),
                         .deleter = deleter,
                         .bytes = S_ISREG(inode.mode) ? inode.size : 0,
                         .has_name = inode.link_count > 0});
}

std::vector<RestoreChoice::Candidate> RestoreChoice::choose(bool all) {
  std::vector<Candidate> chosen;
  if (candidates_.empty()) return chosen;
  std::ranges::sort(candidates_, std::greater(), &Candidate::id);
  const std::size_t last = candidates_.front().deleter;
  const auto is_file = [](const Candidate& one) { return !one.is_directory; };
  const auto is_file_of_last = [&](const Candidate& one) { return is_file(one) && one.deleter == last; };
  const auto last_file = std::ranges::find_if(candidates_, is_file);
  const bool needs_other = last_file != candidates_.end() && std::ranges::none_of(candidates_, is_file_of_last);
  const std::size_t other = needs_other ? last_file->deleter : last;

  std::vector<bool> is_taken(paths_.size() + 1);
  std::set<InodeNumber> older_folders;
  for (const Candidate& one : candidates_) {
    const bool is_older = is_taken[one.path] || older_folders.contains(one.parent);
    if (is_older && one.is_directory) older_folders.insert(one.inode);
    if (is_older || !(all || one.deleter == last || one.deleter == other)) continue;
    is_taken[one.path] = true;
    chosen.push_back(one);
  }
  return chosen;
}

}  // namespace mendfs::metaserver
