// upgrade.status and upgrade.finish: who runs which version, and the step to the next level. The decisions are those of
// health/upgrade_state.h. Loop thread only.
#pragma once

#include <vector>

#include "metaserver/api/health_methods.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/health/upgrade_state.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class UpgradeMethods {
 public:
  UpgradeMethods(Leading& leading, Heartbeats& heartbeats, HealthMethods& health)
      : leading_(leading), heartbeats_(heartbeats), health_(health) {}

  void add_to(rpc::MethodTable& methods);

 private:
  Task<Result<rpc::Value>> status();
  Task<Result<rpc::Value>> finish(std::vector<rpc::Value> parameters);

  Task<Result<UpgradeState>> survey();
  Task<void> until_dataservers_answer(Time asked);
  Result<std::vector<Participant>> dataservers(Time asked);
  Result<std::vector<Participant>> clients();
  Result<bool> do_calls_wait_for_a_restart();

  Leading& leading_;
  Heartbeats& heartbeats_;
  HealthMethods& health_;
};

}  // namespace mendfs::metaserver
