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
  /// Of more candidates than this, the oldest are only counted.
  explicit RestoreChoice(std::size_t count_max) : count_max_(count_max) {}

  /// Stands for a path. 0 is the folder in which all others are. If two paths get one, the older stays in the trash.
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
    bool has_name = false;  // another one
    bool is_journal = false;
  };
  /// `folder`: the path_number() of its parent. Requires: next() was not called.
  void add(const TrashRecord& entry, std::size_t folder, const protocol::Attributes& inode);
  /// Of all that were added.
  std::size_t count() const { return count_; }
  bool only_counts() const { return count_max_ == 0; }

  /// Some more that are chosen, perhaps none. The newest come first, and so a folder before what was in it. Of several
  /// files with one path only the newest. If the last deletion was of folders alone, the last of a file comes too.
  /// `all`: of whichever deletion.
  std::vector<Candidate> next(bool all);
  bool is_done() const { return candidates_.empty(); }

 private:
  /// The last deletion, as far as it has been followed back.
  struct Deletion {
    Candidate first;
    std::uint64_t seen_id = UINT64_MAX;
    WallTime modified = 0;          // the last time that one of its files was
    std::set<std::size_t> whole;    // deleters of which all belongs to it
    std::set<std::size_t> joining;  // those of which all from `first` on does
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
