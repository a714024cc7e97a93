// chmod, chown, truncate and utimens, and the times of reads.
#include "block/hole_size.h"
#include "metaserver/namespace/commands/cuts.h"
#include "metaserver/namespace/commands/frozen_copies.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/rights.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

namespace {

Result<void> set_size(Context& context, InodeRecord& record, std::uint64_t size, bool is_cut, bool is_written) {
  if (record.is_directory()) return Error{ErrorCode::IsDirectory, "a directory is not truncated"};
  if (!record.is_file()) return Error{ErrorCode::InvalidArgument, "only files are truncated"};
  if (size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  if (is_cut) {
    MENDFS_TRY_VOID(cut(context, record, size));
    record.attributes.mode &= ~protocol::kHasStrays;
  }
  if (!is_written && has_room_for_hole(record.attributes.size, size)) record.attributes.mode |= protocol::kMayHaveHoles;
  if (size == 0) record.attributes.mode &= ~protocol::kMayHaveHoles;
  if (is_cut || size != record.attributes.size) set_size_and_tell(context, record, size);
  return {};
}

Body set(Context& context, InodeRecord record, const protocol::SetAttributesRequest& request, bool is_cut) {
  protocol::Attributes& attributes = record.attributes;
  const bool changes_bytes = request.size && (is_cut || *request.size != attributes.size);
  if (request.size) MENDFS_TRY_VOID(set_size(context, record, *request.size, is_cut, request.cuts_writes));
  if (request.clear_suid) MENDFS_TRY_VOID(take_privileges(context.state, record));
  MENDFS_TRY_VOID(set_mode_and_owner(context.state, record, request.mode, request.uid, request.gid));
  touch(context, record);
  if (changes_bytes) attributes.content_change = attributes.change;
  const WallTime now = attributes.ctime;
  if (request.size) attributes.mtime = now;
  if (request.atime) attributes.atime = request.atime->now ? now : request.atime->time;
  if (request.mtime) attributes.mtime = request.mtime->now ? now : request.mtime->time;
  if (request.mtime && !request.mtime->now) record_set_mtime(context, record, now);
  store_inode(context.state, record);
  return pack(attributes);
}

}  // namespace

bool needs_cut(const InodeRecord& record, const protocol::SetAttributesRequest& request) {
  if (!request.size || !record.is_file()) return false;
  if (request.cuts_writes || (record.attributes.mode & protocol::kHasStrays) != 0) return true;
  return *request.size < record.attributes.size || is_written_elsewhere(record, request.call.session);
}

Body apply_body(Context& context, const SetAttributes& command) {
  MENDFS_TRY(InodeRecord record, load_changeable_inode(context.state, command.inode));
  const bool is_cut = needs_cut(record, command);
  if (is_cut && !command.may_cut) return Error{ErrorCode::Unavailable, "the file has grown meanwhile: ask again"};
  if (is_cut) MENDFS_TRY_VOID(save_bytes(context, record));
  if (is_cut && command.size == 0u) MENDFS_TRY_VOID(keep_version(context, record, command));
  return set(context, std::move(record), command, is_cut);
}

Body apply_body(Context& context, const protocol::SetAttributesRequest& request) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  const bool is_cut = request.size && (*request.size < record.attributes.size || size_is_unsure(record));
  return set(context, std::move(record), request, is_cut);
}

/// A read is no change of the inode: it moves no ctime, and what is kept of the file stays good.
Body apply_body(Context& context, const protocol::RecordReadsRequest& request) {
  if (request.reads.size() > protocol::RecordReadsRequest::kCountMax)
    return Error{ErrorCode::Malformed, "a request has at most 256 access times"};
  for (const protocol::RecordReadsRequest::Read& read : request.reads) {
    Result<InodeRecord> record = load_inode(context.state, read.inode);
    if (record.code() == ErrorCode::StaleHandle) continue;
    if (!record.ok()) return record.error();
    if (read.atime <= record->attributes.atime) continue;
    record->attributes.atime = read.atime;
    store_inode(context.state, *record);
  }
  return done();
}

}  // namespace mendfs::metaserver
