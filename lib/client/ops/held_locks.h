// The locks that the processes of this mount have on one file, as far as the metaserver has answered. Pure.
#pragma once

#include <cstdint>
#include <vector>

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

  /// A question to the metaserver is under way. Answers may come in another order than that in which it did things.
  void begin_question() { ++questions_; }
  void end_question() { --questions_; }
  /// What the metaserver has done in its log entry `index`. Of type None: the bytes were released.
  void record(std::uint64_t index, const protocol::FileLock& lock);
  void clear();

 private:
  struct Done {
    std::uint64_t index = 0;
    protocol::FileLock lock;
  };
  protocol::FileLocks locks_;
  int questions_ = 0;
  std::vector<Done> done_;  // in its order, while there are questions
};

bool has_type(const protocol::FileLocks& locks, protocol::LockType type);

}  // namespace mendfs::client
