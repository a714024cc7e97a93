#include "metaserver/namespace/tables/change_marks.h"

#include <optional>

#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/parents.h"

namespace mendfs::metaserver {

Result<void> mark_changed(State& state, InodeNumber directory, SnapshotId newest) {
  for (InodeNumber at = directory; at != 0;) {
    // No snapshot has a newer directory, and whatever put it in its place has marked those above it.
    if (at >= newest) break;
    MENDFS_TRY(const std::optional<SnapshotId> mark, state.get_record<SnapshotId>(keys::change_mark(at)));
    if (mark == newest) break;
    state.put_record(keys::change_mark(at), newest);
    MENDFS_TRY(const FolderRecord folder, load_folder(state, at));
    at = folder.parent;
  }
  return {};
}

Result<bool> is_unchanged_since(State& state, InodeNumber directory, const SnapshotRecord& snapshot) {
  if (!snapshot.are_changes_marked) return false;
  MENDFS_TRY(const std::optional<SnapshotId> mark, state.get_record<SnapshotId>(keys::change_mark(directory)));
  if (mark >= snapshot.id) return false;
  // The mark of a removed directory goes with it.
  MENDFS_TRY(const std::optional<InodeRecord> record, state.get_record<InodeRecord>(keys::inode(directory)));
  return record && !record->is_orphan();
}

}  // namespace mendfs::metaserver
