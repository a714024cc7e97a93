// Which entries of the trash a restore brings back: those of the last deletion. That is all that the last process has
// deleted, and what others have deleted moments before, as in `find | xargs rm`. A journal or a lock file that its
// program has removed must not come back with the tree. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/records/folder_records.h"

namespace mendfs::metaserver {

class RestoreChoice {
 public:
  /// If there are more than `count_max` candidates, the oldest are only counted.
  explicit RestoreChoice(std::size_t count_max) : count_max_(count_max) {}

  /// Returns a hash that stands for a path. 0 is the folder in which all others are. If two paths collide, the older
  /// entry stays in the trash.
  static std::size_t path_number(std::size_t folder, const std::string& name);

  struct Candidate {
    std::uint64_t id = 0;
    InodeNumber inode = 0;
    InodeNumber parent = 0;
    std::size_t path = 0;
    std::size_t deleter = 0;
    std::uint64_t bytes = 0;
    WallTime time = 0;
    WallTime modified = 0;  // 0: not known
    std::uint32_t uid = 0;  // of the deleter
    bool is_directory = false;
    bool has_name = false;  // the inode still has another name
    bool is_journal = false;
  };
  /// `folder` is the path_number() of its parent. Requires: next() was not called.
  void add(const TrashRecord& entry, std::size_t folder, const protocol::Attributes& inode);
  /// Counts all entries that were added.
  std::size_t count() const { return count_; }
  bool only_counts() const { return count_max_ == 0; }

  /// Returns the next chosen entries, perhaps none. The newest come first, so a folder precedes its content. Of several
  /// files with one path, the newest is chosen. If the last deletion took only folders, the last one of a file counts
  /// too. With `all`, the entries of all deletions are chosen.
  std::vector<Candidate> next(bool all);
  bool is_done() const { return candidates_.empty(); }

 private:
  /// The last deletion, as far as it has been followed back.
  struct Deletion {
    Candidate first;
    std::uint64_t seen_id = UINT64_MAX;
    WallTime modified = 0;          // when one of its files was last modified
    std::set<std::size_t> whole;    // all entries of these deleters belong to it
    std::set<std::size_t> joining;  // the entries of these deleters belong to it from `first` on
    std::set<InodeNumber> folders;
    bool has_file = false;
    bool is_known = false;
  };
  void follow_back(const Candidate& one);
  bool choose(const Candidate& one, bool all);

  std::size_t count_max_;
  std::size_t count_ = 0;
  std::map<std::uint64_t, Candidate, std::greater<>> candidates_;  // by id
  Deletion last_;
  std::set<std::size_t> taken_;                                        // paths
  std::set<std::size_t> filled_;                                       // paths of folders with a chosen file below
  std::map<InodeNumber, std::pair<InodeNumber, std::size_t>> hollow_;  // the other folders: parent and path
  std::set<InodeNumber> older_folders_;
};

}  // namespace mendfs::metaserver
