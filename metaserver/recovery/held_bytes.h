// Lets people write and migrate files whose bytes the RestoreGate holds. Such a file gets a new top first, and its old
// one stays as it is: a snapshot or a clone of the metadata from before the restore may lie on it. Loop thread only.
#pragma once

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/restore_gate.h"

namespace mendfs::metaserver {

/// Its calls do nothing for inodes that are not held. They fail with Io if the dataservers know more of the file than
/// this metadata, which was accepted without them, and with Unavailable if none of the file's holders answers.
class HeldBytes {
 public:
  HeldBytes(Leading& leading, const RestoreGate& gate, SlotCalls& calls)
      : leading_(leading), gate_(gate), calls_(calls) {}

  /// Call it before a file is cloned, since a new seal would make outdated bytes look good. It also takes the number of
  /// a file in a snapshot.
  Task<Result<void>> check(InodeNumber inode);
  /// Call it before a file is opened for writing, truncated or migrated. Returns whether its top was held.
  Task<Result<bool>> freeze(InodeNumber inode);

 private:
  bool is_held(const Result<protocol::Attributes>& file) const;

  Leading& leading_;
  const RestoreGate& gate_;
  SlotCalls& calls_;
};

}  // namespace mendfs::metaserver
