// Whether all is well, which files cannot be read, and which would be lost: for people. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/loss.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/health/block_paths.h"
#include "metaserver/health/damage_survey.h"
#include "metaserver/health/disk_names.h"
#include "metaserver/health/verdict.h"
#include "metaserver/namespace/tree_walk.h"
#include "metaserver/placement/holder_keeper.h"
#include "metaserver/placement/plan_options.h"
#include "metaserver/rescue/rescue_copier.h"
#include "metaserver/snapshots/arrivals.h"
#include "metaserver/snapshots/snapshot_space.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class HealthMethods {
 public:
  HealthMethods(Leading& leading, const RestoreGate& gate, const PlanOptions& plan, const HolderKeeper& holders,
                SnapshotSpace& snapshots, const RescueCopier& rescue, bool is_installed)
      : leading_(leading),
        gate_(gate),
        plan_(plan),
        holders_(holders),
        snapshots_(snapshots),
        arrivals_(leading),
        rescue_(rescue),
        is_installed_(is_installed),
        disk_names_(leading),
        survey_(leading),
        block_paths_(leading) {}

  void add_to(rpc::MethodTable& methods);
  /// Returns the verdict of ring.health. Waits `seconds` at most for a new count of the files that cannot be read.
  Task<Result<answers::Verdict>> verdict(std::uint64_t seconds);
  /// Returns the bytes that the other dataservers lack for what those hold that are being emptied, rounded up to a MiB.
  std::uint64_t drain_space_missing(const RingState& ring) const;
  Result<answers::SnapshotsStatus> describe_snapshots();
  std::optional<answers::RescueStatus> describe_rescue() const { return rescue_.status(); }
  const DiskNames& disk_names() const { return disk_names_; }

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> damaged(Parameters parameters);
  Task<Result<rpc::Value>> damaged_trash(Parameters parameters);
  Task<Result<rpc::Value>> block_paths(Parameters parameters);
  Task<Result<rpc::Value>> loss(Parameters parameters);

  Result<Health> gather();
  Result<void> gather_space(const RingState& ring, Health& health) const;
  Task<Result<void>> list_page(TreeWalk* walk, std::vector<answers::DamagedFile>* listed);

  Leading& leading_;
  const RestoreGate& gate_;
  const PlanOptions plan_;
  const HolderKeeper& holders_;
  SnapshotSpace& snapshots_;
  Arrivals arrivals_;
  const RescueCopier& rescue_;
  bool is_installed_;
  DiskNames disk_names_;
  DamageSurvey survey_;
  BlockPaths block_paths_;
  std::map<std::uint64_t, TreeWalk> walks_;  // of ns.damaged, between two pages
  std::uint64_t last_walk_ = 0;
};

}  // namespace mendfs::metaserver
