#include "client/ops/lock_protocol.h"

#include <functional>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "client/base/retry.h"

namespace mendfs::client {

using protocol::ByteSpan;
using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockKind;
using protocol::LockOwner;
using protocol::LockResult;
using protocol::LockType;

/// A request for a lock.
struct LockProtocol::Pending {
  LockWish wish;
  std::uint64_t wait = 0;  // the number by which the metaserver knows the wait
  bool is_wanted = true;   // somebody waits for the answer
  std::optional<Result<LockOutcome>> outcome;
  FileLocks before;  // what the owner had of the bytes when they were granted
};

/// While it lives, nobody else takes or releases locks on the file: what its owners have is about to change.
class LockProtocol::Releasing {
 public:
  explicit Releasing(Locked file) : file_(std::move(file)) { ++file_->releases; }
  Releasing(const Releasing&) = delete;
  Releasing& operator=(const Releasing&) = delete;
  ~Releasing() {
    MENDFS_ASSERT(file_->releases > 0);
    --file_->releases;
    file_->changed.notify_all();
  }

 private:
  const Locked file_;
};

/// Lives in the frame of whoever waits for the answer.
class LockProtocol::Waiter {
 public:
  Waiter(LockProtocol& locks, Locked file, std::shared_ptr<Pending> pending)
      : locks_(locks), file_(std::move(file)), pending_(std::move(pending)) {}
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  ~Waiter() {
    if (has_answer) return;
    pending_->is_wanted = false;
    locks_.scope_.spawn(locks_.cancel(file_, pending_));
  }
  bool has_answer = false;

