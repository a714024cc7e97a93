// The state of the filesystem and of the gateway in the text format of Prometheus. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/filesystem.h"
#include "env/clock_sync.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {

struct GatewayState {
  std::size_t connections = 0;
  std::map<unsigned, std::uint64_t> answers;  // by status
  client::Counters client;
  ClockSync clock;
};

/// `status`: as Cluster::status_or_down() tells it.
std::string write_metrics(const Json& status, const GatewayState& gateway);

}  // namespace mendfs::gateway
