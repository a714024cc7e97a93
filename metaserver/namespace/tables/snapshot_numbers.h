// The inode numbers in snapshots. They are computed, so nobody keeps a table, and a file handle of NFS stays good:
//
//   | 1 0 | slot of the snapshot: 18 bits | depth: 5 | page: 17 | the lowest 22 bits of the inode |
//
// The high bits of an inode are a *page*. Few pages have inodes, about one for each start of the metaserver, and a
// list numbers them.
//
// A directory can be reached through the ".snap" of each directory above it, and a kernel allows it one name only. So
// its number has its *depth* below the directory through whose ".snap" it was reached. All else has depth 0.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "block/types.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

class SnapshotNumbers {
 public:
  static constexpr std::uint64_t kSlotCount = 1u << 18;
  /// Directories that lie deeper have this depth too.
  static constexpr std::uint64_t kDepthMax = 31;

  struct Parts {
    std::uint64_t slot = 0;
    std::uint64_t depth = 0;
    InodeNumber origin = 0;
  };

  static Result<SnapshotNumbers> load(State& state);
  /// Lists the pages of all inodes that there are now. Fails with NoSpace if there are too many.
  static Result<void> list_pages(State& state);

  /// Fails with Corruption if the inode was made after the last list_pages().
  Result<InodeNumber> join(const Parts& parts) const;
  /// Returns nothing if no such number was given out.
  std::optional<Parts> split(InodeNumber number) const;

 private:
  SnapshotNumbers(const State& state, std::vector<std::uint64_t> pages) : state_(&state), pages_(std::move(pages)) {}

  const State* state_;
  std::vector<std::uint64_t> pages_;  // in their order
};

}  // namespace mendfs::metaserver
