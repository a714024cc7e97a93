// The state of a mount in the text format of Prometheus. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/filesystem.h"
#include "fuseclient/requests/kernel_calls.h"

namespace mendfs::fuse {

struct MountState {
  std::string mountpoint;
  client::Counters client;
  std::vector<client::ServerState> servers;
  std::vector<client::Blocked> blocked;
  std::uint64_t crashes = 0;
  std::uint64_t upgrades = 0;
};

std::string write_metrics(const MountState& mount, const KernelCalls& calls);

}  // namespace mendfs::fuse
