// The dataservers in `mend status`, by rack and host. Pure.
#pragma once

#include <string>
#include <vector>

#include "rpc/value.h"

namespace mendfs::mend {

/// The slots of ring.status() that are on one host.
struct HostGroup {
  std::string rack;
  std::string host;  // empty: they have not said yet where they are
  std::vector<rpc::Struct> slots;
};
/// By rack, then by host, with h2 before h10.
std::vector<HostGroup> group_by_host(const std::vector<rpc::Struct>& slots);

/// "host h1, rack r1: 2 dataservers, 15.0 GiB free of 20.0 GiB, 4.1 GiB stored"
std::string describe_host(const HostGroup& group);
/// "15.0 GiB free of 20.0 GiB, 4.1 GiB stored". A disk that several of them share counts once.
std::string describe_disks(const std::vector<rpc::Struct>& slots);

}  // namespace mendfs::mend
