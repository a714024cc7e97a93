// Finds the path that an inode had in the base snapshot, if it has another one now. The first question walks the
// changes. It remembers kMovesBytesMax of them, folders first. What it does not find is sent whole. Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <unordered_map>

#include "mirror/base/folder.h"
#include "mirror/base/paths.h"

namespace mendfs::mirror {

class Moves {
 public:
  static constexpr std::size_t kMovesBytesMax = 64u << 20;
  struct Former {
    InodeNumber inode = 0;  // in the base snapshot
    std::string path;
  };

  /// `base` and `top` are the folder in both snapshots. `base` may be 0.
  /// It finds no file in `whole`, which outlives it.
  Moves(client::Filesystem& files, InodeNumber base, InodeNumber top, const PathSet& whole)
      : files_(files), base_(base), top_(top), whole_(whole) {}

  /// If it does not find a file with several names so, it walks all of the base, once. One of those names may have
  /// come from outside the folder.
  Task<Result<std::optional<Former>>> find(SeenFile file);

 private:
  /// `later` is 0 for a walk of all.
  Task<Result<void>> walk_back_from(InodeNumber later);

  client::Filesystem& files_;
  InodeNumber base_;
  InodeNumber top_;
  const PathSet& whole_;
  std::optional<std::uint64_t> base_id_;
  bool has_walked_ = false;
  bool has_walked_all_ = false;
  std::unordered_map<InodeNumber, Former> by_origin_;
  std::size_t size_ = 0;
};

}  // namespace mendfs::mirror
