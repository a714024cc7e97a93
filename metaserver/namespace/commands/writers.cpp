#include "metaserver/namespace/commands/writers.h"

#include <algorithm>

#include "metaserver/namespace/commands/cuts.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/rights.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/times.h"

namespace mendfs::metaserver {

void mark_writer(State& state, InodeRecord& record, const SessionId& session) {
  if (std::find(record.writers.begin(), record.writers.end(), session) != record.writers.end()) return;
  record.writers.push_back(session);
  state.put(keys::write_mark(session, record.inode()), {});
}

void unmark_writer(State& state, InodeRecord& record, const SessionId& session) {
  if (std::erase(record.writers, session) > 0) state.remove(keys::write_mark(session, record.inode()));
}

/// Others may be told its size.
static void end_debt(InodeRecord& record) { record.attributes.mode &= ~protocol::kSizeIsOwed; }

void unmark_all_writers(Context& context, InodeRecord& record) {
  for (const SessionId& session : record.writers) context.state.remove(keys::write_mark(session, record.inode()));
  record.writers.clear();
  if (record.recovery) context.queues.remove(context.state, keys::kRecoveryTag, record.inode());
  record.recovery.reset();
}

Result<void> abandon_marks(Context& context, const SessionId& session, std::uint64_t fence) {
  std::vector<InodeNumber> marked;
  const std::string prefix = keys::write_marks(session);
  MENDFS_TRY_VOID(context.state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view) {
    if (key.size() == keys::kWriteMarkInodeOffset + 8)
      marked.push_back(keys::big_endian_at(key, keys::kWriteMarkInodeOffset));
    return true;
  }));
  for (const InodeNumber inode : marked) {
    MENDFS_TRY(InodeRecord record, load_named_inode(context.state, inode));
    unmark_writer(context.state, record, session);
    record.recovery = std::max(record.recovery.value_or(0), fence);
    context.queues.add(context.state, keys::kRecoveryTag, inode);
    store_inode(context.state, record);
  }
  return {};
}

bool is_written_elsewhere(const InodeRecord& record, const SessionId& session) {
  return record.recovery || std::any_of(record.writers.begin(), record.writers.end(),
                                        [&](const SessionId& writer) { return writer != session; });
}

void record_set_mtime(const Context& context, InodeRecord& record, WallTime at) {
  if (old_logs::forgets_when_mtime_was_set(context.level)) return;
  record.attributes.mtime_set_at = protocol::time_of_change(record.attributes.mtime_set_at, at);
}

Body apply_body(Context& context, const protocol::OpenRequest& request) {
  MENDFS_TRY(InodeRecord record, (request.write ? load_changeable_inode : load_inode)(context.state, request.inode));
  if (request.write) {
    if (record.is_directory()) return Error{ErrorCode::IsDirectory, "a directory is not written to"};
    MENDFS_TRY(const Cover sharing, cover_of_bytes(context.state, record));
    if (record.layering.is_frozen || !sharing.empty())
      return Error{ErrorCode::Unavailable, "the file was frozen meanwhile: ask again"};
    if (record.is_file()) {
      MENDFS_TRY_VOID(ask_for_tidying(context, record));
      mark_writer(context.state, record, request.call.session);
      store_inode(context.state, record);
    }
  }
  const bool is_written = is_written_elsewhere(record, request.call.session);
  return pack(protocol::OpenRequest::Answer{std::move(record.attributes), is_written});
}

namespace {

/// Size, mode and owner as a writer reports them. Whether any of it was told.
Result<bool> settle(Context& context, InodeRecord& record, const protocol::SettleRequest& request) {
  protocol::Attributes& attributes = record.attributes;
  if (request.size) {
    if (!record.is_file()) return Error{ErrorCode::InvalidArgument, "only files have a size to settle"};
    if (*request.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
    if (request.cut != attributes.cuts.number())
      return Error{ErrorCode::Stale, "the file was truncated meanwhile: fetch its attributes anew"};
  }
  const bool grows = request.size && *request.size > attributes.size;
  if (grows) attributes.size = *request.size;
  // Else a restore would take what was written behind a new hole for strays too.
  if (grows && (attributes.mode & protocol::kHasStrays) != 0) set_size_and_tell(context, record, attributes.size);
  MENDFS_TRY_VOID(set_mode_and_owner(context.state, record, request.mode, request.uid, request.gid));
  return grows || request.mode || request.uid || request.gid;
}

/// A wrong clock has left the file's times far ahead of this write. They would stay, and a backup would miss it.
void touch_if_far_behind(Context& context, InodeRecord& record, const protocol::ReportRequest& request) {
  if (old_logs::keeps_times_of_wrong_clock(context.level)) return;
  const WallTime known = record.attributes.ctime;
  if (!request.mtime || protocol::time_of_change(known, request.ctime) >= known) return;
  (request.is_mtime_set ? touch : touch_content)(context, record);
}

Body end_settling(Context& context, InodeRecord& record, const protocol::SettleRequest& request) {
  end_debt(record);
  // The time of a read is no change of the inode: it moves no ctime.
  if (request.atime) record.attributes.atime = *request.atime;
  if (request.close_write) {
    unmark_writer(context.state, record, request.call.session);
    // The last bytes may have come after the last change that was told: who finds no writer and the same number has
    // them.
    raise_change(context, record);
  }
  store_inode(context.state, record);
  return pack(record.attributes);
}

}  // namespace

Body apply_body(Context& context, const protocol::SettleRequest& request) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  MENDFS_TRY(const bool is_changed, settle(context, record, request));
  if (request.mtime) record.attributes.mtime = *request.mtime;
  if (is_changed || request.mtime) touch(context, record);
  return end_settling(context, record, request);
}

