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

FileLocks HeldLocks::of_processes() const {
  FileLocks found = locks_;
  std::erase_if(found, [](const FileLock& lock) { return !is_of_process(lock.owner.kind); });
  return found;
}

bool has_type(const FileLocks& locks, LockType type) {
  return std::any_of(locks.begin(), locks.end(), [type](const FileLock& lock) { return lock.type == type; });
}

}  // namespace mendfs::client
