// Who waits for which lock, in the order in which they came. Of this start of the metaserver: after a restart, clients
// ask again. Pure.
//
// As on any file system of Linux, only locks that are held keep others from being granted. The order counts among those
// who could be granted a lock at the same moment.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/error.h"
#include "env/loop.h"
#include "protocol/meta/file_locks.h"

namespace mendfs::metaserver {

using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockOwner;

class LockQueue {
 public:
  /// A place in the queue: lower ones came earlier.
  using Place = std::uint64_t;

  /// A question for a lock begins to wait. `wait` is the client's number for this wait: who has asked before, and not
  /// been gone for long, has kept the place.
  Place enter(InodeNumber inode, FileLock wanted, std::uint64_t wait, Time now);
  /// A question has been answered. Whether it was the only one of this wait.
  bool pause(Place place, Time now);
  /// The wait is over, even if its question is still on its way. The place, if there is one.
  std::optional<Place> end(const SessionId& session, std::uint64_t wait, Time now);
  bool has_ended(Place place) const;
  /// The owner has what they waited for: these places are gone.
  std::vector<Place> record_grant(InodeNumber inode, const FileLock& granted);
  bool has(Place place) const { return waiters_.contains(place); }

  /// Those who could have what they wait for, all of them together. `locks`: those on the file now.
  std::vector<Place> ready(InodeNumber inode, FileLocks locks) const;
  /// Of the right to append: whether somebody else came earlier, and has not had it yet. On other locks the order has
  /// no such say. But a mount that appends all the time would ask again before anybody else has heard that it is free.
  bool is_others_turn(InodeNumber inode, const FileLock& wanted, Time now) const;
  /// Whether those who have what `wanted` needs wait for its owner, perhaps over others. Only of fcntl(2).
  Result<bool> is_deadlock(InodeNumber inode, const FileLock& wanted,
                           const std::function<Result<FileLocks>(InodeNumber)>& locks_of) const;

  struct Waiter {
    InodeNumber inode = 0;
    FileLock wanted;
    std::uint64_t wait = 0;
    int questions = 0;  // under way; a repeated one may overtake the first
    Time paused_at{};
    bool has_ended = false;
  };
  const std::map<Place, Waiter>& waiters() const { return waiters_; }

 private:
  std::map<Place, Waiter> waiters_;
  Place last_ = 0;
};

}  // namespace mendfs::metaserver
