// How much space the snapshots hold. It is counted when somebody asks, from the files that were saved for snapshots.
// Where those share layers or have holes, the dataservers are asked for a sample of their blocks (block_owners.h).
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "answers/cluster_status.h"
#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/snapshots/block_owners.h"

namespace mendfs::metaserver {

class SnapshotSpace {
 public:
  SnapshotSpace(Leading& leading, SlotCalls& calls) : leading_(leading), calls_(calls), counted_(leading.loop) {}

  /// Counts anew, unless the last count was long and is recent. Waits for that until `deadline` at most.
  Task<void> count(Time deadline);
  /// Works like count(), for somebody who has typed a command. It counts even after a recent count, if that took less
  /// than `patience`.
  Task<void> count_now(Duration patience);
  /// Returns the last count that came to its end.
  const std::optional<SnapshotBytes>& held() const { return held_; }
  /// The member "snapshots" of ring.status. If the count is old, the next one begins.
  Result<answers::SnapshotsStatus> describe();

 private:
  void begin_count();
  Task<void> run();
  Task<Result<SnapshotBytes>> count_all();
  Result<FileState> state_of(InodeNumber inode, std::vector<SnapshotId> snapshots);
  Task<Result<void>> count_family(InodeNumber lowest, std::vector<SavedFile> saved, SnapshotBytes* held);
  Task<Result<std::vector<protocol::BlockState>>> ask_column(InodeNumber number, Layout layout,
                                                             std::vector<BlockRun> runs);

  Leading& leading_;
  SlotCalls& calls_;
  std::optional<SnapshotBytes> held_;
  bool is_counting_ = false;
  Duration last_took_{};
  Time rests_until_ = Time::min();
  Time is_old_at_ = Time::min();
  Signal counted_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
