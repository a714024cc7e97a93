// Takes and releases locks at the metaserver, which grants them to all mounts, and keeps the LockTable true to its
// answers. A lock that is granted when nobody waits for it any more is undone. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "client/base/types.h"
#include "client/cache/meta_cache.h"
#include "client/ops/lock_calls.h"
#include "client/ops/lock_flusher.h"
#include "client/ops/lock_invalidator.h"
#include "client/ops/lock_table.h"
#include "client/session/meta_client.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

class LockProtocol {
 public:
  LockProtocol(Loop& loop, MetaClient& meta, MetaCache& cache, LockTable& table, LockCalls& calls, LockFlusher& flusher,
               LockInvalidator& invalidator)
      : loop_(loop),
        meta_(meta),
        cache_(cache),
        table_(table),
        calls_(calls),
        flusher_(flusher),
        invalidator_(invalidator) {}

  // As in Filesystem.
  Task<Result<LockOutcome>> lock(LockWish wish);
  Task<Result<LockOutcome>> unlock(InodeNumber inode, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<Result<std::optional<protocol::FileLock>>> test(InodeNumber inode, protocol::FileLock lock);

  /// Whether the owner has a lock on the file, as far as the metaserver has answered.
  bool has(InodeNumber inode, const protocol::LockOwner& owner) const;
  /// The metaserver speaks of a lock that the owner does not have here: an answer was lost. It is released.
  void disown(InodeNumber inode, const protocol::LockOwner& owner);
  /// Releases all locks of these owners, in the background.
  void unlock_all(const Locked& file, std::vector<protocol::LockOwner> owners);

 private:
  struct Pending;
  class Waiter;
  class Releasing;

  static Task<void> until_released(Locked file);

  Task<Result<LockOutcome>> ask(Locked file, LockWish wish);
  Task<void> answer(Locked file, std::shared_ptr<Pending> pending);
  Task<Result<LockOutcome>> take(Locked file, std::shared_ptr<Pending> pending);
  Task<Result<protocol::LockResult>> try_to_take(Locked file, std::shared_ptr<Pending> pending);
  Task<void> cancel(Locked file, std::shared_ptr<Pending> pending);
  Task<void> undo(Locked file, std::shared_ptr<Pending> pending);

  Task<void> release_by_itself(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes,
                               Promise<Result<LockOutcome>> done);
  Task<Result<LockOutcome>> release_bytes(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<Result<LockOutcome>> send_unlock(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<void> release_unknown(Locked file, protocol::LockOwner owner);
  Task<void> release_all(Locked file, std::vector<protocol::LockOwner> owners);

  Loop& loop_;
  MetaClient& meta_;
  MetaCache& cache_;
  LockTable& table_;
  LockCalls& calls_;
  LockFlusher& flusher_;
  LockInvalidator& invalidator_;
  std::uint64_t last_wait_ = 0;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::client
