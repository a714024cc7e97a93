// What must hold before the leader changes the data of a file. Each error is Unavailable, and says to an operator what
// a job waits for. Loop thread only.
#pragma once

#include "base/error.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

/// Each dataserver that has data can hear what is done. Requires: there is a filesystem.
Result<void> check_holders_answer(ClusterMap& map);
/// No mount whose session has ended can write any more.
Result<void> check_lapsed_fenced(SessionKeeper& sessions);

}  // namespace mendfs::metaserver
