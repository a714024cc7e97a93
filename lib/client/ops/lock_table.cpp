#include "client/ops/lock_table.h"

#include <limits>
#include <utility>

#include "base/assert.h"

namespace mendfs::client {

Locked LockTable::find(InodeNumber inode) const {
  const auto found = files_.find(inode);
  return found == files_.end() ? nullptr : found->second;
}

Locked LockTable::find_or_add(InodeNumber inode) {
  Locked& file = files_[inode];
  if (file == nullptr) file = std::make_shared<LockedFile>(loop_, inode);
  return file;
}

bool LockTable::is_locked(InodeNumber inode) const {
  const Locked file = find(inode);
  return file != nullptr && !file->held.of_processes().empty();
}

std::size_t LockTable::lock_count() const {
  std::size_t count = 0;
  for (const auto& [inode, file] : files_) count += file->held.count();
  return count;
}

std::vector<protocol::ClaimedFile> LockTable::all_locks() const {
  std::vector<protocol::ClaimedFile> held;
  for (const auto& [inode, file] : files_) {
    protocol::FileLocks locks = file->held.all();
    if (file->delegation) {
      std::erase_if(locks, [](const protocol::FileLock& lock) { return is_of_process(lock.owner.kind); });
      locks.push_back(kLockDelegation);
      locks.back().since = file->delegated_since;
    }
    if (!locks.empty()) held.push_back({inode, std::move(locks)});
  }
  return held;
}

void LockTable::add_handle(const Locked& file, const protocol::LockOwner& owner, HandleId handle) {
  MENDFS_ASSERT(find(file->inode) == file);  // a file is not forgotten while somebody refers to it
  file->handles[owner].insert(handle);
  used_[handle] = file->inode;
}

LockTable::Orphans LockTable::remove_handle(HandleId handle) {
  const auto used = used_.extract(handle);
  Orphans orphans;
  if (!used.empty()) orphans.file = find(used.mapped());
  if (orphans.file == nullptr) return orphans;
  for (auto& [owner, handles] : orphans.file->handles)
    if (handles.erase(handle) > 0 && handles.empty()) orphans.owners.push_back(owner);
  for (const protocol::LockOwner& owner : orphans.owners) orphans.file->handles.erase(owner);
  return orphans;
}

void LockTable::forget_unused() {
  std::erase_if(files_, [](const auto& entry) {
    const Locked& file = entry.second;
    if (file.use_count() > 1) return false;
    MENDFS_ASSERT(file->releases == 0 && !file->invalidating.is_locked());
    return file->held.is_empty() && file->handles.empty() && !file->delegation;
  });
}

void LockTable::save(const LockedFile& file, const HeldLocks& held) const {
  if (ledger == nullptr) return;
  if (held.is_empty()) return ledger->erase(NoteKind::Locks, file.inode);
  LocksNote note{.locks = held.all(), .taken = {}};
  for (const auto& [owner, handles] : file.handles)
    for (const HandleId handle : handles) note.taken.push_back({owner, handle});
  ledger->put(file.inode, note);
}

void LockTable::inherit(InodeNumber inode, const LocksNote& note) {
  const Locked file = find_or_add(inode);
  // The worker before may have written under these locks, so the next release tells of a change.
  file->changes_reported = std::numeric_limits<std::uint64_t>::max();
  for (const LocksNote::Taken& taken : note.taken) add_handle(file, taken.owner, taken.handle);
  // The locks of an owner that has no handle were about to be released.
  for (const protocol::FileLock& lock : note.locks)
    if (!is_of_process(lock.owner.kind) || file->handles.contains(lock.owner)) file->held.take(lock);
  save(*file);
}

}  // namespace mendfs::client
