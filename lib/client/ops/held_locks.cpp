#include "client/ops/held_locks.h"

#include <algorithm>

namespace mendfs::client {

using protocol::ByteSpan;
using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockOwner;
using protocol::LockType;

FileLocks HeldLocks::of(const LockOwner& owner, const ByteSpan& bytes) const {
  FileLocks found;
  for (const FileLock& lock : locks_)
    if (lock.owner == owner && lock.bytes.overlaps(bytes)) found.push_back(lock);
  return found;
}

std::size_t HeldLocks::count_without(const LockOwner& owner, const ByteSpan& bytes) const {
  FileLocks left = locks_;
  protocol::release(left, owner, bytes);
  return left.size();
}

void HeldLocks::record(std::uint64_t index, const FileLock& lock) {
  const auto later = std::upper_bound(done_.begin(), done_.end(), index,
                                      [](std::uint64_t value, const Done& other) { return value < other.index; });
  // What was done later counts more, so it is done again.
  for (auto next = done_.insert(later, {index, lock}); next != done_.end(); ++next) {
    if (next->lock.type == LockType::None)
      protocol::release(locks_, next->lock.owner, next->lock.bytes);
    else
      protocol::take(locks_, next->lock);
  }
  if (questions_ == 0) done_.clear();
}

void HeldLocks::clear() {
  locks_.clear();
  done_.clear();
}

bool has_type(const FileLocks& locks, LockType type) {
  return std::any_of(locks.begin(), locks.end(), [type](const FileLock& lock) { return lock.type == type; });
}

}  // namespace mendfs::client
