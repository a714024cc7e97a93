// Takes and deletes the snapshots of folders that have a schedule (schedule.h). The leader's wall clock says when one
// is due. One goes only if the running time agrees. Loop thread only.
#pragma once

#include "env/env.h"
#include "env/task.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/snapshots/snapshot_keeper.h"

namespace mendfs::metaserver {

class Scheduler {
 public:
  Scheduler(Env& env, Namespace& names, Submitter& submitter, const ReadOnlyMode& read_only, const RunningClock& clock,
            SnapshotKeeper& keeper)
      : env_(env),
        names_(names),
        submitter_(submitter),
        read_only_(read_only),
        clock_(clock),
        keeper_(keeper),
        turn_(env.loop) {}

  void start() { scope_.spawn(run()); }
  /// If a snapshot is due then, it is taken before the answer.
  Task<Result<void>> set(SetSchedule command);

 private:
  Task<void> run();
  /// Whether all is done for this hour.
  Task<bool> follow_all();
  /// Unavailable: it is to be tried again.
  Task<Result<void>> follow(InodeNumber folder);
  Result<std::vector<SnapshotRecord>> scheduled_of(InodeNumber folder);

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  const ReadOnlyMode& read_only_;
  const RunningClock& clock_;
  SnapshotKeeper& keeper_;
  Time next_expiry_ = Time::max();  // of those that only the running time still keeps
  WallTime done_until_ = 0;         // the end of the hour for which all is done
  Mutex turn_;                      // one folder at a time
  Scope scope_;                     // last: its coroutine uses all of the above
};

}  // namespace mendfs::metaserver
