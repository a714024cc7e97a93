// How the cluster is, for people and tools: ring.status, ring.health and /health.
#pragma once

#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "metaserver/api/health_methods.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/sessions/session_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class AdminMethods {
 public:
  AdminMethods(Leading& leading, SlotCalls& calls, CutTeller& cuts, SessionKeeper& sessions, HealthMethods& health)
      : leading_(leading), calls_(calls), cuts_(cuts), sessions_(sessions), health_(health) {}

  void add_to(rpc::MethodTable& methods);
  /// The text of /health.
  std::string health() const;
  /// The answer to ring.status.
  Result<answers::ClusterStatus> describe_ring();

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> status(Parameters parameters);
  Task<Result<rpc::Value>> status_with_verdict(Parameters parameters);

  answers::Dataserver describe_slot(Slot slot, const RingState& ring) const;
  std::vector<answers::PlacementGroup> describe_lists(const RingState& ring) const;

  Leading& leading_;
  SlotCalls& calls_;
  CutTeller& cuts_;
  SessionKeeper& sessions_;
  HealthMethods& health_;
};

}  // namespace mendfs::metaserver
