// Knows the newest received snapshot of each folder (protocol/meta/arrival.h). It reads each snapshot once, when
// somebody asks. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "answers/cluster_status.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

class Arrivals {
 public:
  explicit Arrivals(Leading& leading) : leading_(leading) {}

  /// Afterwards describe() knows all snapshots.
  Task<Result<void>> read_all();
  /// Reads some more snapshots. Returns nothing while it has not read all, or if none was received.
  Result<std::optional<std::vector<answers::MirrorStatus>>> describe();

 private:
  struct Received {
    std::string name;
    WallTime time = 0;
    Duration every{};
    bool is_mirrored = false;
    bool is_whole = true;
  };
  using ById = std::map<SnapshotId, Received>;

  /// Returns whether it has read all.
  Result<bool> read_some();
  Result<void> read(const SnapshotRecord& snapshot);
  /// Looks at the oldest and at the newest ones. Those between them are forgotten when they come to an end.
  Result<void> forget_deleted(ById& snapshots);

  Leading& leading_;
  SnapshotId read_until_ = 0;
  std::vector<SnapshotId> pending_;  // these could not be read in their turn
  std::map<InodeNumber, ById> by_folder_;
};

}  // namespace mendfs::metaserver
