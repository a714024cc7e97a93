// Makes, weighs and ends rings, as PoolPlan decides. Loop thread only.
#pragma once

#include <vector>

#include "env/env.h"
#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/placement/pool_plan.h"

namespace mendfs::metaserver {

class PoolKeeper {
 public:
  /// `copies_mutex`: that of the ServerKeeper.
  PoolKeeper(Env& env, Namespace& names, Submitter& submitter, const ReadOnlyMode& read_only, ClusterMap& map,
             Heartbeats& heartbeats, Mutex& copies_mutex, const PlanOptions& options)
      : env_(env),
        names_(names),
        submitter_(submitter),
        read_only_(read_only),
        map_(map),
        heartbeats_(heartbeats),
        copies_mutex_(copies_mutex),
        plan_(options) {}

  /// Not before a restore has found where the files are now: their rings would seem to be empty.
  void start();

  /// A directory is about to get this setting. Requires: a filesystem, and the caller holds `copies_mutex`.
  Task<Result<void>> ensure_pool(Redundancy setting);
  /// A dataserver has joined: new files use it from now on. Requires the same.
  Task<Result<void>> grow_all();

 private:
  Task<void> count_inodes();
  Task<void> run();
  Task<Result<void>> decide();
  Task<Result<void>> grow(Redundancy setting);
  Task<Result<void>> carry_out(Command::Body command);

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  const ReadOnlyMode& read_only_;
  ClusterMap& map_;
  Heartbeats& heartbeats_;
  Mutex& copies_mutex_;
  PoolPlan plan_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
