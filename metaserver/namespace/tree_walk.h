// All names of the tree, some at a time. What it keeps in mind grows with the depth of the tree, not with its size.
//
//   TreeWalk walk(names);
//   while (!walk.is_done())
//     for (const TreeWalk::Entry& entry : *walk.next()) ...
//
// The tree may change between two calls.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

class TreeWalk {
 public:
  struct Entry {
    InodeNumber parent = 0;
    std::string name;
    std::string path;  // from the root, which is not among the entries
    protocol::Attributes attributes;
  };

  enum class Snapshots { PassedOver, Walked };  // each one below the ".snap" of its own folder
  explicit TreeWalk(Namespace& names, Snapshots snapshots = Snapshots::PassedOver)
      : names_(names), snapshots_(snapshots) {}
  /// Only what is below this directory, which has this path.
  TreeWalk(Namespace& names, InodeNumber top, std::string path)
      : names_(names), snapshots_(Snapshots::PassedOver), left_{{top, std::move(path), 0}} {}

  bool is_done() const { return left_.empty(); }
  /// Brings the page that next() reads into memory, and keeps the loop free.
  Task<void> load();
  /// Perhaps none: a directory may be empty. StaleHandle: this one is gone, and the walk goes on with the next.
  Result<std::vector<Entry>> next();

 private:
  struct Directory {
    InodeNumber inode = 0;
    std::string path;
    std::uint64_t cookie = 0;  // where to go on
  };

  Result<void> add_snapshots(const Directory& folder);

  Namespace& names_;
  Snapshots snapshots_;
  std::vector<Directory> left_ = {{kRootInode, "", 0}};
};

}  // namespace mendfs::metaserver
