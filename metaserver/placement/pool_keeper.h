// Makes, weighs and ends rings, as PoolPlan decides. Loop thread only.
#pragma once

#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/placement/pool_plan.h"

namespace mendfs::metaserver {

class PoolKeeper {
 public:
  /// `copies_mutex`: that of the ServerKeeper.
  PoolKeeper(Leading& leading, Heartbeats& heartbeats, Mutex& copies_mutex, const PlanOptions& options);

  /// A directory is about to get this setting. Requires: a filesystem, and the caller holds `copies_mutex`.
  Task<Result<void>> ensure_pool(Redundancy setting);
  /// A dataserver has joined: new files use it from now on. Requires the same.
  Task<Result<void>> grow_all();

 private:
  Task<Result<Progress>> step();
  Task<Result<void>> decide();
  Task<Result<void>> grow(Redundancy setting);
  Task<Result<void>> carry_out(Command::Body command);

  Leading& leading_;
  Heartbeats& heartbeats_;
  Mutex& copies_mutex_;
  PoolPlan plan_;
  Job job_;
};

}  // namespace mendfs::metaserver
