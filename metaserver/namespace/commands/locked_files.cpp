#include "metaserver/namespace/commands/locked_files.h"

#include <algorithm>
#include <set>
#include <utility>

#include "metaserver/namespace/commands/writers.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {

using protocol::LockKind;
using protocol::LockResult;
using protocol::LockType;

namespace {

std::set<SessionId> sessions_of(const LockedFile& file) {
  std::set<SessionId> sessions;
  for (const FileLock& lock : file.locks) sessions.insert(lock.owner.session);
  return sessions;
}

Result<void> check(const LockOwner& owner, const protocol::ByteSpan& bytes) {
  if (bytes.first > bytes.last || bytes.last > protocol::kLockableMax)
    return Error{ErrorCode::InvalidArgument, "a lock is on bytes from a first to a last one, below 2^63"};
  if (owner.kind != LockKind::Posix && bytes != protocol::ByteSpan{})
    return Error{ErrorCode::InvalidArgument, "only fcntl(2) locks some of the bytes"};
  return {};
}

/// The last bytes that were written under a lock may have come after the last change that was told.
Result<void> tell_written(Context& context, InodeNumber inode) {
  Result<InodeRecord> record = load_inode(context.state, inode);
  if (record.code() == ErrorCode::StaleHandle) return {};
  if (!record.ok()) return record.error();
  // A mount keeps its rights for a while after a close, which has told all. A diff must not see a change in that.
  const bool is_closed = !old_logs::counts_unlock_as_write(context.level) && !size_is_unsure(*record);
  (is_closed ? raise_inode_change : raise_change)(context, *record);
  store_inode(context.state, *record);
  return {};
}

bool has_delegation(const LockedFile& file, const SessionId& session) {
  return std::any_of(file.locks.begin(), file.locks.end(), [&](const FileLock& lock) {
    return lock.owner.kind == LockKind::Delegation && lock.owner.session == session;
  });
}

Result<void> take_over(const Context& context, LockedFile& file, const protocol::UnlockRequest& request) {
  if (request.handed_over.size() > 2 * protocol::kLocksPerMountMax)
    return Error{ErrorCode::Malformed, "a mount has at most 8192 locks"};
  std::erase_if(file.locks, [&](const FileLock& lock) {
    return lock.owner.session == request.call.session && is_of_process(lock.owner.kind);
  });
  for (FileLock lock : request.handed_over) {
    MENDFS_TRY_VOID(check(lock.owner, lock.bytes));
    if (!is_of_process(lock.owner.kind) || lock.type == LockType::None)
      return Error{ErrorCode::InvalidArgument, "only shared and exclusive locks of processes are handed over"};
    lock.owner.session = request.call.session;
    lock.since = std::min(lock.since, context.time);
    file.locks.push_back(lock);
  }
  return {};
}

}  // namespace

Result<LockedFile> load_locked_file(State& state, InodeNumber inode) {
  MENDFS_TRY(std::optional<LockedFile> file, state.get_record<LockedFile>(keys::locked_file(inode)));
  return file ? std::move(*file) : LockedFile{};
}

Result<void> store_locked_file(State& state, InodeNumber inode, const LockedFile& file) {
  MENDFS_TRY(const LockedFile before, load_locked_file(state, inode));
  if (file.locks.empty() && before.locks.empty()) return {};
  const std::set<SessionId> had = sessions_of(before);
  const std::set<SessionId> have = sessions_of(file);
  for (const SessionId& session : had)
    if (!have.contains(session)) state.remove(keys::lock_mark(session, inode));
  for (const SessionId& session : have)
    if (!had.contains(session)) state.put(keys::lock_mark(session, inode), {});
  if (file.locks.empty())
    state.remove(keys::locked_file(inode));
  else
    state.put_record(keys::locked_file(inode), file);
  return {};
}

Result<std::vector<InodeNumber>> files_locked_by(State& state, const SessionId& session) {
  std::vector<InodeNumber> inodes;
  const std::string prefix = keys::lock_marks(session);
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view) {
    if (key.size() == keys::kLockMarkInodeOffset + 8)
      inodes.push_back(keys::big_endian_at(key, keys::kLockMarkInodeOffset));
    return true;
  }));
  return inodes;
}

Result<void> expect_claims(State& state) {
  std::vector<SessionId> sessions;
  const std::string prefix(1, keys::kSessionTag);
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    const Result<SessionRecord> record = unpack<SessionRecord>(value);
    if (record.ok() && record->fence == 0) sessions.push_back(keys::session_at(key, 1));
    return true;
  }));
  state.put_record(keys::unclaimed(), sessions);
  return {};
}

Result<std::vector<SessionId>> unclaimed_sessions(State& state) {
  MENDFS_TRY(std::optional<std::vector<SessionId>> sessions,
             state.get_record<std::vector<SessionId>>(keys::unclaimed()));
  return sessions ? std::move(*sessions) : std::vector<SessionId>();
}

