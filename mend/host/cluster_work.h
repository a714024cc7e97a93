// Looks at the cluster, and carries out the steps that follow from that (mend/setup/cluster_steps.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "mend/base/servers.h"
#include "mend/setup/cluster_steps.h"

namespace mendfs::mend {

Task<Result<ClusterView>> look_at_cluster(Servers* servers);

using StepPlanner = std::function<Result<std::vector<Step>>(const ClusterView&)>;
/// Says and does one step after the other, until `plan` has none. Returns how the cluster is then.
Task<Result<ClusterView>> carry_out(Servers* servers, StepPlanner plan);
std::string describe_steps(const std::vector<Step>& steps);

/// Waits until this host's servers answer, and has the filesystem take them.
Task<Result<ClusterView>> add_this_host(Servers* servers, std::vector<HostDisk> disks);

}  // namespace mendfs::mend
