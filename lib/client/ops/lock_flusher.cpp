#include "client/ops/lock_flusher.h"

#include "base/assert.h"

namespace mendfs::client {

Task<std::uint64_t> LockFlusher::flush(InodeNumber inode, bool is_delegated) {
  const File file = inodes_.find(inode);
  if (file == nullptr) co_return 0;
  const std::uint64_t changes = file->writes().change_count();
  co_await writer_.until_all_done(file);
  co_await writer_.until_cut_off(file);
  MENDFS_ASSERT(!file->writes().has_given_up());
  const bool may_wait = is_delegated && (!file->is_longer_than_reported() || reporter_.may_owe(*file));
  if (file->is_to_report() && !may_wait) (void)co_await reporter_.report(file);
  co_return changes;
}

Task<LockFlusher::Written> LockFlusher::report(InodeNumber inode) {
  Written written;
  const File file = inodes_.find(inode);
  if (file == nullptr) co_return written;
  written.changes = file->writes().change_count();
  written.are_delivered = !file->writes().has_queued();
  if (file->is_to_report()) (void)co_await reporter_.report(file);
  co_return written;
}

void LockFlusher::discard(InodeNumber inode) {
  if (const File file = inodes_.find(inode))
    writer_.drop(file, Error{ErrorCode::Io, "the lock under which it was written was lost with the session"});
}

void LockFlusher::undo_extension(InodeNumber inode) {
  if (const File file = inodes_.find(inode)) writer_.undo_extension(file);
}

}  // namespace mendfs::client
