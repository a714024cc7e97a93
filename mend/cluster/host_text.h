// The dataservers in `mend status`, by rack and host. Pure.
#pragma once

#include <string>
#include <vector>

#include "answers/cluster_status.h"

namespace mendfs::mend {

/// The dataservers that are on one host.
struct HostGroup {
  std::string rack;
  std::string host;  // empty: they have not said yet where they are
  std::vector<answers::Dataserver> slots;
};
/// Sorts them by rack, then by host, with h2 before h10.
std::vector<HostGroup> group_by_host(const std::vector<answers::Dataserver>& slots);

/// Returns a line such as "host h1, rack r1: 2 dataservers, 15.0 GiB free of 20.0 GiB, 4.1 GiB stored"
std::string describe_host(const HostGroup& group);
/// Returns a text such as "15.0 GiB free of 20.0 GiB, 4.1 GiB stored". A disk that several of them share counts once.
std::string describe_disks(const std::vector<answers::Dataserver>& slots);

}  // namespace mendfs::mend
