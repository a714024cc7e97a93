#include "metaserver/sessions/lock_keeper.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

using protocol::AwaitAppendersRequest;
using protocol::AwaitLockRequest;
using protocol::LockKind;
using protocol::LockResult;

namespace {

constexpr auto kLookEvery = std::chrono::milliseconds(500);
/// Before the mount gives the question up.
constexpr auto kQuestionMax = timing::kMetaCallTimeout * 4 / 5;
/// Whoever is told that a lock is free takes it by then, or is gone.
constexpr auto kTurnMax = std::chrono::seconds(1);

}  // namespace

/// A question that waits, for as long as it lives.
struct LockKeeper::Question {
  Question(LockKeeper& owner, const AwaitLockRequest& request, const FileLock& wanted)
      : keeper(owner), place(keeper.queue_.enter(request.inode, wanted, request.wait, keeper.loop_.now())) {}
  Question(const Question&) = delete;
  Question& operator=(const Question&) = delete;
  ~Question() {
    if (keeper.queue_.pause(place, keeper.loop_.now())) keeper.sleepers_.erase(place);
  }

  LockKeeper& keeper;
  const LockQueue::Place place;
};

Result<void> LockKeeper::load() {
  MENDFS_TRY(const std::vector<SessionId> sessions, submitter_.checked(names_.sessions_with_locks()));
  MENDFS_TRY(const std::vector<protocol::Fence> fences, submitter_.checked(names_.fences_above(0)));
  for (const protocol::Fence& fence : fences)
    if (std::find(sessions.begin(), sessions.end(), fence.session) != sessions.end())
      record_lapse(fence.session, fence.number);
  return {};
}

Task<void> LockKeeper::run() {
  while (!submitter_.failure()) {
    (void)co_await end_lapsed();
    co_await sleep_for(loop_, kLookEvery);
  }
}

/// What a dead session had locked goes to others once nothing of what it wrote can come late, and its last bytes count.
Task<Result<void>> LockKeeper::end_lapsed() {
  const std::map<SessionId, std::uint64_t> lapsed = lapsed_;
  for (const auto& [session, fence] : lapsed) {
    if (!map_.fence_enforced(fence)) continue;
    MENDFS_CO_TRY(const bool is_unsure, submitter_.checked(names_.has_unsure_locked_file(session)));
    if (is_unsure) continue;
    Command::Body command = EndLocks{.session = session};
    const Result<Outcome> ended = co_await submitter_.submit(std::move(command));
    MENDFS_CO_TRY_VOID(refusal_of(ended));
    record_end(session);
  }
  co_return Result<void>();
}

void LockKeeper::record_end(const SessionId& session) {
  lapsed_.erase(session);
  for (auto& [place, sleeper] : sleepers_) sleeper.notify_all();
}

Task<Result<Outcome>> LockKeeper::change(protocol::ClaimLocksRequest request) {
  Command::Body body = std::move(request);
  co_return co_await submitter_.submit(std::move(body));
}

Task<Result<Outcome>> LockKeeper::change(protocol::UnlockRequest request) {
  const InodeNumber inode = request.inode;
  const bool is_of_appender = request.owner.kind == LockKind::Append;
  Command::Body body = std::move(request);
  Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
  wake(inode);
  if (is_of_appender) appenders_changed_.notify_all();
  co_return outcome;
}

/// Not if it was granted before, and is asked for again because the answer was lost.
Result<bool> LockKeeper::is_others_turn(const protocol::LockRequest& request) {
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  if (!queue_.is_others_turn(request.inode, wanted, loop_.now())) return false;
  MENDFS_TRY(const std::optional<Outcome> known, submitter_.checked(names_.remembered(request.call)));
  return !known;
}

Task<Result<Outcome>> LockKeeper::change(protocol::LockRequest request) {
  MENDFS_CO_TRY(const bool has_to_wait, is_others_turn(request));
  if (has_to_wait) {
    Outcome taken;
    taken.body = pack(protocol::LockRequest::Answer{LockResult::Taken, {}, true});
    co_return taken;
  }
  MENDFS_ASSERT(!request.call.session.is_zero());  // the owner of the lock
  Command::Body body = request;
  Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
  if (!outcome.ok() || outcome->code != ErrorCode::Ok) co_return outcome;
  // The state knows the result; the rest is as of this moment.
  protocol::LockRequest::Answer answer;
  MENDFS_CO_TRY(answer.result, unpack<LockResult>(outcome->body));
  if (answer.result == LockResult::Granted) {
    FileLock granted = request.lock;
    granted.owner.session = request.call.session;
    for (const LockQueue::Place place : queue_.record_grant(request.inode, granted)) wake_at(place);
    // It may have been exclusive before, and be shared now.
    wake(request.inode);
    if (granted.owner.kind == LockKind::Append) appenders_changed_.notify_all();
    MENDFS_CO_TRY(answer.attributes, submitter_.checked(names_.attributes(request.inode)));
    answer.is_changed_elsewhere =
        feed_.is_changed_elsewhere(request.call.session, request.inode, request.known_epoch, request.known);
  }
  outcome->body = pack(answer);
  co_return outcome;
}

