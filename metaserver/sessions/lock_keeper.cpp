#include "metaserver/sessions/lock_keeper.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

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
      : keeper(owner), place(keeper.queue_.enter(request.inode, wanted, request.wait, keeper.leading_.loop.now())) {}
  Question(const Question&) = delete;
  Question& operator=(const Question&) = delete;
  ~Question() {
    if (keeper.queue_.pause(place, keeper.leading_.loop.now())) keeper.sleepers_.erase(place);
  }

  LockKeeper& keeper;
  const LockQueue::Place place;
};

Result<void> LockKeeper::load() {
  MENDFS_TRY(std::vector<SessionId> sessions, leading_.names.sessions_with_locks());
  // Nobody gets a lock while a session may still claim one, also if that has none.
  MENDFS_TRY(const std::vector<SessionId> unclaimed, leading_.names.sessions_to_claim());
  sessions.insert(sessions.end(), unclaimed.begin(), unclaimed.end());
  MENDFS_TRY(const std::vector<protocol::Fence> fences, leading_.names.fences_above(0));
  for (const SessionId& session : sessions) {
    MENDFS_TRY(const bool is_open, leading_.names.is_open(session));
    if (is_open || fences.empty()) continue;
    // A fence that is forgotten is older than all that are kept.
    const auto own = std::ranges::find(fences, session, &protocol::Fence::session);
    record_lapse(session, own == fences.end() ? fences.front().number : own->number);
  }
  return {};
}

Task<void> LockKeeper::run() {
  while (!leading_.submitter.failure()) {
    (void)co_await end_lapsed();
    co_await sleep_for(leading_.loop, kLookEvery);
  }
}

/// What a dead session had locked goes to others once nothing of what it wrote can come late, and its last bytes count.
Task<Result<void>> LockKeeper::end_lapsed() {
  const std::map<SessionId, std::uint64_t> lapsed = lapsed_;
  for (const auto& [session, fence] : lapsed) {
    if (!leading_.map.fence_enforced(fence)) continue;
    MENDFS_CO_TRY(const bool is_unsure, leading_.names.has_unsure_locked_file(session));
    if (is_unsure) continue;
    Command::Body command = EndLocks{.session = session};
    MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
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
  Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  // The session may claim less than it had.
  for (auto& [place, sleeper] : sleepers_) sleeper.notify_all();
  co_return outcome;
}

Task<Result<Outcome>> LockKeeper::change(protocol::UnlockRequest request) {
  const InodeNumber inode = request.inode;
  const bool hands_over = request.owner.kind == LockKind::Delegation;
  Command::Body body = std::move(request);
  Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  wake(inode);
  if (hands_over) wake_all(inode);  // who still waits may be in a deadlock, which nobody could see before
  co_return outcome;
}

/// For a delegation that is not handed over, or for others who came first. Not for these if it was granted before, and
/// is asked for again because the answer was lost.
Task<Result<bool>> LockKeeper::has_to_wait(protocol::LockRequest request) {
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  if (is_of_process(wanted.owner.kind)) {
    std::vector<InodeNumber> inodes{request.inode};
    const bool are_known = co_await delegations_.until_locks_are_known(std::move(inodes), request.call.session);
    co_return !are_known;
  }
  if (!queue_.is_others_turn(request.inode, wanted, leading_.loop.now())) co_return false;
  MENDFS_CO_TRY(const std::optional<Outcome> known, leading_.names.remembered(request.call));
  co_return !known;
}

Task<Result<Outcome>> LockKeeper::change(protocol::LockRequest request) {
  MENDFS_CO_TRY(const bool is_taken, co_await has_to_wait(request));
  // The refusal of a process is logged, or a late copy of the request could be granted and nobody would know.
  if (is_taken && !is_of_process(request.lock.owner.kind)) {
    Outcome taken;
    taken.body = pack(protocol::LockRequest::Answer{LockResult::Taken, {}, true});
    co_return taken;
  }
  MENDFS_ASSERT(!request.call.session.is_zero());  // the owner of the lock
  Command::Body body = request;
  Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
  if (!outcome.ok() || outcome->code != ErrorCode::Ok) co_return outcome;
  // The state knows the result; the rest is as of this moment.
  protocol::LockRequest::Answer reply;
  MENDFS_CO_TRY(reply.result, unpack<LockResult>(outcome->body));
  if (is_taken && reply.result == LockResult::NotYet) reply.result = LockResult::Taken;
  if (reply.result == LockResult::Granted) {
    FileLock granted = request.lock;
    granted.owner.session = request.call.session;
    for (const LockQueue::Place place : queue_.record_grant(request.inode, granted)) wake_at(place);
    // It may have been exclusive before, and be shared now.
    wake(request.inode);
    if (!is_of_process(granted.owner.kind)) wake_all(request.inode);  // they have to recall it
    MENDFS_CO_TRY(reply.attributes, leading_.names.attributes(request.inode));
    reply.is_changed_elsewhere =
        leading_.feed.is_changed_elsewhere(request.call.session, request.inode, request.known_epoch, request.known);
  }
  outcome->body = pack(reply);
  co_return outcome;
}

Task<Result<AwaitLockRequest::Answer>> LockKeeper::answer(AwaitLockRequest request) {
  using News = AwaitLockRequest::News;
  const Time deadline = leading_.loop.now() + kQuestionMax;
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  wanted.since = leading_.loop.wall_now();
  const Question question(*this, request, wanted);
  const auto right = wanted.owner.kind == LockKind::Append ? protocol::Right::Append : protocol::Right::Locks;
  while (leading_.loop.now() < deadline && !queue_.has_ended(question.place)) {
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
      (void)queue_.end(request.call.session, request.wait, leading_.loop.now());
      co_return AwaitLockRequest::Answer{News::Deadlock};
    }
    const bool has_recalled = delegations_.recall(request.inode, right, request.call.session);
    const Time until = has_recalled ? std::min(deadline, leading_.loop.now() + Delegations::kRecallEvery) : deadline;
    auto woken = sleepers_.try_emplace(question.place, leading_.loop).first->second.next();
    (void)co_await woken.until(until);
  }
  co_return AwaitLockRequest::Answer{News::StillTaken};
}

