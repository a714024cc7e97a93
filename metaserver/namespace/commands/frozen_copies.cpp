#include "metaserver/namespace/commands/frozen_copies.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/trash.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

Result<void> copy_xattrs(State& state, const InodeRecord& from, InodeRecord& to) {
  to.xattr_count = from.xattr_count;
  to.xattr_bytes = from.xattr_bytes;
  if (from.xattr_count == 0) return {};
  std::vector<std::pair<std::string, std::string>> xattrs;
  const std::string prefix = keys::xattrs(from.inode());
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    xattrs.emplace_back(key.substr(keys::kXattrNameOffset), value);
    return true;
  }));
  for (auto& [name, value] : xattrs) state.put(keys::xattr(to.inode(), name), std::move(value));
  return {};
}

Result<bool> is_appended(State& state, InodeNumber inode) {
  MENDFS_TRY(const LockedFile file, load_locked_file(state, inode));
  return std::any_of(file.locks.begin(), file.locks.end(),
                     [](const protocol::FileLock& lock) { return lock.owner.kind == protocol::LockKind::Append; });
}

/// The size is final, and what lies beyond it in the layers does not belong to the copy.
void end_at(InodeRecord& copy, std::uint64_t size) {
  copy.attributes.size = size;
  copy.attributes.mode &= ~(protocol::kSizeIsOwed | protocol::kHasStrays);
  if (size > 0) copy.layering.limit = std::min(copy.layering.limit, size);
}

Result<bool> has_recent_version(Context& context, const InodeRecord& file) {
  MENDFS_TRY(const TrashedName named, trashed_files_named(context.state, file.parent, file.name));
  for (const std::uint64_t id : named.ids) {
    MENDFS_TRY(const std::optional<TrashRecord> entry, find_trash(context.state, id));
    if (!entry || entry->reason != protocol::TrashReason::Truncated) continue;
    // The clock may have been set back.
    if (entry->time <= context.time && context.time - entry->time < kVersionEvery.count()) return true;
  }
  return false;
}

}  // namespace

Result<InodeRecord> take_frozen_copy(Context& context, InodeRecord& file, const SessionId& asking) {
  State& state = context.state;
  InodeRecord copy;
  copy.attributes = file.attributes;
  MENDFS_TRY(copy.attributes.inode, draw_number(state));
  copy.attributes.link_count = 0;
  copy.attributes.moved_data = 0;
  copy.attributes.cuts = {};
  copy.attributes.merge_cuts = 0;
  MENDFS_TRY_VOID(copy_xattrs(state, file, copy));
  MENDFS_TRY_VOID(enter_ring(state, copy));
  MENDFS_TRY(Counters counters, load_counters(state));
  ++counters.inode_count;
  store_counters(state, counters);

  const bool is_settled = !is_written_elsewhere(file, asking);
  if (file.attributes.size > 0 || !is_settled) {
    MENDFS_TRY_VOID(freeze(context, file));
    MENDFS_TRY_VOID(lie_on(context, copy, file.layering.below, file.layering.limit));
    copy.layering.is_frozen = true;
    if (size_is_unsure(file)) MENDFS_TRY_VOID(thaw(context, file));
  }
  if (is_settled) {
    end_at(copy, file.attributes.size);
  } else {
    MENDFS_TRY(copy.layering.was_appended, is_appended(state, file.inode()));
    context.queues.add(state, keys::kUnsettledTag, copy.inode());
    // Writers tell the time of a write before or after its bytes arrive, so the file's mtime may be that of other
    // bytes.
    if (!old_logs::freezes_with_files_mtime(context.level)) {
      touch_content(context, copy);
      // Not the ctime: after the clock was set back, the file's next write gets the same one.
      copy.attributes.mtime = context.time;
    }
  }
  MENDFS_TRY_VOID(resolve_layers(state, copy));
  store_inode(state, copy);
  return copy;
}

void give_back_frozen_copy(Context& context, InodeNumber copy) {
  context.queues.add(context.state, keys::kOrphanTag, copy);
}

Result<void> keep_version(Context& context, InodeRecord& file, const protocol::SetAttributesRequest& request) {
  if (file.is_orphan() || file.parent == 0 || file.attributes.size == 0) return {};
  MENDFS_TRY(const Duration keep, retention_in(context.state, file.parent));
  if (keep.count() == 0) return {};
  MENDFS_TRY(const bool is_too_soon, has_recent_version(context, file));
  if (is_too_soon) return {};
  MENDFS_TRY(const InodeRecord copy, take_frozen_copy(context, file, request.call.session));
  TrashRecord entry;
  entry.inode = copy.inode();
  entry.parent = file.parent;
  entry.name = file.name;
  entry.reason = protocol::TrashReason::Truncated;
  entry.by = request.by;
  MENDFS_TRY(entry.client, client_of(context.state, request.call.session));
  // The entry that has to make room may be one of the file itself, by a hard link.
  store_inode(context.state, file);
  MENDFS_TRY_VOID(put_in_trash(context, std::move(entry), keep));
  MENDFS_TRY(file, load_inode(context.state, file.inode()));
  return {};
}

Body apply_body(Context& context, const SettleCopy& command) {
  MENDFS_TRY(const std::optional<std::string> queued,
             context.state.get(keys::queued(keys::kUnsettledTag, command.inode)));
  if (!queued) return done();
  if (command.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  MENDFS_TRY(InodeRecord copy, load_inode(context.state, command.inode));
  context.queues.remove(context.state, keys::kUnsettledTag, command.inode);
  end_at(copy, std::max(copy.attributes.size, command.size));
  // A writer that has not reported may have left holes.
  copy.attributes.mode |= protocol::kMayHaveHoles;
  raise_change(context, copy);
  store_inode(context.state, copy);
  return done();
}

}  // namespace mendfs::metaserver
