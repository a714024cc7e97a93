#include "metaserver/namespace/tables/covers.h"

#include <algorithm>
#include <set>
#include <utility>

#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/parents.h"

namespace mendfs::metaserver {
namespace {

Result<std::vector<SnapshotId>> snapshots_in_span(State& state, const SnapshotSpan& span) {
  MENDFS_TRY(FolderSnapshots folder, load_folder_snapshots(state, span.folder));
  std::erase_if(folder.ids, [&](SnapshotId id) { return id <= span.after || id > span.until; });
  return std::move(folder.ids);
}

}  // namespace

Result<SnapshotTotals> load_snapshot_totals(State& state) {
  MENDFS_TRY(const std::optional<SnapshotTotals> totals, state.get_record<SnapshotTotals>(keys::snapshot_totals()));
  return totals.value_or(SnapshotTotals());
}

Result<FolderSnapshots> load_folder_snapshots(State& state, InodeNumber directory) {
  MENDFS_TRY(std::optional<FolderSnapshots> found,
             state.get_record<FolderSnapshots>(keys::folder_snapshots(directory)));
  return std::move(found).value_or(FolderSnapshots());
}

Result<SnapshotRecord> load_snapshot(State& state, SnapshotId id) {
  MENDFS_TRY(std::optional<SnapshotRecord> snapshot, state.get_record<SnapshotRecord>(keys::snapshot(id)));
  if (!snapshot) return state.damaged("the metadata store lacks a snapshot that it names");
  return std::move(*snapshot);
}

Result<std::vector<SnapshotRecord>> own_snapshots(State& state, InodeNumber directory) {
  MENDFS_TRY(const FolderSnapshots folder, load_folder_snapshots(state, directory));
  std::vector<SnapshotRecord> own;
  for (const SnapshotId id : folder.ids) {
    MENDFS_TRY(SnapshotRecord snapshot, load_snapshot(state, id));
    if (!snapshot.is_deleted()) own.push_back(std::move(snapshot));
  }
  return own;
}

Result<void> add_to_cover(State& state, Cover& cover, const Cover& more, SnapshotId after) {
  for (SnapshotSpan span : more) {
    span.after = std::max(span.after, after);
    if (span.after >= span.until) continue;
    MENDFS_TRY(const std::vector<SnapshotId> ids, snapshots_in_span(state, span));
    if (ids.empty()) continue;
    const auto touching = std::ranges::find_if(cover, [&](const SnapshotSpan& known) {
      return known.folder == span.folder && known.after <= span.until && span.after <= known.until;
    });
    if (touching == cover.end())
      cover.push_back(span);
    else
      *touching = {span.folder, std::min(touching->after, span.after), std::max(touching->until, span.until)};
  }
  return {};
}

Result<std::vector<SnapshotId>> snapshots_in(State& state, const Cover& cover) {
  std::vector<SnapshotId> all;
  std::set<SnapshotId> seen;
  for (const SnapshotSpan& span : cover) {
    MENDFS_TRY(const std::vector<SnapshotId> ids, snapshots_in_span(state, span));
    for (const SnapshotId id : ids)
      if (seen.insert(id).second) all.push_back(id);
  }
  return all;
}

Result<Cover> cover_of_directory(State& state, InodeNumber directory, SnapshotId newest) {
  Cover cover;
  SnapshotId after = directory;
  MENDFS_TRY(const std::vector<Ancestor> folders, folders_from(state, directory));
  for (const Ancestor& above : folders) {
    if (after >= newest) break;
    MENDFS_TRY(const FolderSnapshots folder, load_folder_snapshots(state, above.inode));
    if (!folder.ids.empty()) MENDFS_TRY_VOID(add_to_cover(state, cover, Cover(1, {above.inode, after, newest})));
    MENDFS_TRY_VOID(add_to_cover(state, cover, folder.carried, after));
    after = std::max(after, folder.moved_at);
  }
  return cover;
}

Result<Cover> cover_of_record(State& state, const InodeRecord& record, SnapshotId newest) {
  Cover cover;
  // The inode has had the same names since it was made or last saved.
  const SnapshotId after = std::max(record.inode(), record.snapshots.saved_at);
  if (after >= newest || record.is_orphan()) return cover;
  std::set<InodeNumber> directories{record.inode()};
  if (!record.is_directory()) {
    MENDFS_TRY(directories, directories_of(state, record));
  }
  for (const InodeNumber directory : directories) {
    MENDFS_TRY(const Cover of_one, cover_of_directory(state, directory, newest));
    MENDFS_TRY_VOID(add_to_cover(state, cover, of_one, after));
  }
  return cover;
}

Result<Cover> cover_of_bytes(State& state, const InodeRecord& file) {
  Cover cover;
  MENDFS_TRY(const SnapshotTotals totals, load_snapshot_totals(state));
  if (totals.count == 0 || !file.is_file() || file.snapshots.bytes_at >= totals.newest) return cover;
  MENDFS_TRY_VOID(add_to_cover(state, cover, file.snapshots.sharing));
  MENDFS_TRY(const Cover present, cover_of_record(state, file, totals.newest));
  MENDFS_TRY_VOID(add_to_cover(state, cover, present, file.snapshots.bytes_at));
  return cover;
}

}  // namespace mendfs::metaserver
