// File locks as mounts ask for them: who must wait waits here, and what a dead session had goes to others.
//
// Locks that somebody has are a part of the namespace. What is here is forgotten in a restart: the queue of those who
// wait, and which locks an administrator wants to be given up.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/lock_queue.h"
#include "protocol/meta/locks.h"

namespace mendfs::metaserver {

class LockKeeper {
 public:
  LockKeeper(Leading& leading, Delegations& delegations) : leading_(leading), delegations_(delegations) {}

  /// Finds the sessions that lapsed and still have locks.
  Result<void> load();
  /// Begins to end their locks. Requires: load(), and that this start leads.
  void start() { scope_.spawn(run()); }

  // Questions of mounts.
  Task<Result<Outcome>> change(protocol::LockRequest request);
  Task<Result<Outcome>> change(protocol::UnlockRequest request);
  Task<Result<Outcome>> change(protocol::ClaimLocksRequest request);
  Task<Result<protocol::AwaitLockRequest::Answer>> answer(protocol::AwaitLockRequest request);
  Task<Result<protocol::TestLockRequest::Answer>> answer(protocol::TestLockRequest request);
  Result<protocol::Nothing> read(const protocol::EndWaitRequest& request);

  /// The session lapsed: its locks stay until `fence` holds, and the sizes of what it was writing are known.
  void record_lapse(const SessionId& session, std::uint64_t fence) { lapsed_[session] = fence; }
  /// Ends those locks now, as far as that is so.
  Task<Result<void>> end_lapsed();
  /// The session has no locks any more.
  void record_end(const SessionId& session);

  /// All on the file, or the delegation that stands for them. Not the right to append, which no process asks for.
  Result<FileLocks> locks_of_processes(InodeNumber inode);
  /// The mounts that have locks on this file are asked to give them up, with their next renewal.
  Result<void> break_locks(InodeNumber inode);
  /// The files on which this session is to give up its locks.
  Result<std::vector<InodeNumber>> broken(const SessionId& session);

  const LockQueue& queue() const { return queue_; }

 private:
  struct Question;

  Task<void> run();
  Task<void> pass_on(InodeNumber inode);
  Result<FileLocks> locks_on(InodeNumber inode) { return leading_.names.locks(inode); }
  Result<bool> is_ready(InodeNumber inode, LockQueue::Place place, const FileLock& wanted);
  Task<Result<bool>> has_to_wait(protocol::LockRequest request);
  void wake(InodeNumber inode);
  void wake_all(InodeNumber inode);
  void wake_at(LockQueue::Place place);

  Leading& leading_;
  Delegations& delegations_;
  LockQueue queue_;
  std::map<LockQueue::Place, Signal> sleepers_;
  std::map<SessionId, std::uint64_t> lapsed_;  // perhaps with locks, and the fence to wait for
  std::map<InodeNumber, WallTime> broken_;     // locks up to this time are to be given up
  Scope scope_;                                // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