Result<void> end_locks(State& state, const SessionId& session) {
  MENDFS_TRY(std::vector<SessionId> unclaimed, unclaimed_sessions(state));
  if (std::erase(unclaimed, session) > 0) state.put_record(keys::unclaimed(), unclaimed);
  MENDFS_TRY(const std::vector<InodeNumber> inodes, files_locked_by(state, session));
  for (const InodeNumber inode : inodes) {
    MENDFS_TRY(LockedFile file, load_locked_file(state, inode));
    std::erase_if(file.locks, [&](const FileLock& lock) { return lock.owner.session == session; });
    MENDFS_TRY_VOID(store_locked_file(state, inode, file));
  }
  return {};
}

Body apply_body(Context& context, const protocol::LockRequest& request) {
  FileLock wanted = request.lock;
  wanted.owner.session = request.call.session;
  wanted.since = context.time;
  MENDFS_TRY_VOID(check(wanted.owner, wanted.bytes));
  if (wanted.type == LockType::None) return Error{ErrorCode::InvalidArgument, "a lock is shared or exclusive"};
  MENDFS_TRY(const InodeRecord record, load_inode(context.state, request.inode));
  MENDFS_TRY(LockedFile file, load_locked_file(context.state, request.inode));
  MENDFS_TRY(const std::vector<SessionId> unclaimed, unclaimed_sessions(context.state));
  if (!unclaimed.empty()) return pack(LockResult::NotYet);
  const bool is_limited = is_of_process(wanted.owner.kind);  // each mount asks for its rights once
  if (const FileLock* other = find_excluding(file.locks, wanted)) {
    const bool is_unknown = is_limited && other->owner.kind == LockKind::Delegation;
    return pack(is_unknown ? LockResult::NotYet : LockResult::Taken);
  }
  // It stays as old as the locks that it may stand for.
  if (wanted.owner.kind == LockKind::Delegation && has_delegation(file, request.call.session))
    return pack(LockResult::Granted);
  const std::size_t count = file.locks.size();
  take(file.locks, std::move(wanted));
  if (is_limited && file.locks.size() > std::max(count, protocol::kLocksPerFileMax)) return pack(LockResult::TooMany);
  if (request.parent != 0) {
    file.parent = request.parent;
    file.name = request.name;
  }
  MENDFS_TRY_VOID(store_locked_file(context.state, request.inode, file));
  if (request.has_written) MENDFS_TRY_VOID(tell_written(context, request.inode));
  return pack(LockResult::Granted);
}

Body apply_body(Context& context, const protocol::UnlockRequest& request) {
  LockOwner owner = request.owner;
  owner.session = request.call.session;
  MENDFS_TRY_VOID(check(owner, request.bytes));
  MENDFS_TRY(LockedFile file, load_locked_file(context.state, request.inode));
  // A request goes on under the next session if its own has lapsed. Then these locks are lost.
  if (owner.kind == LockKind::Delegation && has_delegation(file, owner.session))
    MENDFS_TRY_VOID(take_over(context, file, request));
  release(file.locks, owner, request.bytes);
  MENDFS_TRY_VOID(store_locked_file(context.state, request.inode, file));
  if (request.has_written) MENDFS_TRY_VOID(tell_written(context, request.inode));
  return done();
}

Body apply_body(Context& context, const protocol::ClaimLocksRequest& request) {
  std::size_t count = 0;
  for (const protocol::ClaimedFile& claimed : request.files) {
    for (const FileLock& lock : claimed.locks) {
      MENDFS_TRY_VOID(check(lock.owner, lock.bytes));
      if (is_of_process(lock.owner.kind)) ++count;
    }
  }
  // Some may have been asked for at the same moment.
  if (count > 2 * protocol::kLocksPerMountMax) return Error{ErrorCode::Malformed, "a mount has at most 8192 locks"};
  MENDFS_TRY_VOID(end_locks(context.state, request.call.session));
  for (const protocol::ClaimedFile& claimed : request.files) {
    const Result<InodeRecord> record = load_inode(context.state, claimed.inode);
    if (record.code() == ErrorCode::StaleHandle) continue;
    if (!record.ok()) return record.error();
    MENDFS_TRY(LockedFile file, load_locked_file(context.state, claimed.inode));
    for (FileLock lock : claimed.locks) {
      lock.owner.session = request.call.session;
      take(file.locks, std::move(lock));
    }
    MENDFS_TRY_VOID(store_locked_file(context.state, claimed.inode, file));
  }
  return done();
}

Body apply_body(Context& context, const EndLocks& command) {
  MENDFS_TRY_VOID(end_locks(context.state, command.session));
  return done();
}

}  // namespace mendfs::metaserver
