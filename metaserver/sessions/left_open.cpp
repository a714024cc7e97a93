#include "metaserver/sessions/left_open.h"

#include <algorithm>

namespace mendfs::metaserver {

void LeftOpen::keep(const SessionId& session, Files files) {
  (void)end(session);
  for (const auto kind : {&Files::known, &Files::others})
    for (const InodeNumber inode : files.*kind) sizes_.try_emplace(inode, 0);
  sessions_[session] = std::move(files);
}

std::vector<InodeNumber> LeftOpen::end(const SessionId& session) {
  auto ended = sessions_.extract(session);
  if (ended.empty()) return {};
  std::set<InodeNumber>& inodes = ended.mapped().known;
  inodes.merge(ended.mapped().others);
  for (const InodeNumber inode : inodes) {
    const auto keeps_it = [inode](const auto& entry) {
      return entry.second.known.contains(inode) || entry.second.others.contains(inode);
    };
    if (std::ranges::none_of(sessions_, keeps_it)) sizes_.erase(inode);
  }
  return {inodes.begin(), inodes.end()};
}

std::vector<SessionId> LeftOpen::sessions_where(const std::function<bool(const Files&)>& is_wanted) const {
  std::vector<SessionId> found;
  for (const auto& [session, files] : sessions_)
    if (is_wanted(files)) found.push_back(session);
  return found;
}

std::vector<InodeNumber> LeftOpen::next_to_measure(std::size_t count_max) {
  std::vector<InodeNumber> inodes;
  auto next = sizes_.upper_bound(measured_up_to_);
  for (; next != sizes_.end() && inodes.size() < count_max; ++next) inodes.push_back(next->first);
  measured_up_to_ = next == sizes_.end() ? 0 : next->first - 1;
  return inodes;
}

void LeftOpen::set_size(InodeNumber inode, std::uint64_t size) {
  if (const auto found = sizes_.find(inode); found != sizes_.end()) found->second = size;
}

bool LeftOpen::fit_into(std::uint64_t free_bytes) {
  std::uint64_t room = free_bytes;
  const auto takes_room = [&room](const auto& file) {
    const bool fits = file.second <= room;
    if (fits) room -= file.second;
    return fits;
  };
  if (std::ranges::all_of(sizes_, takes_room)) return false;

  std::vector<Files*> newest_first;
  newest_first.reserve(sessions_.size());
  for (auto& [session, files] : sessions_) newest_first.push_back(&files);
  std::ranges::stable_sort(newest_first, std::greater(), &Files::fence);
  room = free_bytes;
  std::map<InodeNumber, std::uint64_t> kept;  // sessions that lapse together keep much the same files
  const auto is_too_large = [&](InodeNumber inode) {
    const auto& file = *sizes_.find(inode);
    if (!kept.contains(inode) && takes_room(file)) kept.insert(file);
    return !kept.contains(inode);
  };
  for (const auto kind : {&Files::known, &Files::others})
    for (Files* files : newest_first) std::erase_if(files->*kind, is_too_large);
  sizes_ = std::move(kept);
  return true;
}

}  // namespace mendfs::metaserver
