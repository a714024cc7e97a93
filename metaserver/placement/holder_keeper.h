// Changes who holds what, as HolderPlan decides, and lets dataservers go that were emptied.
#pragma once

#include <optional>
#include <vector>

#include "env/env.h"
#include "env/future.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/placement/holder_plan.h"
#include "metaserver/placement/primaries.h"

namespace mendfs::metaserver {

class HolderKeeper {
 public:
  HolderKeeper(Env& env, Submitter& submitter, const ReadOnlyMode& read_only, ClusterMap& map, Heartbeats& heartbeats)
      : env_(env), submitter_(submitter), read_only_(read_only), map_(map), heartbeats_(heartbeats) {}

  void start(const PlanOptions& options);

 private:
  Task<void> run();
  Task<bool> change_lists(const RingState* ring);
  Task<void> let_go(const RingState* ring);

  Env& env_;
  Submitter& submitter_;
  const ReadOnlyMode& read_only_;
  ClusterMap& map_;
  Heartbeats& heartbeats_;
  std::optional<HolderPlan> plan_;
  PrimaryPlan primary_plan_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
