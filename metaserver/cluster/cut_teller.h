// Tells the dataservers what was cut and deleted, as the CutBoard decides, again and again until they have recorded it,
// and logs when that is done. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/job.h"
#include "metaserver/cluster/cut_board.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/restore_gate.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {

class CutTeller {
 public:
  CutTeller(Leading& leading, const RestoreGate& gate, SlotCalls& calls);

  void start();
  /// The file may have been cut, or deleted: its holders hear of that now. Without this they do a little later.
  void tell_cut(InodeNumber inode) { (void)take(Kind::Cut, inode); }
  void tell_deletion(InodeNumber inode);
  /// Waits until the file's holders have recorded its newest cut; false when the deadline came first.
  Task<bool> until_told(InodeNumber inode, Time deadline) {
    return until_not(&CutTeller::is_cut_awaited, inode, deadline);
  }
  /// The same for where its bytes are, before somebody writes: other mounts may still read the old ones. Not while a
  /// holder of those is away: opens and locks tell the new place anyway. Unavailable: it takes longer than a mount
  /// waits.
  Task<Result<void>> until_moved(InodeNumber inode);
  std::size_t pending_count() const { return board_.size(); }

 private:
  enum class Kind { Cut, Deletion };
  using Question = Result<bool> (CutTeller::*)(InodeNumber);

  Task<Result<Progress>> call_due();
  Task<Result<Progress>> sweep(Kind kind, InodeNumber* after);
  void announce_recorded();
  Task<void> tell(Slot slot);
  Task<void> tell_snapshots(Slot slot);
  Task<void> tell_deletions(Slot slot, std::uint64_t behind);
  Task<Result<protocol::CutsReply>> send(Slot slot, std::vector<protocol::CutRecord> records,
                                         bool frees_snapshots = false);
  Task<Result<Progress>> finish();
  Result<void> refresh_holders();
  Result<std::vector<PendingCuts>> queued(Kind kind, InodeNumber after, std::size_t count_max);
  Result<std::optional<PendingCuts>> take(Kind kind, InodeNumber inode);
  bool add(const PendingCuts& file);
  Task<bool> until_not(Question question, InodeNumber inode, Time deadline);
  Result<bool> is_cut_awaited(InodeNumber inode);
  Result<bool> is_move_awaited(InodeNumber inode);

  Leading& leading_;
  const RestoreGate& gate_;
  SlotCalls& calls_;
  CutBoard board_;
  SharedRing ring_;  // as the board knows it
  std::set<Slot> calling_;
  std::set<Slot> failing_;             // their last call did not count
  std::map<Slot, std::string> waits_;  // why; unlike `failing_`, this outlasts a change of the replica sets
  InodeNumber cuts_swept_ = 0;
  InodeNumber deletions_swept_ = 0;
  Signal recorded_;  // by some dataserver
  Scope scope_;
  Job cuts_job_;
  Job deletions_job_;
  Job finish_job_;
  Job call_job_;
};

}  // namespace mendfs::metaserver
