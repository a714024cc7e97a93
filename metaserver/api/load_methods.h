// The "load.*" methods: clients report what their users do, and people ask who causes the load. Dataservers are asked
// only while somebody wants to know. Nothing of it is logged. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/health/load_table.h"
#include "metaserver/sessions/session_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class LoadMethods {
 public:
  LoadMethods(Leading& leading, const SessionKeeper& sessions)
      : leading_(leading), sessions_(sessions), turn_(leading.loop) {}

  void add_to(rpc::MethodTable& methods);

 private:
  struct Heard {
    protocol::LoadReport report;
    Time time{};
  };
  /// What the dataservers have answered, by slot.
  struct Look {
    std::map<Slot, ServerCounts> counts;
    Time time{};
  };

  Task<std::string> hear(std::string packed);
  Result<void> keep(protocol::LoadReport report);
  Task<Result<rpc::Value>> status();
  Task<Result<void>> renew_looks();
  Task<Result<Look>> look();
  Task<std::optional<ServerCounts>> ask(std::string address);
  Result<std::vector<ServerLoad>> servers();

  Leading& leading_;
  const SessionKeeper& sessions_;
  std::map<SessionId, Heard> heard_;
  std::optional<Look> older_;
  std::optional<Look> newer_;
  Mutex turn_;  // of the looks: all who ask share them
};

}  // namespace mendfs::metaserver
