// Whether all is well, which files cannot be read, and which would be lost: for people. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "env/env.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/commit/incarnation.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/group/member.h"
#include "metaserver/health/block_paths.h"
#include "metaserver/health/damage_survey.h"
#include "metaserver/health/verdict.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/tree_walk.h"
#include "metaserver/placement/plan_options.h"
#include "metaserver/snapshots/snapshot_space.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class HealthMethods {
 public:
  HealthMethods(Env& env, Member& member, Namespace& names, Submitter& submitter, const RestoreGate& gate,
                const Incarnation& incarnation, const ReadOnlyMode& read_only, ClusterMap& map, const PlanOptions& plan,
                SnapshotSpace& snapshots)
      : env_(env),
        member_(member),
        names_(names),
        submitter_(submitter),
        gate_(gate),
        incarnation_(incarnation),
        read_only_(read_only),
        map_(map),
        plan_(plan),
        snapshots_(snapshots),
        survey_(env, names, submitter, map),
        block_paths_(env, names, submitter, map) {}

  void add_to(rpc::MethodTable& methods);
  /// For ring.health. Waits so long at most for a new count of the files that cannot be read.
  Task<Result<rpc::Struct>> verdict(std::uint64_t seconds);
  /// The bytes that the other dataservers lack for what those hold that are being emptied, rounded up to a MiB.
  std::uint64_t drain_space_missing(const RingState& ring) const;
  Result<rpc::Struct> describe_snapshots() { return snapshots_.describe(); }

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> damaged(Parameters parameters);
  Task<Result<rpc::Value>> damaged_trash(Parameters parameters);
  Task<Result<rpc::Value>> block_paths(Parameters parameters);
  Task<Result<rpc::Value>> loss(Parameters parameters);

  Result<Health> gather();
  Task<Result<void>> list_page(TreeWalk* walk, rpc::Array* listed);

  Env& env_;
  Member& member_;
  Namespace& names_;
  Submitter& submitter_;
  const RestoreGate& gate_;
  const Incarnation& incarnation_;
  const ReadOnlyMode& read_only_;
  ClusterMap& map_;
  const PlanOptions plan_;
  SnapshotSpace& snapshots_;
  DamageSurvey survey_;
  BlockPaths block_paths_;
  std::map<std::uint64_t, TreeWalk> walks_;  // of ns.damaged, between two pages
  std::uint64_t last_walk_ = 0;
};

}  // namespace mendfs::metaserver
