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
  const SpaceWanted wanted(DiskUse(*ring, *map.watch()), *map.watch(), {});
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

}  // namespace mendfs::metaserver
