// Who causes the load: the answer to load.status, from the reports of clients and the counters of dataservers. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "answers/load.h"
#include "base/call_times.h"
#include "block/types.h"
#include "env/loop.h"
#include "protocol/meta/load.h"

namespace mendfs::metaserver {

/// A client whose newest report is older than this counts as silent.
constexpr Duration kLoadSilentAfter = protocol::kIdleReportEvery + std::chrono::seconds(2);
/// Only so many of the busiest mounts are told, and as many users.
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
/// `calls` is the answer to node.calls.
protocol::LoadAmounts amounts_of_calls(const CallTable& calls);

struct ServerLoad {
  Slot slot = 0;
  std::string address = {};
  std::string host = {};
  std::optional<ServerCounts> before = {};  // nothing: it did not answer
  std::optional<ServerCounts> now = {};
  std::uint64_t waiting = 0;
};

/// Whoever has not answered has a state that says so, and no rates. The caller sets the time.
answers::LoadStatus describe_load(const std::vector<ClientLoad>& clients, const std::vector<ServerLoad>& servers);

}  // namespace mendfs::metaserver
