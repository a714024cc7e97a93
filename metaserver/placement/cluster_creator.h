// The first mount names the dataservers, and the cluster is made of them. Later mounts that name some must name the
// same. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/ring_creation.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

class ClusterCreator {
 public:
  /// `redundancy` is the setting of the new filesystem.
  ClusterCreator(Leading& leading, Heartbeats& heartbeats, Redundancy redundancy, const PlanOptions& options)
      : leading_(leading),
        heartbeats_(heartbeats),
        redundancy_(redundancy),
        options_(options),
        attempt_ended_(leading.loop) {}

  struct FirstMount {
    std::vector<std::string> addresses;
    std::uint32_t root_uid = 0;
    std::uint32_t root_gid = 0;
  };
  /// Makes the cluster if there is none. Otherwise it checks the dataservers that the mount names, if it names any.
  Task<Result<void>> ensure_cluster(FirstMount mount);

 private:
  Result<void> follow_moves(const std::vector<std::string>& ring, std::vector<std::string>& named);
  Task<void> run_creation(FirstMount mount);
  Task<Result<void>> create(FirstMount mount);
  Task<Result<std::vector<Candidate>>> reserve_all(std::vector<std::string> addresses, ClusterId cluster);
  Task<bool> reserve_one(Candidate* candidate, ClusterId cluster, Time deadline);
  Task<void> until_adopted(Time deadline);

  Leading& leading_;
  Heartbeats& heartbeats_;
  Redundancy redundancy_;
  const PlanOptions options_;
  /// Every attempt proposes the same ID, since dataservers reserve themselves for it.
  ClusterId proposed_cluster_;
  bool creating_ = false;
  Result<void> creation_;  // how the last attempt ended
  Signal attempt_ended_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