Task<Result<AwaitLockRequest::Answer>> LockKeeper::wait(AwaitLockRequest request) {
  using News = AwaitLockRequest::News;
  const Time deadline = loop_.now() + kQuestionMax;
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  wanted.since = loop_.wall_now();
  const Question question(*this, request, wanted);
  if (wanted.owner.kind == LockKind::Append) appenders_changed_.notify_all();
  while (loop_.now() < deadline && !queue_.has_ended(question.place)) {
    // The owner has it by now, through another question.
    if (!queue_.has(question.place)) co_return AwaitLockRequest::Answer{News::Free};
    MENDFS_CO_TRY(const bool is_free, is_ready(request.inode, question.place, wanted));
    if (is_free) {
      scope_.spawn(pass_on(request.inode));
      co_return AwaitLockRequest::Answer{News::Free};
    }
    MENDFS_CO_TRY(const bool is_deadlock,
                  queue_.is_deadlock(request.inode, wanted, [this](InodeNumber inode) { return locks_on(inode); }));
    if (is_deadlock) {
      (void)queue_.end(request.call.session, request.wait, loop_.now());
      co_return AwaitLockRequest::Answer{News::Deadlock};
    }
    auto woken = sleepers_.try_emplace(question.place, loop_).first->second.next();
    (void)co_await woken.until(deadline);
  }
  co_return AwaitLockRequest::Answer{News::StillTaken};
}

Task<Result<AwaitAppendersRequest::Answer>> LockKeeper::wait(AwaitAppendersRequest request) {
  const Time deadline = loop_.now() + kQuestionMax;
  std::set<InodeNumber> known(request.known.begin(), request.known.end());
  AwaitAppendersRequest::Answer answer;
  while (loop_.now() < deadline) {
    MENDFS_CO_TRY(const std::set<InodeNumber> awaited, awaited_by_appenders(request.call.session));
    std::set_difference(awaited.begin(), awaited.end(), known.begin(), known.end(), std::back_inserter(answer.inodes));
    if (!answer.inodes.empty()) break;
    // What it has given back meanwhile, it may get again, and then others may wait for it again.
    std::erase_if(known, [&](InodeNumber inode) { return !awaited.contains(inode); });
    auto changed = appenders_changed_.next();
    (void)co_await changed.until(deadline);
  }
  co_return answer;
}

/// Files to which this session alone may append, and others wait to.
Result<std::set<InodeNumber>> LockKeeper::awaited_by_appenders(const SessionId& session) {
  std::set<InodeNumber> inodes;
  for (const auto& [place, waiter] : queue_.waiters()) {
    if (waiter.wanted.owner.kind != LockKind::Append || waiter.has_ended || waiter.questions == 0) continue;
    MENDFS_TRY(const FileLocks locks, locks_on(waiter.inode));
    const FileLock* lock = find_excluding(locks, waiter.wanted);
    if (lock != nullptr && lock->owner.session == session) inodes.insert(waiter.inode);
  }
  return inodes;
}

/// Should the one who was told that the lock is free not take it, the next one is told.
Task<void> LockKeeper::pass_on(InodeNumber inode) {
  co_await sleep_for(loop_, kTurnMax);
  wake(inode);
}

Result<bool> LockKeeper::is_ready(InodeNumber inode, LockQueue::Place place, const FileLock& wanted) {
  if (queue_.is_others_turn(inode, wanted, loop_.now())) return false;
  MENDFS_TRY(FileLocks locks, locks_on(inode));
  const std::vector<LockQueue::Place> ready = queue_.ready(inode, std::move(locks));
  return std::find(ready.begin(), ready.end(), place) != ready.end();
}

void LockKeeper::wake(InodeNumber inode) {
  if (sleepers_.empty()) return;
  Result<FileLocks> locks = locks_on(inode);
  if (!locks.ok()) return;
  for (const LockQueue::Place place : queue_.ready(inode, std::move(*locks))) wake_at(place);
}

void LockKeeper::wake_at(LockQueue::Place place) {
  if (const auto sleeper = sleepers_.find(place); sleeper != sleepers_.end()) sleeper->second.notify_all();
}

Result<protocol::Nothing> LockKeeper::read(const protocol::EndWaitRequest& request) {
  if (const auto place = queue_.end(request.call.session, request.wait, loop_.now())) wake_at(*place);
  return protocol::Nothing{};
}

Result<protocol::TestLockRequest::Answer> LockKeeper::read(const protocol::TestLockRequest& request) {
  MENDFS_TRY(const FileLocks locks, locks_on(request.inode));
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  protocol::TestLockRequest::Answer answer;
  if (const FileLock* lock = find_excluding(locks, wanted)) answer.lock = *lock;
  return answer;
}

Result<FileLocks> LockKeeper::locks_of_processes(InodeNumber inode) {
  MENDFS_TRY(FileLocks locks, locks_on(inode));
  std::erase_if(locks, [](const FileLock& lock) { return lock.owner.kind == LockKind::Append; });
  return locks;
}

Result<void> LockKeeper::break_locks(InodeNumber inode) {
  MENDFS_TRY(const FileLocks locks, locks_of_processes(inode));
  if (!locks.empty()) broken_[inode] = loop_.wall_now();
  return {};
}

Result<std::vector<InodeNumber>> LockKeeper::broken(const SessionId& session) {
  std::vector<InodeNumber> inodes;
  for (auto next = broken_.begin(); next != broken_.end();) {
    const auto& [inode, until] = *next;
    MENDFS_TRY(const FileLocks locks, locks_of_processes(inode));
    const auto is_broken = [until = until](const FileLock& lock) { return lock.since <= until; };
    if (std::none_of(locks.begin(), locks.end(), is_broken)) {
      next = broken_.erase(next);
      continue;
    }
    const auto is_ours = [&](const FileLock& lock) { return lock.owner.session == session && is_broken(lock); };
    if (std::any_of(locks.begin(), locks.end(), is_ours)) inodes.push_back(inode);
    ++next;
  }
  return inodes;
}

}  // namespace mendfs::metaserver