Body apply_body(Context& context, const protocol::ReportRequest& request) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  const bool has_new_holes = request.has_holes && record.is_file() && !protocol::may_have_holes(record.attributes.mode);
  if (has_new_holes) record.attributes.mode |= protocol::kMayHaveHoles;
  MENDFS_TRY(const bool is_changed, settle(context, record, request));
  if (request.ends_in_hole && record.is_file()) set_size_and_tell(context, record, record.attributes.size);
  if (request.mtime) add_late_mtime(record.attributes, *request.mtime, request.ctime, request.is_mtime_set);
  if (request.mtime && request.is_mtime_set) record_set_mtime(context, record, request.ctime);
  add_late_ctime(record.attributes, request.ctime);
  touch_if_far_behind(context, record, request);
  if (is_changed || has_new_holes || request.mtime) raise_change(context, record);
  return end_settling(context, record, request);
}

Body apply_body(Context& context, const protocol::ReportManyRequest& request) {
  if (request.reports.size() > protocol::ReportManyRequest::kCountMax)
    return Error{ErrorCode::Malformed, "files are reported in portions of at most 256"};
  for (protocol::ReportRequest report : request.reports) {
    report.call = request.call;
    const Body reported = apply_body(context, report);
    if (!reported.ok() && is_damage(reported.code())) return reported;
  }
  return done();
}

Body apply_body(Context& context, const protocol::AbandonRequest& request) {
  MENDFS_TRY(InodeRecord record, load_changeable_inode(context.state, request.inode));
  if (!record.is_file()) return Error{ErrorCode::InvalidArgument, "only files have bytes to give up"};
  if (request.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  // Others may have delivered bytes there and not told of them yet. What a merge leaves in a layer is hidden.
  if (!is_written_elsewhere(record, request.call.session) && !record.is_layer()) {
    MENDFS_TRY_VOID(cut(context, record, std::max(request.size, record.attributes.size)));
    touch(context, record);
    store_inode(context.state, record);
  }
  return pack(record.attributes);
}

Body apply_body(Context& context, const protocol::UnmarkRequest& request) {
  if (request.inodes.size() > protocol::kUnmarkCountMax)
    return Error{ErrorCode::Malformed, "marks are dropped in portions of at most 256"};
  for (const InodeNumber inode : request.inodes) {
    Result<InodeRecord> record = load_inode(context.state, inode);
    if (record.code() == ErrorCode::StaleHandle) continue;
    if (!record.ok()) return record.error();
    unmark_writer(context.state, *record, request.call.session);
    end_debt(*record);
    store_inode(context.state, *record);
  }
  return done();
}

/// An appender drops what it had queued when it loses its session, so its strays are cut off at once. Any other writer
/// may come back and fill the gaps: its bytes stay until somebody truncates the file.
static Result<void> deal_with_strays(Context& context, InodeRecord& record) {
  MENDFS_TRY(const LockedFile file, load_locked_file(context.state, record.inode()));
  bool was_appended = false;
  for (const protocol::FileLock& lock : file.locks) {
    if (lock.owner.kind != protocol::LockKind::Append) continue;
    MENDFS_TRY(const auto session, context.state.get_record<SessionRecord>(keys::session(lock.owner.session)));
    was_appended = !session || session->fence != 0;
  }
  const bool is_cut =
      was_appended && !is_written_elsewhere(record, {}) && cut(context, record, record.attributes.size).ok();
  if (!is_cut) record.attributes.mode |= protocol::kHasStrays;
  return {};
}

/// A writer that was lost may have overwritten bytes in its last second, and backups go by the mtime. One that utimes
/// has set last stays: `cp -p` has no other way to keep it.
static bool may_have_old_mtime(const Context& context, const InodeRecord& record) {
  if (old_logs::keeps_mtime_of_lost_writer(context.level)) return false;
  const WallTime set_at = record.attributes.mtime_set_at;
  const WallTime ctime = record.attributes.ctime;
  // A clock that was ahead may have left it in the future.
  const bool is_set_last = set_at >= ctime && protocol::time_of_change(set_at, ctime) >= set_at;
  return record.recovery.value_or(0) != 0 && !is_set_last;
}

Body apply_body(Context& context, const RecoverSize& command) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, command.inode));
  if (!record.recovery) return done();
  protocol::Attributes& attributes = record.attributes;
  if (command.cut != attributes.cuts.number())
    return Error{ErrorCode::Stale, "the file was truncated meanwhile: ask its replicas again"};
  if (command.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  const bool is_mtime_unsure = may_have_old_mtime(context, record);
  if (command.size > attributes.size || is_mtime_unsure) {
    attributes.size = std::max(attributes.size, command.size);
    touch_content(context, record);
  } else {
    raise_change(context, record);  // some of it may have been overwritten
  }
  if (command.fence >= *record.recovery) {
    record.recovery.reset();
    end_debt(record);
    context.queues.remove(context.state, keys::kRecoveryTag, command.inode);
  }
  if (command.has_strays) MENDFS_TRY_VOID(deal_with_strays(context, record));
  store_inode(context.state, record);
  return done();
}

}  // namespace mendfs::metaserver
