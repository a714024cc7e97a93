// What the namespace answers about locks.
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"

namespace mendfs::metaserver {

Result<FileLocks> Namespace::locks(InodeNumber inode) {
  MENDFS_TRY(LockedFile file, load_locked_file(state_, inode));
  return std::move(file.locks);
}

Result<std::vector<InodeNumber>> Namespace::locked_files(InodeNumber after, std::size_t count_max) {
  std::vector<InodeNumber> inodes;
  if (after == UINT64_MAX || count_max == 0) return inodes;
  const std::string end = keys::after_prefix(std::string(1, keys::kLockedFileTag));
  MENDFS_TRY_VOID(state_.scan(keys::locked_file(after + 1), end, [&](std::string_view key, std::string_view) {
    inodes.push_back(keys::big_endian_at(key, keys::kLockedFileInodeOffset));
    return inodes.size() < count_max;
  }));
  return inodes;
}

Result<std::string> Namespace::path_of_locked(InodeNumber inode) {
  MENDFS_TRY(const LockedFile file, load_locked_file(state_, inode));
  if (file.parent == 0) return std::string();
  const Result<InodeRecord> named = find(file.parent, file.name);
  if (!named.ok() && is_damage(named.code())) return named.error();
  if (!named.ok() || named->inode() != inode) return std::string();
  const Result<std::string> directory = paths_.path_of(state_, file.parent);
  if (!directory.ok() && is_damage(directory.code())) return directory.error();
  return directory.ok() ? *directory + "/" + file.name : std::string();
}

Result<std::vector<SessionId>> Namespace::sessions_with_locks() {
  std::vector<SessionId> sessions;
  // The scan jumps from one session to the next, however many files each has locked.
  std::string from(1, keys::kLockMarkTag);
  const std::string end = keys::after_prefix(from);
  for (bool found = true; found;) {
    found = false;
    MENDFS_TRY_VOID(state_.scan(from, end, [&](std::string_view key, std::string_view) {
      sessions.push_back(keys::session_at(key, keys::kLockMarkSessionOffset));
      found = true;
      return false;
    }));
    if (found) from = keys::after_prefix(keys::lock_marks(sessions.back()));
  }
  return sessions;
}

Result<std::vector<SessionId>> Namespace::sessions_to_claim() { return unclaimed_sessions(state_); }

Result<bool> Namespace::has_unsure_locked_file(const SessionId& session) {
  MENDFS_TRY(const std::vector<InodeNumber> inodes, files_locked_by(state_, session));
  for (const InodeNumber inode : inodes) {
    const Result<InodeRecord> record = load_inode(state_, inode);
    if (!record.ok() && is_damage(record.code())) return record.error();
    if (record.ok() && record->recovery) return true;
  }
  return false;
}

}  // namespace mendfs::metaserver
