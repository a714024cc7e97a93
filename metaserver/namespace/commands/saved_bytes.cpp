#include "metaserver/namespace/commands/saved_bytes.h"

#include <algorithm>
#include <utility>

#include "metaserver/namespace/commands/frozen_copies.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/saved.h"
#include "metaserver/namespace/tables/snapshot_view.h"

namespace mendfs::metaserver {
namespace {

/// The copy gets no extended attributes, as snapshots save their own.
Result<InodeRecord> copy_only_bytes(Context& context, InodeRecord& file) {
  const std::uint32_t xattr_count = std::exchange(file.xattr_count, 0);
  Result<InodeRecord> copy = take_frozen_copy(context, file);
  file.xattr_count = xattr_count;
  if (copy.ok()) copy->xattr_bytes = 0;
  return copy;
}

}  // namespace

Result<InodeNumber> save_bytes(Context& context, InodeRecord& file) {
  MENDFS_TRY(const Cover cover, cover_of_bytes(context.state, file));
  if (cover.empty()) return InodeNumber{0};
  // A reader of the snapshot may know the empty top of a frozen file. That has to be sealed too, and never written.
  MENDFS_TRY_VOID(thaw(context, file));
  MENDFS_TRY(InodeRecord copy, copy_only_bytes(context, file));
  MENDFS_TRY_VOID(hand_bytes_over(context.state, file, copy));
  store_inode(context.state, copy);
  return copy.inode();
}

Result<bool> hand_bytes_over(State& state, InodeRecord& file, InodeRecord& holder) {
  MENDFS_TRY(Cover cover, cover_of_bytes(state, file));
  if (cover.empty()) return false;
  MENDFS_TRY(const SnapshotTotals totals, load_snapshot_totals(state));
  const SavedBytes bytes{holder.inode(), size_is_unsure(file) ? totals.newest : 0};
  const SavedRecord saved{file.snapshots.bytes_at, std::move(cover), pack(bytes)};
  file.snapshots.bytes_at = totals.newest;
  file.snapshots.sharing.clear();
  holder.snapshots.is_held = true;
  return file_saved(state, keys::saved(keys::bytes_of_file(file.inode()), totals.newest), saved);
}

Result<InodeRecord> copy_from_snapshot(Context& context, InodeNumber number) {
  State& state = context.state;
  MENDFS_TRY(const SnapshotView view, SnapshotView::at(state, number));
  MENDFS_TRY(const SeenInode seen, view.inode());
  if (!seen.record.is_file()) return Error{ErrorCode::InvalidArgument, "only files are restored from a snapshot"};
  MENDFS_TRY(InodeRecord holder, load_inode(state, seen.holder));
  MENDFS_TRY(InodeRecord copy, copy_only_bytes(context, holder));
  store_inode(state, holder);

  const protocol::Attributes& old = seen.record.attributes;
  protocol::Attributes& attributes = copy.attributes;
  attributes.mode = old.mode;
  attributes.uid = old.uid;
  attributes.gid = old.gid;
  attributes.size = old.size;
  attributes.mtime = old.mtime;
  if (old.size == 0) MENDFS_TRY_VOID(leave_layer(context, copy));
  if (old.size > 0) copy.layering.limit = std::min(copy.layering.limit, old.size);
  copy.xattr_count = seen.record.xattr_count;
  copy.xattr_bytes = seen.record.xattr_bytes;
  for (const NamedValue& xattr : seen.xattrs) state.put(keys::xattr(copy.inode(), xattr.name), xattr.value);
  raise_change(context, copy);
  store_inode(state, copy);
  return copy;
}

}  // namespace mendfs::metaserver
