// Asks the leader what would be lost without some dataservers.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "answers/cluster_status.h"
#include "env/task.h"
#include "mend/base/servers.h"
#include "mend/files/loss.h"

namespace mendfs::mend {

/// `status` is the leader's answer to ring.status, and `lost` holds the IDs of the dataservers.
Task<Result<std::vector<LossOfFiles>>> ask_for_loss(Servers* servers, const answers::ClusterStatus* status,
                                                    std::set<std::uint64_t> lost);

}  // namespace mendfs::mend
