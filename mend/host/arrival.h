// The filesystem takes the servers of this host, once they are started: the end of `mend init` and `mend join`.
#pragma once

#include <string>
#include <vector>

#include "mend/base/servers.h"
#include "mend/setup/cluster_steps.h"

namespace mendfs::mend {

ComingHost look_at_coming_host(const std::vector<HostDisk>& disks);

/// Waits until this host's servers answer, and does what kUnfinishedFile asks for. Returns how the cluster is then. If
/// it is not served, as other hosts must come back first, this is to be called again later.
Task<Result<ClusterView>> add_this_host(Servers* servers, std::vector<HostDisk> disks);

/// Says what a cluster that is not served waits for, and what to type.
std::string describe_wait(const ClusterView& view, const std::vector<HostDisk>& disks);

}  // namespace mendfs::mend
