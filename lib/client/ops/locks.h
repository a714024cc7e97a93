// File locks of the processes that use this mount. The metaserver grants them to all mounts; here is known which
// process has what, and through which handle, so that locks end with what they belong to, and a process hears of it if
// it loses one.
//
// A lock guards what is in the file. So before one is released, or shared, all that this mount has written to the file
// is on all copies and reported; and when one is taken, nothing that is cached of the file counts any more if others
// have changed it. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/base/types.h"
#include "client/ops/handles.h"
#include "client/ops/held_locks.h"
#include "client/ops/lock_calls.h"
#include "client/state/mount.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/future.h"
#include "env/mutex.h"
#include "env/task.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

class Locks {
 public:
  Locks(Mount& mount, Writer& writer, Reporter& reporter, Handles& handles);

  // As in Filesystem.
  Task<Result<LockOutcome>> lock(LockWish wish);
  Task<Result<LockOutcome>> unlock(InodeNumber inode, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<Result<std::optional<protocol::FileLock>>> test(InodeNumber inode, protocol::FileLock lock);
  bool has_locks(InodeNumber inode, std::uint64_t process) const;
  Task<void> end_locks(InodeNumber inode, std::uint64_t process);

  /// Whether the owner has a lock on the file, as far as the metaserver has answered.
  bool has(InodeNumber inode, const protocol::LockOwner& owner) const;
  /// The metaserver speaks of a lock that the owner does not have here: an answer was lost. It is given back.
  void disown(InodeNumber inode, const protocol::LockOwner& owner);

  /// The handle is gone, and with it the locks that belong to it.
  void release(HandleId handle);
  /// The metaserver has restarted, and may not know our last locks.
  void claim_all() { calls_.claim_all(); }
  /// The session was lost, and all locks with it.
  void lose_all();
  /// An administrator wants these files to be unlocked.
  void break_locks(const std::vector<InodeNumber>& inodes);
  /// Forgets files on which nobody has a lock.
  void forget_unused();

 private:
  struct LockedFile {
    LockedFile(Loop& loop, InodeNumber its_inode) : inode(its_inode), forgetting(loop), changed(loop) {}

    const InodeNumber inode;
    HeldLocks held;
    std::map<protocol::LockOwner, std::set<HandleId>> handles;  // through which each owner has taken locks
    Change known;                                               // all that others did to the file up to there is known
    Mutex forgetting;                                           // what is cached of the file
    Change forgotten;                // that was done at this epoch and change number of the file
    std::uint64_t changes_told = 0;  // of our own: how many there were when a lock was last given back
    int unsettled = 0;               // see Unsettled
    Signal changed;                  // that, or a question was answered
  };
  using Locked = std::shared_ptr<LockedFile>;
  struct Question;
  class Asker;
  class Unsettled;

  Locked file_of(InodeNumber inode);
  Task<void> until_settled(Locked file);
  std::size_t count() const;

  Task<Result<LockOutcome>> ask(Locked file, LockWish wish);
  Task<void> answer(Locked file, std::shared_ptr<Question> question);
  Task<Result<LockOutcome>> take(Locked file, std::shared_ptr<Question> question);
  Task<Result<protocol::LockResult>> try_to_take(Locked file, std::shared_ptr<Question> question);
  Task<void> give_up(Locked file, std::shared_ptr<Question> question);
  Task<void> undo(Locked file, std::shared_ptr<Question> question);

  Task<void> release_by_itself(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes,
                               Promise<Result<LockOutcome>> done);
  Task<Result<LockOutcome>> release_bytes(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<Result<LockOutcome>> tell_released(Locked file, protocol::LockOwner owner, protocol::ByteSpan bytes);
  Task<void> release_unknown(Locked file, protocol::LockOwner owner);
  Task<void> release_all(Locked file, std::vector<protocol::LockOwner> owners);

  Task<std::uint64_t> deliver(InodeNumber inode);
  Task<void> forget_cached(Locked locked, protocol::Attributes attributes, Change as_of);
  void learn_end(const protocol::Attributes& attributes, const Change& as_of);
  void tell_of_loss(const LockedFile& file, const protocol::LockOwner& owner);

  Mount& mount_;
  Writer& writer_;
  Reporter& reporter_;
  Handles& handles_;
  std::map<InodeNumber, Locked> files_;
  std::map<HandleId, InodeNumber> used_;  // handles through which locks were taken
  std::uint64_t last_wait_ = 0;
  LockCalls calls_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::client
