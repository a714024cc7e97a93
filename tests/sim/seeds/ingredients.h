// All that a seed may put into its world: what users do, what the cluster is like, what goes wrong, and what the
// operator does. A run reports which of them really happened, and scripts/sim counts how often each pair has met. Pure.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <string_view>

namespace mendfs::sim {

enum class Ingredient {
  // What users do.
  SharedWrites,
  Locks,
  Names,
  OpenUnlinked,
  Clones,
  Holes,
  LargeFiles,
  Trash,
  ShortTrash,
  Versions,
  Quotas,
  Snapshots,
  FolderSnapshots,
  Schedules,
  SnapshotClones,
  SnapshotDiffs,
  // The cluster.
  Group,
  FullDisks,
  CopyOnWrite,
  OneWriteCopy,
  Upgrade,
  UpgradeGoesBack,
  LongAbsences,
  LostMessages,
  SmallPages,
  Stripes,
  NoAudit,
  // The product does these by itself. Their marked branches tell whether it has.
  Defragment,
  SlowDiskLeaves,
  // The FaultPlan makes them happen.
  KillData,
  KillMeta,
  KillClient,
  PowerCutData,
  PowerCutMeta,
  PowerCutAll,
  Partition,
  BreakConnections,
  Clog,
  Pause,
  PauseClient,
  WrongClock,
  SlowDisk,
  HangDisk,
  DamageIndex,
  FillDisk,
  FailDisk,
  FailMetaDisk,
  FillMetaDisk,
  FlipBits,
  WipeVictim,
  LoseSegment,
  OldCopy,
  Rollback,
  WipeMeta,
  KillHost,
  PowerCutHost,
  UnplugHost,
  WipeHost,
  AddServer,
  DrainServer,
  StopDrain,
  MoveServer,
  DeclareLost,
  BreakLocks,
  LoseServer,
  AddHost,
  DrainHost,
  LoseHost,
  SetRedundancy,
  ReturnServer,
  Scrub,
  RejoinMeta,
  WipeAllCopies,
  Restore,
  // These happen in the RestoreDrill.
  WayBack,
  OldCheckpoint,
  Export,
  RecoverMeta,
  AcceptOldMetadata,
  Rescue,
  // A FileWorker does these to its mount.
  KillWorker,
  UpgradeWorker,
  // The RestoreDrill and the FaultPlan together.
  RescueAmidFaults,
  // More of what users do.
  Mirrors,
  FolderRollbacks,
  Holds,
  kCount,
};
constexpr std::size_t kIngredientCount = static_cast<std::size_t>(Ingredient::kCount);

/// An ingredient's generators are derived from its name, so a new name gives it another course in every seed.
constexpr auto kIngredientNames = std::to_array<std::string_view>({"shared writes",
                                                                   "locks",
                                                                   "names",
                                                                   "open unlinked files",
                                                                   "clones",
                                                                   "holes",
                                                                   "large files",
                                                                   "trash",
                                                                   "short trash",
                                                                   "versions",
                                                                   "quotas",
                                                                   "snapshots",
                                                                   "folder snapshots",
                                                                   "schedules",
                                                                   "clones from snapshots",
                                                                   "snapshot diffs",
                                                                   "three metaservers",
                                                                   "full disks",
                                                                   "copy on write",
                                                                   "write minimum below copies",
                                                                   "upgrade",
                                                                   "upgrade goes back",
                                                                   "long absences",
                                                                   "lost messages",
                                                                   "small pages",
                                                                   "stripes",
                                                                   "audit off",
                                                                   "defragment",
                                                                   "slow disk leaves",
                                                                   "kill data",
                                                                   "kill meta",
                                                                   "kill client",
                                                                   "power cut data",
                                                                   "power cut meta",
                                                                   "power cut all",
                                                                   "partition",
                                                                   "break connections",
                                                                   "clog",
                                                                   "pause server",
                                                                   "pause client",
                                                                   "wrong clock",
                                                                   "slow disk",
                                                                   "hang disk",
                                                                   "damage index",
                                                                   "fill disk",
                                                                   "fail disk",
                                                                   "fail meta disk",
                                                                   "fill meta disk",
                                                                   "flip bits",
                                                                   "wipe data",
                                                                   "lose segment",
                                                                   "old copy of a store",
                                                                   "roll back a running store",
                                                                   "wipe meta",
                                                                   "kill host",
                                                                   "power cut host",
                                                                   "unplug host",
                                                                   "wipe host",
                                                                   "add server",
                                                                   "drain server",
                                                                   "stop drain",
                                                                   "move server",
                                                                   "declare lost",
                                                                   "break locks",
                                                                   "lose server",
                                                                   "add host",
                                                                   "drain host",
                                                                   "lose host",
                                                                   "set redundancy",
                                                                   "replaced server returns",
                                                                   "scrub",
                                                                   "rejoin meta",
                                                                   "wipe all copies",
                                                                   "restore",
                                                                   "way back",
                                                                   "old checkpoint",
                                                                   "export",
                                                                   "recover meta",
                                                                   "accept old metadata",
                                                                   "lose all metadata",
                                                                   "kill worker",
                                                                   "upgrade worker",
                                                                   "lose all metadata amid faults",
                                                                   "mirrors",
                                                                   "rollbacks of a folder",
                                                                   "holds"});
static_assert(kIngredientNames.size() == kIngredientCount);

constexpr std::string_view name_of_ingredient(Ingredient ingredient) {
  return kIngredientNames[static_cast<std::size_t>(ingredient)];
}

class Ingredients {
 public:
  bool has(Ingredient ingredient) const { return bits_[static_cast<std::size_t>(ingredient)]; }
  void set(Ingredient ingredient, bool is_in = true) { bits_[static_cast<std::size_t>(ingredient)] = is_in; }
  void add(const Ingredients& others) { bits_ |= others.bits_; }

 private:
  std::bitset<kIngredientCount> bits_;
};

}  // namespace mendfs::sim
