#include "metaserver/namespace/commands/links.h"

#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/sums.h"
#include "metaserver/namespace/tables/trash.h"

namespace mendfs::metaserver {

Result<void> drop_name(Context& context, InodeRecord& record, InodeNumber parent, const std::string& name) {
  if (record.is_directory()) {
    MENDFS_TRY(const std::vector<SnapshotRecord> snapshots, own_snapshots(context.state, record.inode()));
    if (!snapshots.empty()) return Error{ErrorCode::NotEmpty, "the directory has snapshots: delete those first"};
  }
  MENDFS_TRY_VOID(remove_name(context.state, record, parent, name));
  if (record.is_directory())
    record.attributes.link_count = 0;
  else
    --record.attributes.link_count;
  touch(context, record);
  return {};
}

Result<void> put_away(Context& context, const InodeRecord& record, LostName lost) {
  Duration keep{0};
  if (!lost.is_final) {
    MENDFS_TRY(keep, retention_in(context.state, lost.parent));
  }
  bool is_kept = keep.count() > 0;
  if (!is_kept && record.is_directory()) {
    // What was in it could not be found without it.
    MENDFS_TRY(const FolderRecord own, load_folder(context.state, record.inode()));
    is_kept = own.trash_count > 0;
  }
  if (!is_kept) {
    store_or_orphan(context, record);
    return {};
  }
  TrashRecord entry;
  entry.inode = record.inode();
  entry.parent = lost.parent;
  entry.name = std::move(lost.name);
  entry.reason = record.is_directory() ? protocol::TrashReason::Deleted : lost.reason;
  entry.by = lost.by;
  MENDFS_TRY(entry.client, client_of(context.state, lost.session));
  store_inode(context.state, record);
  return put_in_trash(context, std::move(entry), keep);
}

Result<void> check_expected(const std::optional<protocol::Expected>& expected, const InodeRecord* found,
                            const SessionId& session) {
  if (!expected) return {};
  if (found == nullptr) return Error{ErrorCode::Stale, "there is no such file any more"};
  if (expected->inode == 0) return {};
  const bool is_the_same = found->inode() == expected->inode && found->attributes.change == expected->change;
  if (!is_the_same || is_written_elsewhere(*found, session))
    return Error{ErrorCode::Stale, "the file has changed since"};
  return {};
}

Result<void> check_empty(const InodeRecord& directory) {
  if (directory.entry_count > 0) return Error{ErrorCode::NotEmpty, "the directory is not empty"};
  return {};
}

Body apply_body(Context& context, const protocol::LinkRequest& request) {
  MENDFS_TRY_VOID(check_name(request.name));
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  MENDFS_TRY(InodeRecord parent, load_directory(context.state, request.parent));
  if (is_dot_or_dot_dot(request.name)) return Error{ErrorCode::Exists, "the name is taken"};
  if (parent.is_orphan()) return Error{ErrorCode::NotFound, "the directory was removed"};
  MENDFS_TRY(Dentries dentries, Dentries::open(context.state, request.parent));
  MENDFS_TRY(const std::optional<InodeNumber> taken, dentries.find(request.name));
  if (taken) return Error{ErrorCode::Exists, "the name is taken"};
  if (record.is_directory()) return Error{ErrorCode::NotPermitted, "directories have one name"};
  if (record.is_orphan()) return Error{ErrorCode::NotFound, "the file has lost its last name"};
  if (record.attributes.link_count >= protocol::kLinkCountMax)
    return Error{ErrorCode::TooManyLinks, "a file has at most 65000 names"};
  MENDFS_TRY_VOID(check_other_name(context.state, record, 0, request.parent));

  ++record.attributes.link_count;
  MENDFS_TRY_VOID(add_name(context.state, record, request.parent, request.name));
  touch(context, record);
  store_inode(context.state, record);
  ++parent.entry_count;
  touch_content(context, parent);
  store_inode(context.state, parent);
  dentries.set(request.name, request.inode);
  return pack(record.attributes);
}

namespace {

Result<void> check_removable_name(const protocol::RemoveRequest& request) {
  MENDFS_TRY_VOID(check_name(request.name));
  if (!is_dot_or_dot_dot(request.name)) return {};
  if (!request.directory) return Error{ErrorCode::IsDirectory, "a directory is removed by rmdir"};
  if (request.name == ".") return Error{ErrorCode::InvalidArgument, "\".\" is not removed"};
  return Error{ErrorCode::NotEmpty, "the directory is not empty"};
}

}  // namespace

Body apply_body(Context& context, const protocol::RemoveRequest& request) {
  MENDFS_TRY_VOID(check_removable_name(request));
  MENDFS_TRY(InodeRecord parent, load_directory(context.state, request.parent));
  MENDFS_TRY(Dentries dentries, Dentries::open(context.state, request.parent));
  MENDFS_TRY(const std::optional<InodeNumber> named, dentries.find(request.name));
  if (!named) return Error{ErrorCode::NotFound, "no such name"};
  MENDFS_TRY(InodeRecord record, load_named_inode(context.state, *named));
  MENDFS_TRY_VOID(check_expected(request.expected, &record, request.call.session));
  if (request.directory) {
    if (!record.is_directory()) return Error{ErrorCode::NotDirectory, "not a directory"};
    MENDFS_TRY_VOID(check_empty(record));
    --parent.attributes.link_count;
  } else if (record.is_directory()) {
    return Error{ErrorCode::IsDirectory, "a directory is removed by rmdir"};
  }

  MENDFS_TRY_VOID(drop_name(context, record, request.parent, request.name));
  --parent.entry_count;
  touch_content(context, parent);
  store_inode(context.state, parent);
  dentries.remove(request.name);
  MENDFS_TRY_VOID(put_away(context, record,
                           {request.parent, request.name, protocol::TrashReason::Deleted, request.by,
                            request.call.session, request.is_final}));
  return pack(protocol::Nothing{});
}

}  // namespace mendfs::metaserver
