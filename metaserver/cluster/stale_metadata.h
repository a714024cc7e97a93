// Finds out that the metadata is older than the data, as in a directory from a backup: a dataserver was told of changes
// that are missing here. Then clients may change nothing, until somebody accepts the loss. Loop thread only.
#pragma once

#include <algorithm>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/standing.h"

namespace mendfs::metaserver {

/// This is the end of a message that says that the metadata is older than the data.
constexpr const char* kOldMetadataAdvice =
    "Start it with a newer directory if there is one, or with none: see \"Restore from the dataservers\" in backup.md. "
    "Else restore this one: remove other metaservers (mend meta "
    "remove), stop this one, write - into the "
    "file restore in its directory, and start it. Only if not all dataservers can answer: ring.accept_old_metadata";

class StaleMetadata {
 public:
  explicit StaleMetadata(Leading& leading) : leading_(leading) {}

  /// Call it before any other method.
  Result<void> load();
  /// Returns whether a dataserver that was told of this change knows more than this metadata.
  bool is_behind(LogIndex told) const { return told > std::max(leading_.incarnation.recovered, accepted_loss_); }
  /// The same for what the leader of this dataserver told it. That also shows when a copy from the time of that leader
  /// has logged as many changes of its own since.
  bool is_behind(const protocol::LeadReply& reply);
  /// A dataserver was told of this change: from now on clients may change nothing if this metadata is behind it.
  void compare_with_told(Slot slot, LogIndex told);
  void compare_with_told(Slot slot, const protocol::LeadReply& reply);
  /// Goes on with the old metadata in a new epoch, so that new inodes get numbers that no file had. `poll` asked all
  /// dataservers.
  Task<Result<void>> begin_after_loss(Poll poll);
  /// Gives up the changes up to `told` that dataservers have heard of and this metadata lacks.
  Task<Result<void>> accept_loss(LogIndex told) { return log_loss(told, true); }

 private:
  void refuse_changes(Slot slot, LogIndex told);
  Task<Result<void>> log_loss(LogIndex told, bool is_late);

  Leading& leading_;
  LogIndex accepted_loss_ = 0;  // old metadata was accepted, although dataservers were told of changes up to this one
};

}  // namespace mendfs::metaserver
