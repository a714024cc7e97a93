// What must hold of hosts and rings once all faults have ended. Each answers with a sentence; empty: it holds.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

/// Waits until no two copies share a host where another one has room, and only
/// these rings are left: those in `used` (by ring_index()), and those for new files with one of these counts.
Task<std::string> find_misplaced(Loop& loop, Cluster& cluster, std::set<std::uint32_t> used,
                                 std::set<std::uint64_t> copy_counts, Duration patience = kSettlesWithin);

/// A range that has all its copies on this host.
std::string find_range_within(Cluster& cluster, std::size_t host);

}  // namespace mendfs::sim
