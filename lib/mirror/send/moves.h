// Finds the path that an inode had in the base snapshot, if it has another one now. The first question walks the
// changes. It remembers kMovesBytesMax of them, folders first. What it does not find is sent whole. Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <unordered_map>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

class Moves {
 public:
  static constexpr std::size_t kMovesBytesMax = 64u << 20;
  struct Former {
    InodeNumber inode = 0;  // in the base snapshot
    std::string path;
  };

  /// `base` and `top` are the folder in both snapshots. `base` may be 0.
  Moves(client::Filesystem& files, InodeNumber base, InodeNumber top) : files_(files), base_(base), top_(top) {}

  Task<Result<std::optional<Former>>> find(InodeNumber origin);

 private:
  Task<Result<void>> walk_changes();

  client::Filesystem& files_;
  InodeNumber base_;
  InodeNumber top_;
  std::optional<std::uint64_t> base_id_;
  bool has_walked_ = false;
  std::unordered_map<InodeNumber, Former> by_origin_;
  std::size_t size_ = 0;
};

}  // namespace mendfs::mirror
