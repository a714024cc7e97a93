// The hosts of a filesystem, as people are told of them. Pure.
#pragma once

#include <string>
#include <vector>

#include "block/location.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/health/verdict.h"

namespace mendfs::metaserver {

/// Returns a name for the host of each, which no other host has: machines with one host name become NAME/MACHINE, with
/// the beginning of their machine id. Empty where the host is not known.
std::vector<std::string> host_names(const std::vector<Location>& locations);
/// Returns these names by slot. Dataservers that have left have none.
std::vector<std::string> host_names(const RingState& ring);
/// Counts the different names.
std::uint64_t count_named(const std::vector<std::string>& hosts);

/// Returns how many ranges have copies on fewer hosts than they could: two share a host, and another host has none.
std::size_t count_sharing_a_host(const Health& health);

/// Returns findings about what would fail together.
std::vector<Finding> judge_hosts(const Health& health);

}  // namespace mendfs::metaserver
