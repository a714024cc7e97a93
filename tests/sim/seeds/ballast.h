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
  /// The files belong to `user_count` users in turn, whose IDs begin at `first_uid`.
  explicit Ballast(Cluster& cluster, std::uint32_t first_uid = 0, std::uint32_t user_count = 1)
      : cluster_(cluster), first_uid_(first_uid), user_count_(user_count) {}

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
  std::uint32_t first_uid_;
  std::uint32_t user_count_;
  std::vector<File> files_;
  std::uint64_t names_ = 0;
};

}  // namespace mendfs::sim
