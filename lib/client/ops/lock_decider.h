// Decides whether a lock is granted now, and keeps the LockTable true. If this mount has the file's delegation, it
// decides alone. Otherwise it asks the metaserver (docs/decisions/0028-delegations.md). Nobody waits here for another
// owner: LockProtocol does that, always at the metaserver. One change of a file's locks is made at a time. Loop thread
// only.
#pragma once

#include <cstdint>
#include <optional>

#include "client/base/types.h"
#include "client/cache/meta_cache.h"
#include "client/ops/lock_calls.h"
#include "client/ops/lock_flusher.h"
#include "client/ops/lock_invalidator.h"
#include "client/ops/lock_table.h"
#include "client/session/meta_client.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

class LockDecider {
 public:
  LockDecider(Loop& loop, MetaClient& meta, MetaCache& cache, LockTable& table, LockCalls& calls, LockFlusher& flusher,
              LockInvalidator& invalidator)
      : loop_(loop),
        meta_(meta),
        cache_(cache),
        table_(table),
        calls_(calls),
        flusher_(flusher),
        invalidator_(invalidator) {}

  /// Makes one attempt. If the lock is granted, `before` is what the owner had of these bytes. If it is taken and the
  /// wish waits, the metaserver knows the lock that is in the way. Must not be destroyed while it waits, and neither
  /// must release().
  Task<Result<protocol::LockResult>> take(Locked file, LockWish wish, protocol::FileLocks* before);
  Task<Result<void>> release(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  /// Filesystem::test_lock() explains it.
  Task<Result<std::optional<protocol::FileLock>>> test(InodeNumber inode, protocol::FileLock lock);

  /// Hands the file's locks over to the metaserver in the background, because others need them.
  void recall(InodeNumber inode);
  /// Gives back the file's delegation, if this mount has it.
  Task<void> give_back(Locked file);
  /// Gives back the delegations of all files that were not locked for a while.
  void give_back_unused();

  /// Counts the locks that were granted under a delegation.
  std::uint64_t granted_here() const { return granted_here_; }

 private:
  /// The metaserver has granted something, and says how the file is.
  struct Grant {
    protocol::LockRequest::Answer answer;
    Change as_of;
  };

  bool may_decide(const LockedFile& file);
  Task<Result<protocol::LockResult>> decide(Locked file, LockWish wish, std::uint64_t changes,
                                            std::optional<Grant>* grant);
  Task<Result<protocol::LockResult>> ask_for_delegation(Locked file, std::optional<Grant>* grant);
  Task<Result<protocol::LockResult>> ask(Locked file, protocol::FileLock lock, std::uint64_t changes,
                                         std::optional<Grant>* grant);
  Task<void> answer_recall(Locked file);
  Task<void> hand_over(Locked file);

  Loop& loop_;
  MetaClient& meta_;
  MetaCache& cache_;
  LockTable& table_;
  LockCalls& calls_;
  LockFlusher& flusher_;
  LockInvalidator& invalidator_;
  std::uint64_t granted_here_ = 0;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::client
