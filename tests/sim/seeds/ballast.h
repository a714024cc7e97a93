// Files that are written once, synced, and then only lie there. They fill the disks, and must survive everything.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

class Ballast {
 public:
  explicit Ballast(Cluster& cluster) : cluster_(cluster) {}

  // Each answers with what went wrong; empty: nothing.

  /// Adds files until the cluster holds so many percent of what its disks can hold, or `count_max` were added. Writes
  /// may meet a full disk on the way, but must work again within a minute.
  Task<std::string> fill(Loop& loop, client::Filesystem& filesystem, std::uint32_t copy_count, std::uint64_t percent,
                         std::size_t count_max, Journal* excuses = nullptr);
  /// Removes files until the cluster holds no more than that, once their space is back. While the metaserver says
  /// that a drain lacks space, each call removes a sixteenth of what is stored.
  Task<std::string> make_room(client::Filesystem& filesystem, std::uint32_t copy_count, std::uint64_t percent);
  /// Reads them all.
  Task<std::string> check(client::Filesystem& filesystem, Journal* excuses = nullptr) const;

  /// Adds one file. If it cannot be written, it is removed again.
  Task<Result<protocol::Attributes>> add(client::Filesystem& filesystem, std::uint32_t size);
  std::set<InodeNumber> inodes() const;
  /// False: it is a file of these, and has never had such bytes.
  bool may_have(const std::string& path, const std::string& bytes) const;

 private:
  struct File {
    std::string name;
    InodeNumber inode = 0;
    std::uint32_t size = 0;
  };

  Cluster& cluster_;
  std::vector<File> files_;
  std::uint64_t names_ = 0;
};

}  // namespace mendfs::sim
