// upgrade.status and upgrade.finish: who runs which version, and the step to the next level. The decisions are those of
// health/upgrade_state.h. Loop thread only.
#pragma once

#include <vector>

#include "answers/upgrade.h"
#include "metaserver/api/health_methods.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/health/upgrade_state.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

// The conversion (service/conversion.h) answers these two methods too.
constexpr const char* kUpgradeStatusHelp =
    "upgrade.status(): the filesystem's format version (level), the programs with their versions, may_restart (the "
    "next host) or why_wait, may_finish or why_not_finish. Example: upgrade.status()['level'] -> 19";
constexpr const char* kUpgradeFinishSignature = "S:,S:b,S:bA";
constexpr const char* kUpgradeFinishHelp =
    "upgrade.finish([force [, without]]): raises the format version once all programs know the next one. A downgrade "
    "is then impossible. With force, older mounts and gateways are shut out. After 20 s it answers anyway, and names "
    "them as not_fenced: call again until is_fenced. `without` lists the addresses of missing servers for which the "
    "conversion from a version before 2.0.0 is not to wait. Example: upgrade.finish() -> {'level_before': 18, "
    "'level': 19, 'shut_out': [], 'not_fenced': [], 'is_fenced': True}";

Participant participant_of(const OpenSessionInfo& session);
answers::Program describe_participant(const Participant& one);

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
