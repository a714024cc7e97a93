#include "metaserver/undo/restore_choice.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "base/page_size.h"

namespace mendfs::metaserver {
namespace {

/// So many are handled in one turn of the loop, while other requests wait.
constexpr std::size_t kCandidatesAtOnce = 128;
/// A longer pause than this separates two deletions.
constexpr Duration kDeletionPauseMax = std::chrono::seconds(10);
/// If such a file came back, SQLite would undo its last commit, or Git would refuse to work.
constexpr std::array<std::string_view, 5> kJournalEndings{"-journal", "-wal", "-shm", ".lock", ".pid"};

bool looks_like_journal(const TrashRecord& entry, const protocol::Attributes& inode) {
  return !entry.is_directory && inode.mtime >= entry.time - kDeletionPauseMax.count() &&
         std::ranges::any_of(kJournalEndings, [&](std::string_view ending) { return entry.name.ends_with(ending); });
}

}  // namespace

std::size_t RestoreChoice::path_number(std::size_t folder, const std::string& name) {
  return std::hash<std::string>()(fmt::format("{}/{}", folder, name));
}

void RestoreChoice::add(const TrashRecord& entry, std::size_t folder, const protocol::Attributes& inode) {
  ++count_;
  const std::string deleter = fmt::format("{} {} {}", entry.by.uid, entry.by.process, entry.client);
  candidates_[entry.id] = {.id = entry.id,
                           .inode = entry.inode,
                           .parent = entry.parent,
                           .path = path_number(folder, entry.name),
                           .deleter = std::hash<std::string>()(deleter),
                           .bytes = S_ISREG(inode.mode) ? inode.size : 0,
                           .time = entry.time,
                           .modified = entry.is_directory || inode.mtime > entry.time ? 0 : inode.mtime,
                           .uid = entry.by.uid,
                           .is_directory = entry.is_directory,
                           .has_name = inode.link_count > 0,
                           .is_journal = looks_like_journal(entry, inode)};
  if (candidates_.size() > count_max_) candidates_.erase(std::prev(candidates_.end()));
}

void RestoreChoice::follow_back(const Candidate& one) {
  last_.seen_id = one.id;
  if (last_.whole.empty()) last_.whole.insert(one.deleter);
  if (last_.has_file) {
    // What went while files were still being written was no part of the tree in the end.
    last_.is_known = one.time < last_.first.time - kDeletionPauseMax.count() || one.time < last_.modified;
    const bool is_stranger = one.uid != last_.first.uid && !last_.folders.contains(one.parent);
    if (last_.is_known || is_stranger) return;
  }
  if (one.is_journal && !last_.whole.contains(one.deleter) && !last_.joining.contains(one.deleter)) return;
  last_.first = one;
  last_.modified = std::max(last_.modified, one.modified);
  last_.joining.insert(one.deleter);
  if (one.is_directory)
    last_.folders.insert(one.inode);
  else if (!std::exchange(last_.has_file, true))
    last_.whole.insert(one.deleter);
}

bool RestoreChoice::choose(const Candidate& one, bool all) {
  const bool has_newer = one.is_directory ? !all && filled_.contains(one.path) : taken_.contains(one.path);
  if (has_newer || older_folders_.contains(one.parent)) {
    if (one.is_directory) older_folders_.insert(one.inode);
    return false;
  }
  if (one.is_directory) hollow_[one.inode] = {one.parent, one.path};
  const bool has_joined = one.id >= last_.first.id && last_.joining.contains(one.deleter);
  if (!all && !has_joined && !last_.whole.contains(one.deleter)) return false;
  taken_.insert(one.path);
  if (one.is_directory) return true;
  for (auto above = hollow_.extract(one.parent); above; above = hollow_.extract(above.mapped().first))
    filled_.insert(above.mapped().second);
  return true;
}

std::vector<RestoreChoice::Candidate> RestoreChoice::next(bool all) {
  std::vector<Candidate> chosen;
  for (std::size_t i = 0; i < page_size(kCandidatesAtOnce) && !is_done(); ++i) {
    const auto unseen = all || last_.is_known ? candidates_.end() : candidates_.upper_bound(last_.seen_id);
    if (unseen != candidates_.end()) {
      follow_back(unseen->second);
      continue;
    }
    const auto newest = candidates_.extract(candidates_.begin());
    if (choose(newest.mapped(), all)) chosen.push_back(newest.mapped());
  }
  return chosen;
}

}  // namespace mendfs::metaserver
