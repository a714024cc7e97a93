// Tells every holder what was cut and deleted, again and again until each has recorded it, and logs when all have.
#pragma once

#include <map>
#include <vector>

#include "env/future.h"
#include "env/loop.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/cut_board.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/incarnation.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/group/member.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

class CutTeller {
 public:
  CutTeller(Loop& loop, Member& member, Namespace& names, Submitter& submitter, const Incarnation& incarnation,
            ClusterMap& map, SlotCalls& calls)
      : loop_(loop),
        member_(member),
        names_(names),
        submitter_(submitter),
        incarnation_(incarnation),
        map_(map),
        calls_(calls),
        work_(loop),
        changed_(loop) {}

  void start() { scope_.spawn(run()); }
  /// There may be new work.
  void look_now() { work_.notify_all(); }
  /// Waits until every holder has recorded the file's newest cut; false when the deadline came first.
  Task<bool> until_told(InodeNumber inode, Time deadline) { return until_not(&CutTeller::is_pending, inode, deadline); }
  /// The same for where its bytes are, before somebody writes: other mounts may still read the old ones. Not while a
  /// dataserver is away: opens and locks tell the new place anyway. Unavailable: it takes longer than a mount waits.
  Task<Result<void>> until_moved(InodeNumber inode);
  std::size_t pending_count() const { return board_.size(); }

 private:
  Task<void> run();
  Result<void> refill();
  Result<RingState> refresh_holders();
  Task<void> tell(Slot slot);
  Task<void> finish(std::vector<protocol::CutRecord> done);
  using Question = Result<bool> (CutTeller::*)(InodeNumber);
  Task<bool> until_not(Question question, InodeNumber inode, Time deadline);
  Result<bool> is_pending(InodeNumber inode);
  Result<bool> is_move_awaited(InodeNumber inode);

  Loop& loop_;
  Member& member_;
  Namespace& names_;
  Submitter& submitter_;
  const Incarnation& incarnation_;
  ClusterMap& map_;
  SlotCalls& calls_;
  CutBoard board_;
  std::map<InodeNumber, InodeNumber> inodes_;  // whose data it is, of all that is on the board
  Slot told_count_ = 0;                        // dataservers for which tell() runs
  Signal work_;
  Signal changed_;  // the board
  Scope scope_;     // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
