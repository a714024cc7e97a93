#include "client/ops/lock_invalidator.h"

#include "base/assert.h"

namespace mendfs::client {

/// Returns the open file, or null.
File LockInvalidator::learn(const protocol::Attributes& attributes, const Change& as_of) {
  cache_.learn(attributes, as_of.index);
  File file = inodes_.find(attributes.inode);
  if (file != nullptr) file->learn(attributes, as_of.epoch);
  return file;
}

/// Invalidates only once for all who get locks after the same change: the first of them may be reading, and the kernel
/// ignores a new size that arrives while it is told to forget.
Task<void> LockInvalidator::invalidate(Locked locked, protocol::Attributes attributes, Change as_of) {
  const Mutex::Lock lock = co_await locked->invalidating.lock();
  const Change changed{as_of.epoch, attributes.change};
  if (locked->invalidated == changed) co_return;
  const File file = learn(attributes, as_of);
  const std::uint64_t size = file == nullptr ? 0 : file->size();
  co_await kernel_.invalidate_and_wait(attributes.inode, size);
  locked->invalidated = changed;
}

void LockInvalidator::invalidate_for_append(const protocol::Attributes& attributes, const Change& as_of) {
  (void)learn(attributes, as_of);
  kernel_.invalidate(attributes.inode);
}

void LockInvalidator::revoke(const LockedFile& file, const protocol::LockOwner& owner) {
  const auto handles = file.handles.find(owner);
  if (handles == file.handles.end()) return;
  MENDFS_ASSERT(owner.kind != protocol::LockKind::Append);  // that right is the mount's, and has no handle
  for (const HandleId handle : handles->second) handles_.record_lost_lock(handle);
  kernel_.drop_pages(file.inode);  // or they could go on reading what the kernel has
}

}  // namespace mendfs::client
