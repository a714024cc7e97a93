// Takes and releases locks for processes, which may wait for them and stop waiting. A lock that is granted when nobody
// waits for it any more is undone. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "client/base/types.h"
#include "client/ops/lock_calls.h"
#include "client/ops/lock_decider.h"
#include "client/ops/lock_invalidator.h"
#include "client/ops/lock_table.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

class LockProtocol {
 public:
  LockProtocol(Loop& loop, LockTable& table, LockCalls& calls, LockDecider& decider, LockInvalidator& invalidator)
      : loop_(loop), table_(table), calls_(calls), decider_(decider), invalidator_(invalidator) {}

  // Filesystem explains these two.
  Task<Result<LockOutcome>> lock(LockWish wish);
  Task<Result<LockOutcome>> unlock(InodeNumber inode, protocol::LockOwner owner, protocol::ByteSpan bytes);

  /// Other processes have used the numbers of waits below this one.
  void number_from(std::uint64_t first) { last_wait_ = first; }
  /// Returns whether the owner has a lock on the file.
  bool has(InodeNumber inode, const protocol::LockOwner& owner) const;
  /// The metaserver speaks of a lock that the owner does not have here: an answer was lost. It is released.
  void disown(InodeNumber inode, const protocol::LockOwner& owner);
  /// Releases all locks of these owners, in the background. With the last handle the delegation goes, too.
  void unlock_all(const Locked& file, std::vector<protocol::LockOwner> owners);

 private:
  struct Pending;
  class Waiter;
  class Releasing;

  static Task<void> until_released(Locked file);

  Task<Result<LockOutcome>> ask(Locked file, LockWish wish);
  Task<void> answer(Locked file, std::shared_ptr<Pending> pending);
  Task<Result<LockOutcome>> take(Locked file, std::shared_ptr<Pending> pending);
  Task<void> cancel(Locked file, std::shared_ptr<Pending> pending);
  Task<void> undo(Locked file, std::shared_ptr<Pending> pending);

  Task<void> release_by_itself(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes,
                               Promise<Result<LockOutcome>> done);
  Task<Result<LockOutcome>> release_bytes(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<Result<LockOutcome>> send_unlock(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<void> release_unknown(Locked file, protocol::LockOwner owner);
  Task<void> release_all(Locked file, std::vector<protocol::LockOwner> owners);

  Loop& loop_;
  LockTable& table_;
  LockCalls& calls_;
  LockDecider& decider_;
  LockInvalidator& invalidator_;
  std::uint64_t last_wait_ = 0;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::client
