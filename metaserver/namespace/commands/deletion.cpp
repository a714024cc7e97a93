// The way of an inode without a name that no trash keeps: orphan (perhaps open somewhere), deleted (its blocks are
// going), forgotten.
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"

namespace mendfs::metaserver {

namespace {

Result<void> remove_xattrs(State& state, InodeRecord& record) {
  if (record.xattr_count == 0) return {};
  std::vector<std::string> found;
  const std::string prefix = keys::xattrs(record.inode());
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view) {
    found.emplace_back(key);
    return true;
  }));
  for (std::string& key : found) state.remove(std::move(key));
  record.xattr_count = 0;
  record.xattr_bytes = 0;
  return {};
}

Result<void> remove_folder_records(Context& context, InodeNumber directory) {
  State& state = context.state;
  state.remove(keys::folder(directory));
  MENDFS_TRY(const SnapshotTotals totals, load_snapshot_totals(state));
  if (totals.newest < directory) return {};
  if (!old_logs::lacks_change_marks(context.level)) state.remove(keys::change_mark(directory));
  // Else it goes when the last one is released.
  MENDFS_TRY(const FolderSnapshots folder, load_folder_snapshots(state, directory));
  if (folder.ids.empty()) state.remove(keys::folder_snapshots(directory));
  return {};
}

}  // namespace

Body apply_body(Context& context, const DeleteInode& command) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord record, load_inode(state, command.inode));
  if (!record.is_orphan()) return Error{ErrorCode::InvalidArgument, "the inode has a name"};
  if (record.trash_count > 0) return Error{ErrorCode::InvalidArgument, "the inode is in the trash"};
  if (record.is_layer()) return Error{ErrorCode::InvalidArgument, "files lie on this layer"};
  if (record.snapshots.is_held) return Error{ErrorCode::InvalidArgument, "a snapshot has its bytes"};
  MENDFS_TRY_VOID(remove_xattrs(state, record));
  unmark_all_writers(context, record);
  MENDFS_TRY_VOID(store_locked_file(state, command.inode, {}));
  context.queues.remove(state, keys::kOrphanTag, command.inode);
  MENDFS_TRY(const bool is_held, hand_bytes_over(state, record, record));
  if (is_held) {
    store_inode(state, record);
    MENDFS_TRY_VOID(ask_for_tidying(context, record));
    return done();
  }
  context.queues.remove(state, keys::kCutTag, command.inode);
  context.queues.remove(state, keys::kUnsettledTag, command.inode);
  if (record.layering.below != 0) record.layering.news = protocol::ref_of(record.attributes);
  MENDFS_TRY(Counters counters, load_counters(state));
  --counters.inode_count;
  store_counters(state, counters);
  if (record.is_file()) {
    record.deleting = true;
    store_inode(state, record);
    context.queues.add(state, keys::kDeletionTag, command.inode);
  } else {
    MENDFS_TRY_VOID(leave_ring(state, record));
    state.remove(keys::inode(command.inode));
    if (record.is_directory()) MENDFS_TRY_VOID(remove_folder_records(context, command.inode));
  }
  return done();
}

Body apply_body(Context& context, const ForgetInode& command) {
  State& state = context.state;
  MENDFS_TRY(const std::optional<std::string> queued, state.get(keys::queued(keys::kDeletionTag, command.inode)));
  if (!queued) return Error{ErrorCode::StaleHandle, "the inode is not being deleted"};
  MENDFS_TRY(InodeRecord record, load_named_inode(state, command.inode));
  MENDFS_TRY_VOID(leave_layer(context, record));
  MENDFS_TRY_VOID(leave_ring(state, record));
  context.queues.remove(state, keys::kDeletionTag, command.inode);
  state.remove(keys::inode(command.inode));
  return done();
}

}  // namespace mendfs::metaserver
