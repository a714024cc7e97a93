#include "metaserver/undo/trash_status.h"

#include <algorithm>
#include <map>
#include <utility>

#include "metaserver/undo/space_wanted.h"

namespace mendfs::metaserver {
namespace {

constexpr Duration kUsualRetention = std::chrono::hours(24);

}  // namespace

Result<TrashReach> trash_reach(Namespace& names, ClusterMap& map, WallTime now) {
  TrashReach reach;
  MENDFS_TRY(const SharedRing ring, map.state());
  if (!ring || map.watch() == nullptr) return reach;
  const SpaceWanted wanted(*ring, *map.watch(), Time::min());
  if (!wanted.lacking().empty()) reach.crowded = wanted.lacking().begin()->first;
  MENDFS_TRY(const TrashTotals totals, names.trash_totals());
  MENDFS_TRY(const Duration retention, names.retention(kRootInode));
  reach.is_in_use = retention.count() > 0 || totals.count > 0;
  MENDFS_TRY(const EarlyExpiries early, names.early_expiries());
  // Level 17 does not note for how long they were to stay.
  const Duration guessed = retention.count() > 0 ? retention : kUsualRetention;
  reach.has_gaps = early.missed_until != 0 ? early.missed_until > now
                                           : !early.events.empty() && early.incomplete_until > now - guessed.count();
  return reach;
}

Result<answers::TrashStatus> describe_trash(Namespace& names, const TrashReach& reach) {
  MENDFS_TRY(const TrashTotals totals, names.trash_totals());
  std::uint64_t bytes = 0;
  for (const InodeNumber place : {kTrashedFiles, kTrashedSparseFiles, kTrashedSnapshotFiles}) {
    MENDFS_TRY(const FolderRecord trashed, names.folder(place));
    bytes += std::min(trashed.sums.bytes(), UINT64_MAX - bytes);
  }
  MENDFS_TRY(const Duration retention, names.retention(kRootInode));
  MENDFS_TRY(const EarlyExpiries early, names.early_expiries());
  MENDFS_TRY(const std::optional<TrashRecord> oldest, names.trash_entry(totals.first_id));
  MENDFS_TRY(const CensusRecord census, names.census());
  std::multimap<WallTime, answers::TrashEvent> by_time;
  for (const CensusRecord::Event& event : census.events) {
    answers::TrashEvent told;
    told.found_ns = event.time;
    told.what = "orphans";
    told.files = event.orphans.files;
    told.bytes = event.orphans.bytes;
    told.held = event.orphans.is_held;
    by_time.emplace(event.time, std::move(told));
  }
  for (const EarlyExpiries::Event& event : early.events) {
    answers::TrashEvent told;
    told.found_ns = event.time;
    told.what = "expired early";
    told.files = event.amount.files + event.amount.directories;
    told.bytes = event.amount.bytes;
    told.server = event.shortage.slot;
    by_time.emplace(event.time, std::move(told));
  }
  answers::TrashStatus out;
  out.entries = totals.count;
  out.bytes = bytes;
  out.root_seconds = std::int64_t{std::chrono::duration_cast<std::chrono::seconds>(retention).count()};
  out.oldest_ns = oldest ? oldest->time : WallTime{0};
  out.incomplete_until_ns = early.incomplete_until;
  out.is_short = reach.is_short();
  out.gives_way_to = reach.crowded;
  for (auto& [time, told] : by_time) out.events.push_back(std::move(told));
  return out;
}

Result<Space> without_trash(Namespace& names, Space space) {
  MENDFS_TRY(const FolderRecord dense, names.folder(kTrashedFiles));
  MENDFS_TRY(const FolderRecord sparse, names.folder(kTrashedSparseFiles));
  MENDFS_TRY(const FolderRecord shared, names.folder(kTrashedSnapshotFiles));
  if (dense.sums.files + sparse.sums.files + shared.sums.files == 0) return space;
  MENDFS_TRY(const SnapshotTotals snapshots, names.snapshot_totals());
  MENDFS_TRY(const FolderRecord root, names.folder(kRootInode));
  MENDFS_TRY(const protocol::Attributes top, names.attributes(kRootInode));
  // What is used has the digests in it, and what is free has not.
  const double stored_per_byte = 1 + static_cast<double>(sizeof(Digest)) / top.layout.block_size;
  const auto stored = [&](const FolderRecord& of) { return static_cast<double>(of.sums.bytes()) * stored_per_byte; };
  const auto used = static_cast<double>(space.used);
  // Sparse files count with as much of the used space as all other files cannot explain. What a snapshot may still have
  // is not free.
  const bool has_snapshots = snapshots.count > 0;
  const double kept = stored(root) + (has_snapshots ? stored(shared) : 0);
  const double unsure = stored(sparse) + (has_snapshots ? 0 : stored(shared));
  const double unexplained = std::max(0.0, used - stored(dense) - kept);
  const double trash = std::min(used, stored(dense) + std::min(unsure, unexplained));
  space.used -= std::min(space.used, static_cast<std::uint64_t>(trash));
  space.free += static_cast<std::uint64_t>(trash / stored_per_byte);
  return space;
}

}  // namespace mendfs::metaserver
