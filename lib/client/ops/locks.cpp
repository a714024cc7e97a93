#include "client/ops/locks.h"

#include <set>
#include <utility>

#include "base/assert.h"

namespace mendfs::client {

using protocol::FileLock;
using protocol::LockKind;
using protocol::LockOwner;

bool Locks::has_locks(InodeNumber inode, std::uint64_t process) const {
  const Locked file = table_.find(inode);
  return file != nullptr && file->handles.contains({{}, process, LockKind::Posix});
}

Task<void> Locks::end_locks(InodeNumber inode, std::uint64_t process) {
  if (!has_locks(inode, process)) co_return;
  const LockOwner owner{{}, process, LockKind::Posix};
  const Locked file = table_.find(inode);
  file->handles.erase(owner);
  table_.save(*file);
  (void)co_await lock_protocol_.unlock(inode, owner, protocol::ByteSpan{});
}

void Locks::release(HandleId handle) {
  // Owners that have no other handle are open file descriptions: a process has said before that it closes the file.
  LockTable::Orphans orphans = table_.remove_handle(handle);
  if (orphans.file != nullptr) lock_protocol_.unlock_all(orphans.file, std::move(orphans.owners));
}

void Locks::revoke_all() {
  for (const auto& [inode, file] : table_.files()) {
    for (const FileLock& lock : file->held.all()) invalidator_.revoke(*file, lock.owner);
    if (table_.is_locked(inode)) flusher_.undo_extension(inode);
  }
}

void Locks::lose_all() {
  revoke_all();
  for (const auto& [inode, file] : table_.files()) {
    if (has_type(file->held.all(), protocol::LockType::Exclusive)) flusher_.discard(inode);
    file->held.clear();
    file->delegation.reset();
    table_.save(*file);
  }
  MENDFS_ASSERT(table_.lock_count() == 0);  // the new session claims none
  calls_.claim_all();
}

void Locks::break_locks(const std::vector<InodeNumber>& inodes) {
  for (const InodeNumber inode : inodes) {
    const Locked file = table_.find(inode);
    // The metaserver has locks of ours that we do not know.
    if (file == nullptr || (file->held.is_empty() && !file->delegation)) return calls_.claim_all();
    if (file->delegation) decider_.recall(inode);
    std::set<LockOwner> owners;
    for (const FileLock& lock : file->held.of_processes()) owners.insert(lock.owner);
    for (const LockOwner& owner : owners) invalidator_.revoke(*file, owner);
    if (!owners.empty()) flusher_.undo_extension(inode);
    lock_protocol_.unlock_all(file, {owners.begin(), owners.end()});
  }
}

}  // namespace mendfs::client
