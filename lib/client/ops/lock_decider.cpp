#include "client/ops/lock_decider.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.h"
#include "env/future.h"

namespace mendfs::client {

using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockResult;
using protocol::LockType;

namespace {

/// A delegation is kept only this long after its last use. If a mount dies with one, others get no lock until its
/// session has ended.
constexpr auto kDelegationKept = std::chrono::seconds(1);
/// After others have needed the locks, no delegation is asked for during this time. Mounts that take turns would
/// otherwise pay for a recall with each turn.
constexpr auto kSharedFor = std::chrono::seconds(2);
/// With more files than this in the table no delegation is asked for: one message claims them all after a restart.
constexpr std::size_t kDelegatedFilesMax = 1024;

/// A hand-over waits this long for its report, which may itself wait for a third mount or behind a truncate.
constexpr auto kHandOverReportMax = std::chrono::seconds(1);

Task<void> report_for_hand_over(LockFlusher& flusher, InodeNumber inode, Promise<LockFlusher::Written> done) {
  done.set(co_await flusher.report(inode));
}

/// What is left for sure while the owner asks to share these bytes.
HeldLocks while_sharing(HeldLocks held, const FileLock& wanted) {
  for (FileLock had : held.of(wanted.owner, wanted.bytes)) {
    had.type = LockType::Shared;
    had.bytes = {std::max(had.bytes.first, wanted.bytes.first), std::min(had.bytes.last, wanted.bytes.last)};
    held.take(had);
  }
  return held;
}

bool are_too_many(FileLocks locks, const FileLock& wanted) {
  const std::size_t count = locks.size();
  take(locks, wanted);
  return locks.size() > std::max(count, protocol::kLocksPerFileMax);
}

}  // namespace

Task<Result<LockResult>> LockDecider::take(Locked file, LockWish wish, FileLocks* before) {
  FileLock lock = wish.lock;
  const bool is_process = is_of_process(lock.owner.kind);
  const bool shares =
      lock.type == LockType::Shared && has_type(file->held.of(lock.owner, lock.bytes), LockType::Exclusive);
  std::uint64_t changes = 0;
  if (shares) changes = co_await flusher_.flush(file->inode, file->delegation.has_value());
  std::optional<Mutex::Lock> deciding;
  deciding.emplace(co_await file->deciding.lock());
  if (!shares) changes = file->changes_reported;
  if (shares) table_.save(*file, while_sharing(file->held, lock));
  std::optional<Grant> grant;
  const Result<LockResult> result = co_await decide(file, wish, changes, &grant);
  if (result && *result == LockResult::Granted) {
    if (is_process) table_.add_handle(file, lock.owner, wish.handle);
    *before = file->held.of(lock.owner, lock.bytes);
    lock.since = meta_.wall_now();
    file->held.take(lock);
  }
  table_.save(*file);
  // Unlock before invalidating: the kernel may hold a page that is to be dropped until its append is granted.
  deciding.reset();
  if (!grant) co_return result;
  const bool is_changed = grant->answer.is_changed_elsewhere;
  if (is_changed && !is_process) invalidator_.invalidate_for_append(grant->answer.attributes, grant->as_of);
  if (is_changed && is_process) co_await invalidator_.invalidate(file, grant->answer.attributes, grant->as_of);
  if (is_process) file->known = std::max(file->known, grant->as_of);
  co_return result;
}

/// The mount decides alone only if its session cannot have lapsed, and its cache misses nothing that others have
/// written without a lock.
bool LockDecider::may_decide(const LockedFile& file) {
  return file.delegation && meta_.has_lease() && file.known >= *file.delegation && cache_.is_unchanged(file.inode);
}

Task<Result<LockResult>> LockDecider::decide(Locked file, LockWish wish, std::uint64_t changes,
                                             std::optional<Grant>* grant) {
  const bool is_process = is_of_process(wish.lock.owner.kind);
  if (is_process && !may_decide(*file)) {
    MENDFS_CO_TRY(const LockResult delegated, co_await ask_for_delegation(file, grant));
    if (delegated == LockResult::NotYet) co_return delegated;
  }
  if (!is_process || !file->delegation) co_return co_await ask(file, wish.lock, changes, grant);
  file->last_used = loop_.now();
  if (find_excluding(file->held.all(), wish.lock) == nullptr) {
    if (are_too_many(file->held.all(), wish.lock)) co_return LockResult::TooMany;
    ++granted_here_;
    co_return LockResult::Granted;
  }
  if (wish.waits) {
    // The metaserver keeps the order of those who wait, and finds deadlocks over all files and mounts.
    file->shared_until = loop_.now() + kSharedFor;
    co_await hand_over(file);
  }
  co_return LockResult::Taken;
}

/// Asks even if the mount has the delegation already: the answer says that it still stands, and what others have
/// changed.
Task<Result<LockResult>> LockDecider::ask_for_delegation(Locked file, std::optional<Grant>* grant) {
  const bool is_worth_it = loop_.now() >= file->shared_until && table_.files().size() <= kDelegatedFilesMax;
  if (!file->delegation && (!is_worth_it || !file->held.of_processes().empty())) co_return LockResult::Taken;
  MENDFS_CO_TRY(const LockResult result, co_await ask(file, kLockDelegation, file->changes_reported, grant));
  if (result == LockResult::Granted) {
    if (!file->delegation) file->delegated_since = meta_.wall_now();
    file->delegation = (*grant)->as_of;
    cache_.learn_unchanged(file->inode, (*grant)->as_of.index);
  } else if (result != LockResult::NotYet) {
    file->shared_until = loop_.now() + kSharedFor;
    if (file->delegation) co_await hand_over(file);
  }
  co_return result;
}

Task<Result<LockResult>> LockDecider::ask(Locked file, FileLock lock, std::uint64_t changes,
                                          std::optional<Grant>* grant) {
  MENDFS_ASSERT(file->deciding.is_locked());
  protocol::LockRequest request;
  request.inode = file->inode;
  request.lock = lock;
  request.has_written = changes != file->changes_reported;
  request.known = file->known.index;
  request.known_epoch = file->known.epoch;
  if (const std::optional<protocol::NameState> name = cache_.name_of(file->inode)) {
    request.parent = name->parent;
    request.name = name->name;
  }
  MENDFS_CO_TRY(const auto answer, co_await calls_.change(std::move(request)));
  if (answer.reply.result == LockResult::Granted) {
    file->changes_reported = changes;
    *grant = Grant{answer.reply, {answer.change.epoch, answer.as_of}};
  }
  co_return answer.reply.result;
}

Task<Result<void>> LockDecider::release(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes) {
  const auto is_delegated = [&] { return file->delegation && is_of_process(owner.kind); };
  const std::uint64_t changes = co_await flusher_.flush(file->inode, is_delegated());
  const Mutex::Lock deciding = co_await file->deciding.lock();
  if (is_delegated()) {
    file->last_used = loop_.now();
  } else {
    HeldLocks left = file->held;
    left.release(owner, bytes);
    table_.save(*file, left);
    protocol::UnlockRequest request;
    request.inode = file->inode;
    request.owner = owner;
    request.bytes = bytes;
    request.has_written = changes != file->changes_reported;
    MENDFS_CO_TRY_VOID(co_await calls_.change(std::move(request)));
    file->changes_reported = changes;
  }
  file->held.release(owner, bytes);
  table_.save(*file);
  co_return Result<void>{};
}

Task<Result<std::optional<FileLock>>> LockDecider::test(InodeNumber inode, FileLock lock) {
  const Locked file = table_.find_or_add(inode);
  if (lock.type == LockType::None) {
    const FileLocks own = file->held.of(lock.owner, lock.bytes);
    co_return own.empty() ? std::optional<FileLock>() : std::optional(own.front());
  }
  while (file->delegation) {
    if (file->deciding.is_locked()) {
      co_await file->deciding.until_unlocked();
    } else if (meta_.has_lease()) {
      file->last_used = loop_.now();
      const FileLock* found = find_excluding(file->held.all(), lock);
      co_return found == nullptr ? std::optional<FileLock>() : std::optional(*found);
    } else {
      scope_.spawn(give_back(file));  // not here: the caller may stop waiting
    }
  }
  protocol::TestLockRequest request;
  request.inode = inode;
  request.lock = lock;
  MENDFS_CO_TRY(auto answer, co_await meta_.call(request, inode));
  std::optional<FileLock>& found = answer.reply.lock;
  // The owner is a process of another mount, and its pid means nothing here.
  if (found && found->owner.session != meta_.session()) found->pid = 0;
  co_return found;
}

void LockDecider::recall(InodeNumber inode) {
  const Locked file = table_.find_or_add(inode);
  file->shared_until = loop_.now() + kSharedFor;
  if (!std::exchange(file->is_recalled, true)) scope_.spawn(answer_recall(file));
}

/// Answers even if this mount knows of no delegation: the answer that granted it may have been lost.
Task<void> LockDecider::answer_recall(Locked file) {
  const Mutex::Lock deciding = co_await file->deciding.lock();
  co_await hand_over(file);
  file->is_recalled = false;
}

Task<void> LockDecider::give_back(Locked file) {
  const Mutex::Lock deciding = co_await file->deciding.lock();
  if (file->delegation) co_await hand_over(file);
}

void LockDecider::give_back_unused() {
  for (const auto& [inode, file] : table_.files())
    if (file->delegation && !file->deciding.is_locked() && loop_.now() - file->last_used > kDelegationKept)
      scope_.spawn(give_back(file));
}

Task<void> LockDecider::hand_over(Locked file) {
  MENDFS_ASSERT(file->deciding.is_locked());
  auto [promise, reported] = make_promise<LockFlusher::Written>(loop_);
  scope_.spawn(report_for_hand_over(flusher_, file->inode, promise));
  const std::optional<LockFlusher::Written> written = co_await reported.until(loop_.now() + kHandOverReportMax);
  protocol::UnlockRequest request;
  request.inode = file->inode;
  request.owner = kLockDelegation.owner;
  request.has_written = !written || written->changes != file->changes_reported;
  request.handed_over = file->held.of_processes();
  const auto answer = co_await calls_.change(std::move(request));
  file->delegation.reset();
  // After a timeout, nobody knows whether the metaserver has these locks.
  if (!answer) calls_.claim_all();
  if (answer && written && written->are_delivered) file->changes_reported = written->changes;
}

}  // namespace mendfs::client
