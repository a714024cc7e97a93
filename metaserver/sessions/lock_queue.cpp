#include "metaserver/sessions/lock_queue.h"

#include <algorithm>
#include <set>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::metaserver {

namespace {

/// A client asks again at once, or is gone.
constexpr auto kPlaceKept = timing::kSessionRenew;
/// Whoever is told that it is their turn to append takes it by then, or is gone.
constexpr auto kAppendTurnMax = std::chrono::seconds(1);

}  // namespace

LockQueue::Place LockQueue::enter(InodeNumber inode, FileLock wanted, std::uint64_t wait, Time now) {
  std::erase_if(waiters_, [&](const auto& entry) {
    return entry.second.questions == 0 && now - entry.second.paused_at > kPlaceKept;
  });
  for (auto& [place, waiter] : waiters_) {
    if (waiter.wait != wait || waiter.wanted.owner.session != wanted.owner.session) continue;
    ++waiter.questions;
    return place;
  }
  waiters_.emplace(++last_, Waiter{.inode = inode, .wanted = wanted, .wait = wait, .questions = 1, .paused_at = now});
  return last_;
}

bool LockQueue::pause(Place place, Time now) {
  const auto found = waiters_.find(place);
  if (found == waiters_.end()) return true;
  found->second.paused_at = now;
  return --found->second.questions == 0;
}

std::optional<LockQueue::Place> LockQueue::end(const SessionId& session, std::uint64_t wait, Time now) {
  for (auto& [place, waiter] : waiters_) {
    if (waiter.wait != wait || waiter.wanted.owner.session != session) continue;
    waiter.has_ended = true;
    return place;
  }
  Waiter ended;
  ended.wanted.owner.session = session;
  ended.wait = wait;
  ended.paused_at = now;
  ended.has_ended = true;
  waiters_.emplace(++last_, ended);
  return std::nullopt;
}

bool LockQueue::has_ended(Place place) const {
  const auto found = waiters_.find(place);
  return found != waiters_.end() && found->second.has_ended;
}

std::vector<LockQueue::Place> LockQueue::record_grant(InodeNumber inode, const FileLock& granted) {
  std::vector<Place> gone;
  std::erase_if(waiters_, [&](const auto& entry) {
    const FileLock& wanted = entry.second.wanted;
    const bool has_it = entry.second.inode == inode && wanted.owner == granted.owner && wanted.type == granted.type &&
                        wanted.bytes == granted.bytes;
    if (has_it) gone.push_back(entry.first);
    return has_it;
  });
  return gone;
}

std::vector<LockQueue::Place> LockQueue::ready(InodeNumber inode, FileLocks locks) const {
  std::vector<Place> places;
  for (const auto& [place, waiter] : waiters_) {
    if (waiter.inode != inode || waiter.questions == 0 || waiter.has_ended) continue;
    if (find_excluding(locks, waiter.wanted) != nullptr) continue;
    take(locks, waiter.wanted);
    places.push_back(place);
  }
  return places;
}

bool LockQueue::is_others_turn(InodeNumber inode, const FileLock& wanted, Time now) const {
  if (wanted.owner.kind != protocol::LockKind::Append) return false;
  for (const auto& [place, waiter] : waiters_) {
    if (waiter.inode != inode || waiter.wanted.owner.kind != wanted.owner.kind || waiter.has_ended) continue;
    if (waiter.wanted.owner == wanted.owner) return false;
    if (waiter.questions > 0 || now - waiter.paused_at < kAppendTurnMax) return true;
  }
  return false;
}

Result<bool> LockQueue::is_deadlock(InodeNumber inode, const FileLock& wanted,
                                    const std::function<Result<FileLocks>(InodeNumber)>& locks_of) const {
  if (wanted.owner.kind != protocol::LockKind::Posix) return false;
  std::set<LockOwner> seen;
  std::vector<LockOwner> to_follow;
  const auto add_holders = [&](InodeNumber file, const FileLock& awaited) -> Result<void> {
    MENDFS_TRY(const FileLocks locks, locks_of(file));
    for (const FileLock& lock : locks)
      if (excludes(lock, awaited) && seen.insert(lock.owner).second) to_follow.push_back(lock.owner);
    return {};
  };
  MENDFS_TRY_VOID(add_holders(inode, wanted));
  while (!to_follow.empty()) {
    const LockOwner holder = to_follow.back();
    to_follow.pop_back();
    if (holder == wanted.owner) return true;
    for (const auto& [place, waiter] : waiters_)
      if (waiter.wanted.owner == holder && !waiter.has_ended) MENDFS_TRY_VOID(add_holders(waiter.inode, waiter.wanted));
  }
  return false;
}

}  // namespace mendfs::metaserver
