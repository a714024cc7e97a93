// Changes who holds what, as HolderPlan decides, and lets dataservers go that were emptied.
#pragma once

#include <optional>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/ring_keeper.h"
#include "metaserver/commit/core.h"
#include "metaserver/placement/holder_plan.h"
#include "metaserver/placement/primaries.h"

namespace mendfs::metaserver {

class HolderKeeper {
 public:
  HolderKeeper(Core& core, RingKeeper& ring) : core_(core), ring_(ring) {}

  void start(const PlanOptions& options);

 private:
  Task<void> run();
  Task<bool> change_lists(const RingState* ring);
  Task<void> let_go(const RingState* ring);

  Core& core_;
  RingKeeper& ring_;
  std::optional<HolderPlan> plan_;
  PrimaryPlan primary_plan_;
  Scope scope_;  // last: its coroutines use all of the above
};

/// A mount asks before its time when a dataserver knows newer lists of holders than it does. It is told of them once
/// all dataservers know them. That is awaited here, for as long as the mount would wait before it asked again.
Task<void> until_lists_told(RingKeeper* ring, std::uint64_t known, Time now);

}  // namespace mendfs::metaserver
