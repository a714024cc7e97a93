// Changes who holds what, as HolderPlan decides, and lets dataservers go that were emptied.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "env/job.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/placement/holder_plan.h"
#include "metaserver/placement/primaries.h"

namespace mendfs::metaserver {

class HolderKeeper {
 public:
  HolderKeeper(Leading& leading, Heartbeats& heartbeats);

  void start(const PlanOptions& options);
  /// How long the dataserver still stays out of the lists that it has left for its slow disk. Nothing: it does not.
  std::optional<Duration> rest_left(Slot slot) const;
  RepairWaits waits() const { return plan_ ? plan_->waits() : RepairWaits(); }
  /// An emptied dataserver does not leave while this says so.
  void keep_while(std::function<bool(Slot)> is_needed) { is_needed_ = std::move(is_needed); }

 private:
  Task<Result<Progress>> step();
  Task<Result<bool>> change_lists(const RingState* ring);
  Task<void> let_go(const RingState* ring);

  Leading& leading_;
  Heartbeats& heartbeats_;
  std::optional<HolderPlan> plan_;
  std::function<bool(Slot)> is_needed_ = [](Slot) { return false; };
  PrimaryPlan primary_plan_;
  Time awake_at_{};  // when the last step began
  Job job_;
};

}  // namespace mendfs::metaserver
