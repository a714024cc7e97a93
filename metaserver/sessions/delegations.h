// Takes delegations back for those who need what a mount decides alone (docs/decisions/0028-delegations.md). Who has
// which is a part of the namespace. Nothing is remembered here: whoever waits repeats the recall. Loop thread only.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "protocol/meta/delegation.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

class Delegations {
 public:
  /// Recalls are repeated, because a recall may have been lost, or have overtaken the answer by which the holder knows
  /// of its right.
  static constexpr Duration kRecallEvery = std::chrono::milliseconds(100);

  explicit Delegations(Leading& leading) : leading_(leading) {}

  /// Asks for the right back if another session than `asking` has it. Returns false if there is nobody to ask.
  bool recall(InodeNumber inode, protocol::Right right, const SessionId& asking);

  /// Returns whether others than `asking` have to report this file. Nobody is told its attributes before.
  bool is_owed(const protocol::Attributes& attributes, const SessionId& asking);
  /// Waits until these files are reported; of a dead session, until the size is recovered from the data. Fails with
  /// Unavailable if that takes longer than the mount's attempt.
  Task<Result<void>> until_reported(std::vector<InodeNumber> inodes, SessionId asking);
  /// A mount removes the write mark of a closed file a moment after close(2) has returned. This asks the other mounts
  /// with a mark on the file, and waits briefly until their marks are gone or one of them shows that it has it open.
  Task<void> until_closes_are_known(InodeNumber inode, SessionId asking);
  /// Waits for a moment until this file, or all below this directory, is reported. That is time enough for closed
  /// files.
  Task<void> until_summed(InodeNumber inode);
  /// Waits until the locks that others grant by themselves on these files are handed over. Returns false if a holder is
  /// dead or takes more than 3 s, and may have any lock.
  Task<bool> until_locks_are_known(std::vector<InodeNumber> inodes, SessionId asking);

 private:
  bool has_owed_size(InodeNumber inode);
  bool is_held(InodeNumber inode, protocol::Right right, const SessionId& asking);
  std::vector<SessionId> holders(InodeNumber inode, protocol::Right right, const SessionId& asking);
  Task<bool> until_returned(std::vector<InodeNumber> inodes, protocol::Right right, SessionId asking, Time deadline);

  Leading& leading_;
};

}  // namespace mendfs::metaserver
