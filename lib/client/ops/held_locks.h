// The locks that the processes of this mount have on one file. Pure.
#pragma once

#include <cstddef>

#include "protocol/meta/file_locks.h"

namespace mendfs::client {

class HeldLocks {
 public:
  const protocol::FileLocks& all() const { return locks_; }
  bool is_empty() const { return locks_.empty(); }
  std::size_t count() const { return locks_.size(); }
  /// Those of the owner that have some of these bytes.
  protocol::FileLocks of(const protocol::LockOwner& owner, const protocol::ByteSpan& bytes) const;
  /// How many there would be without these bytes of the owner's.
  std::size_t count_without(const protocol::LockOwner& owner, const protocol::ByteSpan& bytes) const;
  /// All but the right to append.
  protocol::FileLocks of_processes() const;

  void take(const protocol::FileLock& lock) { protocol::take(locks_, lock); }
  void release(const protocol::LockOwner& owner, const protocol::ByteSpan& bytes) {
    protocol::release(locks_, owner, bytes);
  }
  void clear() { locks_.clear(); }

 private:
  protocol::FileLocks locks_;
};

bool has_type(const protocol::FileLocks& locks, protocol::LockType type);

}  // namespace mendfs::client
