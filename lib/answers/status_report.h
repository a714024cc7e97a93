// The status that mend and the gateway show: what the leader, its group and each dataserver say. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/group.h"
#include "answers/upgrade.h"
#include "base/error.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "rpc/json.h"
#include "rpc/value.h"

namespace mendfs::answers {

struct StatusReport : ClusterStatus {
  std::optional<GroupStatus> group;
  std::optional<UpgradeStatus> upgrade;  // takes long, so gather_status() does not ask for it

  template <class V>
  void fields(V& v) {
    ClusterStatus::fields(v);
    v("group", group);
    v("upgrade", upgrade);
  }
};

/// How a program calls the servers. Each program has its own time limits and its own words for a failure.
struct StatusCalls {
  std::function<Task<Result<rpc::Value>>(std::string method, std::vector<rpc::Value> parameters)> ask_leader;
  std::function<Task<Result<rpc::Value>>(Address dataserver, std::string method)> ask_dataserver;
};

/// Fails only if the leader gives no verdict. The leader waits `count_seconds` at most for a new count of the files
/// that cannot be read.
Task<Result<StatusReport>> gather_status(Loop& loop, StatusCalls calls, int count_seconds);

/// The metaserver hears a dataserver's figures once a second. This replaces them by those of `now`. Pure.
void refresh(Dataserver& server, const DataserverStatus& now);

/// The first key is "state": ok or degraded. Pure.
nlohmann::ordered_json json_of_report(const StatusReport& report, rpc::LargeIntegers large);

}  // namespace mendfs::answers
