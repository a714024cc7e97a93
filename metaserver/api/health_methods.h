// Whether all is well, which files cannot be read, and which would be lost: for people. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "metaserver/cluster/ring_keeper.h"
#include "metaserver/commit/core.h"
#include "metaserver/health/damage_survey.h"
#include "metaserver/health/verdict.h"
#include "metaserver/namespace/tree_walk.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class HealthMethods {
 public:
  HealthMethods(Core& core, RingKeeper& ring) : core_(core), ring_(ring), survey_(core, ring) {}

  void add_to(rpc::MethodTable& methods);
  /// For ring.health. Waits so long at most for a new count of the files that cannot be read.
  Task<Result<rpc::Struct>> verdict(std::uint64_t seconds);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> damaged(Parameters parameters);
  Task<Result<rpc::Value>> loss(Parameters parameters);

  Result<Health> gather();
  Task<Result<void>> list_page(TreeWalk* walk, rpc::Array* listed);

  Core& core_;
  RingKeeper& ring_;
  DamageSurvey survey_;
  std::map<std::uint64_t, TreeWalk> walks_;  // of ns.damaged, between two pages
  std::uint64_t last_walk_ = 0;
};

}  // namespace mendfs::metaserver
