// Which dataservers people mean, and how their hosts are named to people. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "base/error.h"

namespace mendfs::mend {

/// Returns the slots that are meant by numbers, addresses, hosts or racks. NotFound: there is no such number.
/// InvalidArgument: a name fits nothing, fits different things, or says nothing new.
Result<std::set<std::uint64_t>> find_servers(const answers::ClusterStatus& status,
                                             const std::vector<std::string>& names);

/// Returns " (host h1)" for the end of a dataserver's line, or nothing if its host is unknown or the only one.
std::string host_suffix(const std::string& host, std::uint64_t host_count);

}  // namespace mendfs::mend
