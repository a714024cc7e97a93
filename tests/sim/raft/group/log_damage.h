// A disk that loses the end of a member's log, though it was synced.
#pragma once

#include <optional>

#include "metaserver/raft/types.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

/// The last segment loses some entries that the saved state does not have. Returns the last one that is left; nothing:
/// there is none to lose. Requires: the process is dead, and its log ends at `last`.
std::optional<raft::Index> cut_log(SimProcess& process, raft::Index last, SimRandom& random);

}  // namespace mendfs::sim
