// Saves an inode or a name when it first changes after a snapshot that has it. No command does that itself: it is read
// off the records that it wrote. Bytes are another matter (commands/saved_bytes.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// Call this once, at the end of each command. It costs nothing while there is no snapshot. `level` is
/// Context::level.
Result<void> save_for_snapshots(State& state, Level level);

/// Keeps a record under its key of keys::saved(), for the newest snapshot of its cover. If no such snapshot is left, it
/// does nothing and returns false.
Result<bool> file_saved(State& state, const std::string& saved_key, const SavedRecord& record);
/// Returns the first record that was saved of `key` from this snapshot on, or nothing if the key has not changed since.
Result<std::optional<SavedRecord>> find_saved(State& state, const std::string& key, SnapshotId snapshot);
/// Returns the snapshots that have a directory which was removed.
Result<std::vector<SnapshotId>> snapshots_with_removed(State& state, InodeNumber directory);

/// Unpacks a saved record, or the value in it.
template <class Record>
Result<Record> unpack_saved(const State& state, std::string_view packed) {
  Result<Record> record = unpack<Record>(packed);
  if (!record.ok()) return state.damaged("the metadata store holds a snapshot that cannot be read");
  return record;
}

Result<std::vector<NamedValue>> all_xattrs(State& state, const InodeRecord& record);

}  // namespace mendfs::metaserver
