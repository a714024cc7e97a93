// Which process of this mount has which locks, and through which handles. No I/O. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/base/types.h"
#include "client/ops/held_locks.h"
#include "client/session/meta_client.h"
#include "client/state/notes.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/mutex.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

/// The right to grant the locks on a file, as the metaserver keeps it.
constexpr protocol::FileLock kLockDelegation{
    .owner = {.session = {}, .number = 0, .kind = protocol::LockKind::Delegation},
    .type = protocol::LockType::Exclusive,
    .bytes = {},
    .pid = 0,
    .since = 0};

struct LockedFile {
  LockedFile(Loop& loop, InodeNumber its_inode) : inode(its_inode), changed(loop), deciding(loop), invalidating(loop) {}

  const InodeNumber inode;
  HeldLocks held;
  std::map<protocol::LockOwner, std::set<HandleId>> handles;  // through which each owner has taken locks

  // LockProtocol keeps these.
  int releases = 0;  // under way: nobody else takes or releases a lock meanwhile
  Signal changed;    // one of them has ended, or a request was answered

  // LockDecider keeps these.
  Mutex deciding;                    // held by whoever changes `held` or `delegation`
  std::optional<Change> delegation;  // this mount grants the locks, as of this answer
  WallTime delegated_since = 0;
  bool is_recalled = false;
  Time last_used{};                    // when the delegation was last used
  Time shared_until{};                 // no delegation is asked for until then
  Change known;                        // all that others did to the file up to there is known
  std::uint64_t changes_reported = 0;  // of our own: how many there were when a lock was last released

  // LockInvalidator keeps these.
  Mutex invalidating;
  Change invalidated;  // the epoch and change number of the last invalidation
};
using Locked = std::shared_ptr<LockedFile>;

class LockTable {
 public:
  explicit LockTable(Loop& loop) : loop_(loop) {}

  /// Returns nullptr if the file is not in the table. Then nobody has a lock on it, or wants one.
  Locked find(InodeNumber inode) const;
  Locked find_or_add(InodeNumber inode);
  const std::map<InodeNumber, Locked>& files() const { return files_; }
  /// Whether a process of this mount has a lock on the file.
  bool is_locked(InodeNumber inode) const;
  /// Counts the locks of all files.
  std::size_t lock_count() const;
  /// Returns the locks as the metaserver is to know them: a delegation replaces the locks that it stands for.
  std::vector<protocol::ClaimedFile> all_locks() const;

  /// Notes that the owner has taken a lock through the handle.
  void add_handle(const Locked& file, const protocol::LockOwner& owner, HandleId handle);
  struct Orphans {
    Locked file;  // null: no lock was taken through the handle
    std::vector<protocol::LockOwner> owners;
  };
  /// Call it when the handle is closed. Returns the owners that have no other handle.
  Orphans remove_handle(HandleId handle);
  /// Forgets files on which nobody has a lock.
  void forget_unused();

  /// Call it when the locks on the file have changed.
  void save(const LockedFile& file) const { save(file, file.held); }
  /// Call it before the metaserver is told that only `held` is left. The next worker claims what the ledger has.
  void save(const LockedFile& file, const HeldLocks& held) const;
  /// Goes on with the locks of another worker.
  void inherit(InodeNumber inode, const LocksNote& note);
  /// Null: nobody goes on after this process.
  Ledger* ledger = nullptr;

 private:
  Loop& loop_;
  std::map<InodeNumber, Locked> files_;
  std::map<HandleId, InodeNumber> used_;  // handles through which locks were taken
};

}  // namespace mendfs::client
