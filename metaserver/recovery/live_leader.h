// Finds out, before a checkpoint is restored, whether the filesystem has a leader elsewhere. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/env.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"

namespace mendfs::metaserver {

/// Ends when no dataserver that answers hears a leader outside `place`, or fails with Refused if one goes on hearing
/// it. It changes nothing, and ignores silent dataservers. survey_ring() explains `named`.
Task<Result<void>> until_no_leader_is_heard(Env& env, RingState ring, std::string place,
                                            std::vector<std::string> named);

}  // namespace mendfs::metaserver