/// Should the one who was told that the lock is free not take it, the next one is told.
Task<void> LockKeeper::pass_on(InodeNumber inode) {
  co_await sleep_for(leading_.loop, kTurnMax);
  wake(inode);
}

Result<bool> LockKeeper::is_ready(InodeNumber inode, LockQueue::Place place, const FileLock& wanted) {
  if (queue_.is_others_turn(inode, wanted, leading_.loop.now())) return false;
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

void LockKeeper::wake_all(InodeNumber inode) {
  for (const auto& [place, waiter] : queue_.waiters())
    if (waiter.inode == inode) wake_at(place);
}

void LockKeeper::wake_at(LockQueue::Place place) {
  if (const auto sleeper = sleepers_.find(place); sleeper != sleepers_.end()) sleeper->second.notify_all();
}

Result<protocol::Nothing> LockKeeper::read(const protocol::EndWaitRequest& request) {
  if (const auto place = queue_.end(request.call.session, request.wait, leading_.loop.now())) wake_at(*place);
  return protocol::Nothing{};
}

Task<Result<protocol::TestLockRequest::Answer>> LockKeeper::answer(protocol::TestLockRequest request) {
  std::vector<InodeNumber> inodes{request.inode};
  (void)co_await delegations_.until_locks_are_known(std::move(inodes), request.call.session);
  MENDFS_CO_TRY(const FileLocks locks, locks_on(request.inode));
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  protocol::TestLockRequest::Answer found;
  if (const FileLock* lock = find_excluding(locks, wanted)) found.lock = *lock;
  co_return found;
}

Result<FileLocks> LockKeeper::locks_of_processes(InodeNumber inode) {
  MENDFS_TRY(FileLocks locks, locks_on(inode));
  std::erase_if(locks, [](const FileLock& lock) { return lock.owner.kind == LockKind::Append; });
  return locks;
}

Result<void> LockKeeper::break_locks(InodeNumber inode) {
  MENDFS_TRY(const FileLocks locks, locks_of_processes(inode));
  if (!locks.empty()) broken_[inode] = leading_.loop.wall_now();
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
