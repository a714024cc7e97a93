// Who causes the load: the answer to load.status, from the reports of clients and the counters of dataservers. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "block/types.h"
#include "env/loop.h"
#include "protocol/meta/load.h"
#include "rpc/value.h"

namespace mendfs::metaserver {

/// A client whose newest report is older does not answer.
constexpr Duration kLoadSilentAfter = protocol::kIdleReportEvery + std::chrono::seconds(2);
/// Of mounts, and of users: the busiest.
constexpr std::size_t kLoadRowsMax = 500;

struct ClientLoad {
  SessionId session;
  std::string name;
  const protocol::LoadReport* report = nullptr;  // null: this leader has had none
  Duration age{};
};

/// The counters of a dataserver, since its start.
struct ServerCounts {
  protocol::LoadAmounts total;
  Time time{};
};
/// `calls`: the answer to node.calls.
protocol::LoadAmounts amounts_of_calls(const rpc::Struct& calls);

struct ServerLoad {
  Slot slot = 0;
  std::string address = {};
  std::string host = {};
  std::optional<ServerCounts> before = {};  // nothing: it did not answer
  std::optional<ServerCounts> now = {};
  std::uint64_t waiting = 0;
};

/// Has "mounts", "users" and "dataservers". Who has not answered has a "state" that says so, and no figures.
rpc::Struct describe_load(const std::vector<ClientLoad>& clients, const std::vector<ServerLoad>& servers);

}  // namespace mendfs::metaserver
