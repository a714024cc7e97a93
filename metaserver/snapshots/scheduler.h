// Takes and deletes the snapshots of folders that have a schedule (schedule.h). The leader's wall clock says when one
// is due. One goes only if the running time agrees. Loop thread only.
#pragma once

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/snapshots/snapshot_keeper.h"

namespace mendfs::metaserver {

class Scheduler {
 public:
  Scheduler(Leading& leading, const RunningClock& clock, SnapshotKeeper& keeper);

  /// If a snapshot is due then, it is taken before the answer.
  Task<Result<void>> set(SetSchedule command);

 private:
  Task<Result<Progress>> step();
  /// Tries each folder, and answers the first error.
  Task<Result<void>> follow_all();
  /// After Unavailable, it must be tried again.
  Task<Result<void>> follow(InodeNumber folder);
  Task<Result<void>> hold_all(protocol::Schedule schedule, std::vector<SnapshotRecord>* taken);
  Task<Result<std::vector<SnapshotRecord>>> scheduled_of(InodeNumber folder);

  Leading& leading_;
  const RunningClock& clock_;
  SnapshotKeeper& keeper_;
  Time next_expiry_ = Time::max();  // of those that only the running time still keeps
  WallTime done_until_ = 0;         // the end of the hour for which all is done
  Mutex turn_;                      // one folder at a time
  Job job_;
};

}  // namespace mendfs::metaserver
