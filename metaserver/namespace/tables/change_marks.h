// Says in which directories nothing has changed since a snapshot, so that a diff can pass them by. A change marks all
// directories above it with the id of the newest snapshot. From level 18 on.
#pragma once

#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// Marks the directory and all above it. Each costs one write for each snapshot.
Result<void> mark_changed(State& state, InodeNumber directory, SnapshotId newest);
/// True only if all below the directory is as the snapshot has it, and has been ever since.
Result<bool> is_unchanged_since(State& state, InodeNumber directory, const SnapshotRecord& snapshot);

}  // namespace mendfs::metaserver
