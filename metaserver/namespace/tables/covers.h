// Finds the snapshots that have an inode, from where it is now (records/cover.h).
#pragma once

#include <vector>

#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

Result<SnapshotTotals> load_snapshot_totals(State& state);
Result<FolderSnapshots> load_folder_snapshots(State& state, InodeNumber directory);
/// Fails with Corruption if there is no such snapshot.
Result<SnapshotRecord> load_snapshot(State& state, SnapshotId id);
/// The directory's own snapshots that are not deleted, the oldest first.
Result<std::vector<SnapshotRecord>> own_snapshots(State& state, InodeNumber directory);

/// Adds the part of `more` that is above `after`, without the spans that have no snapshot left.
Result<void> add_to_cover(State& state, Cover& cover, const Cover& more, SnapshotId after = 0);
/// Returns the IDs. Those of the nearest folder come first, and within a folder the oldest.
Result<std::vector<SnapshotId>> snapshots_in(State& state, const Cover& cover);

/// The snapshots that have the directory, wherever it was then. `newest` is that of SnapshotTotals.
Result<Cover> cover_of_directory(State& state, InodeNumber directory, SnapshotId newest);
/// The snapshots that see the record as it is now.
Result<Cover> cover_of_record(State& state, const InodeRecord& record, SnapshotId newest);
/// The snapshots that see the bytes of the file as they are now.
Result<Cover> cover_of_bytes(State& state, const InodeRecord& file);

}  // namespace mendfs::metaserver
