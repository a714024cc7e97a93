// Before a checkpoint is restored: whether the filesystem has a leader elsewhere. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/env.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"

namespace mendfs::metaserver {

/// Ends when no dataserver that answers hears a leader outside `place`. Refused: one goes on hearing it. It changes
/// nothing, and needs no answer of the others. `named`: as for survey_ring().
Task<Result<void>> until_no_leader_is_heard(Env& env, ClusterMap& map, std::string place,
                                            std::vector<std::string> named);

}  // namespace mendfs::metaserver
