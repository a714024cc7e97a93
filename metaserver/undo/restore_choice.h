// Which entries of the trash a restore brings back: those of the last deletion, which is all that one process has
// deleted. A journal or a lock file that a program has removed before must not come back with the tree. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/records/folder_records.h"

namespace mendfs::metaserver {

class RestoreChoice {
 public:
  /// A number for a path, from that of its folder. 0 is the folder in which all others are.
  std::size_t path_number(std::size_t folder, const std::string& name);

  struct Candidate {
    std::uint64_t id = 0;
    InodeNumber inode = 0;
    InodeNumber parent = 0;
    bool is_directory = false;
    std::size_t path = 0;
    std::size_t deleter = 0;
    std::uint64_t bytes = 0;
    bool has_name = false;  // another one
  };
  /// `folder`: the path_number() of its parent.
  void add(const TrashRecord& entry, std::size_t folder, const protocol::Attributes& inode);
  std::size_t count() const { return candidates_.size(); }

  /// The newest first, and so a folder before what was in it. Of several with one path only the newest. If the last
  /// deletion was of folders alone, the last of a file comes too. `all`: whoever has deleted it.
  std::vector<Candidate> choose(bool all);

 private:
  std::map<std::pair<std::size_t, std::string>, std::size_t> paths_;
  std::map<std::pair<protocol::Actor, std::string>, std::size_t> deleters_;
  std::vector<Candidate> candidates_;
};

}  // namespace mendfs::metaserver