 private:
  LockProtocol& locks_;
  const Locked file_;
  const std::shared_ptr<Pending> pending_;
};

Task<void> LockProtocol::until_released(Locked file) {
  while (file->releases > 0) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
}

Task<Result<LockOutcome>> LockProtocol::lock(LockWish wish) {
  const Locked file = table_.find_or_add(wish.inode);
  co_await until_released(file);
  const LockOwner owner = wish.lock.owner;
  const bool upgrades =
      wish.lock.type == LockType::Exclusive && has_type(file->held.of(owner, wish.lock.bytes), LockType::Shared);
  if (upgrades && owner.kind == LockKind::Flock) {
    // flock(2) gives the old lock up before it waits for the new one: else two that share it would wait for ever.
    LockWish at_once = wish;
    at_once.waits = false;
    const Result<LockOutcome> outcome = co_await ask(file, at_once);
    if (!outcome || *outcome != LockOutcome::Taken) co_return outcome;
    MENDFS_CO_TRY_VOID(co_await unlock(wish.inode, owner, ByteSpan{}));
    if (!wish.waits) co_return outcome;
  }
  co_return co_await ask(file, wish);
}

Task<Result<LockOutcome>> LockProtocol::ask(Locked file, LockWish wish) {
  auto pending = std::make_shared<Pending>();
  pending->wait = ++last_wait_;
  pending->wish = wish;
  Waiter waiter(*this, file, pending);
  // The request runs in a task of its own: a lock that is granted must be recorded even if nobody waits for it any
  // more.
  scope_.spawn(answer(file, pending));
  while (!pending->outcome) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
  waiter.has_answer = true;
  co_return *pending->outcome;
}

Task<void> LockProtocol::answer(Locked file, std::shared_ptr<Pending> pending) {
  const Result<LockOutcome> outcome = co_await take(file, pending);
  MENDFS_ASSERT(!pending->outcome);
  pending->outcome = outcome;
  file->changed.notify_all();
}

Task<Result<LockOutcome>> LockProtocol::take(Locked file, std::shared_ptr<Pending> pending) {
  Retry retry(loop_);
  bool has_waited = false;
  while (pending->is_wanted) {
    const bool is_limited = pending->wish.lock.owner.kind != LockKind::Append;
    if (is_limited && table_.lock_count() >= protocol::kLocksPerMountMax) co_return LockOutcome::TooMany;
    const std::uint64_t granted_here = decider_.granted_here();
    MENDFS_CO_TRY(const LockResult result, co_await decider_.take(file, pending->wish, &pending->before));
    if (result == LockResult::Granted) {
      // The metaserver sees no grant under a delegation, and would find deadlocks through this wait.
      if (has_waited && decider_.granted_here() != granted_here) co_await calls_.end_wait(pending->wait);
      co_return LockOutcome::Granted;
    }
    if (result == LockResult::TooMany) co_return LockOutcome::TooMany;
    if (result == LockResult::NotYet) {
      co_await retry.pause();
      continue;
    }
    if (!pending->wish.waits) co_return LockOutcome::Taken;
    has_waited = true;
    protocol::AwaitLockRequest request;
    request.inode = file->inode;
    request.lock = pending->wish.lock;
    request.wait = pending->wait;
    std::function<bool()> is_over = [pending] { return !pending->is_wanted; };
    const LockCalls::News news = co_await calls_.wait(request, std::move(is_over));
    if (news == LockCalls::News::Deadlock) co_return LockOutcome::Deadlock;
  }
  co_return LockOutcome::Taken;
}

/// Nobody waits for the lock any more: it is not taken, or given back.
Task<void> LockProtocol::cancel(Locked file, std::shared_ptr<Pending> pending) {
  const Releasing releasing(file);
  if (!pending->outcome && pending->wish.waits) co_await calls_.end_wait(pending->wait);
  while (!pending->outcome) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
  if (*pending->outcome && **pending->outcome == LockOutcome::Granted) co_await undo(file, pending);
}

/// The owner gets back what they had before.
Task<void> LockProtocol::undo(Locked file, std::shared_ptr<Pending> pending) {
  MENDFS_ASSERT(!pending->is_wanted && file->releases > 0);
  const FileLock& granted = pending->wish.lock;
  FileLocks new_bytes = {granted};
  for (const FileLock& had : pending->before) {
    protocol::release(new_bytes, granted.owner, had.bytes);
    if (had.type == granted.type) continue;
    auto restoring = std::make_shared<Pending>();
    restoring->wish = pending->wish;
    restoring->wish.lock = had;
    restoring->wish.waits = false;
    const Result<LockOutcome> restored = co_await take(file, restoring);
    // The old lock was exclusive, and cannot be restored if somebody else shares the bytes by now.
    if (!restored || *restored != LockOutcome::Granted) invalidator_.revoke(*file, granted.owner);
  }
  for (const FileLock& lock : new_bytes) (void)co_await release_bytes(file, granted.owner, lock.bytes);
  // The handle may have been closed meanwhile, and would never be taken off the list.
  if (pending->before.empty()) file->handles[granted.owner].erase(pending->wish.handle);
  if (file->handles[granted.owner].empty()) file->handles.erase(granted.owner);
}

Task<Result<LockOutcome>> LockProtocol::unlock(InodeNumber inode, LockOwner owner, ByteSpan bytes) {
  const Locked file = table_.find(inode);
  if (file == nullptr) co_return LockOutcome::Granted;
  auto [promise, future] = make_promise<Result<LockOutcome>>(loop_);
  // The release runs in a task of its own, because the lock of a process that is being killed must end too.
  scope_.spawn(release_by_itself(file, owner, bytes, promise));
  co_return co_await future;
}

Task<void> LockProtocol::release_by_itself(Locked file, LockOwner owner, ByteSpan bytes,
                                           Promise<Result<LockOutcome>> done) {
  co_await until_released(file);
  done.set(co_await release_bytes(file, owner, bytes));
}

Task<Result<LockOutcome>> LockProtocol::release_bytes(Locked file, LockOwner owner, ByteSpan bytes) {
  if (file->held.of(owner, bytes).empty()) co_return LockOutcome::Granted;
  const bool splits = file->held.count_without(owner, bytes) > file->held.count();
  if (splits && table_.lock_count() >= protocol::kLocksPerMountMax) co_return LockOutcome::TooMany;
  co_return co_await send_unlock(file, owner, bytes);
}

Task<Result<LockOutcome>> LockProtocol::send_unlock(Locked file, LockOwner owner, ByteSpan bytes) {
  const Releasing releasing(file);
  MENDFS_CO_TRY_VOID(co_await decider_.release(file, owner, bytes));
  co_return LockOutcome::Granted;
}

bool LockProtocol::has(InodeNumber inode, const LockOwner& owner) const {
  const Locked file = table_.find(inode);
  return file != nullptr && !file->held.of(owner, {}).empty();
}

void LockProtocol::disown(InodeNumber inode, const LockOwner& owner) {
  scope_.spawn(release_unknown(table_.find_or_add(inode), owner));
}

Task<void> LockProtocol::release_unknown(Locked file, LockOwner owner) {
  co_await until_released(file);
  if (file->held.of(owner, {}).empty()) (void)co_await send_unlock(file, owner, ByteSpan{});
}

void LockProtocol::unlock_all(const Locked& file, std::vector<LockOwner> owners) {
  scope_.spawn(release_all(file, std::move(owners)));
}

Task<void> LockProtocol::release_all(Locked file, std::vector<LockOwner> owners) {
  for (const LockOwner& owner : owners) (void)co_await release_bytes(file, owner, ByteSpan{});
  if (file->handles.empty()) co_await decider_.give_back(file);
}

}  // namespace mendfs::client
