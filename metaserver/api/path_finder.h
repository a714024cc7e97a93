// ns.paths: the paths of files of which only the inodes, or the data numbers, are known. Files do not know their names,
// so this walks the tree, a little at a time, and remembers what it found. For people. Loop thread only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "metaserver/cluster/leading.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class PathFinder {
 public:
  explicit PathFinder(Leading& leading) : leading_(leading), turn_(leading.loop) {}

  void add_to(rpc::MethodTable& methods);
  /// By inode or data number. Without those that were not found within a moment.
  Task<std::map<InodeNumber, std::string>> find(std::set<InodeNumber> numbers);

 private:
  Task<Result<rpc::Value>> paths(std::vector<rpc::Value> parameters);
  /// Until all are found, or it has taken too long.
  Task<void> search(std::set<InodeNumber> wanted);
  bool is_right(InodeNumber inode, const std::string& path);

  /// Of the file whose data has this number, as far as that is known.
  InodeNumber inode_of(InodeNumber number) const;

  Leading& leading_;
  std::map<InodeNumber, InodeNumber> moved_;  // inodes by data numbers, of files whose bytes were moved
  std::map<InodeNumber, std::string> known_;  // some may have other names by now
  std::map<InodeNumber, Time> missing_;       // when they were searched for in vain
  Mutex turn_;                                // one search at a time
};

}  // namespace mendfs::metaserver
