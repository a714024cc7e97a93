// File locks: fcntl(2) and flock(2).
//
// The kernel names owners by numbers: of fcntl(2) that of a process's table of descriptors, or of an open file
// description (F_OFD_SETLK), which looks the same here; of flock(2) always that of an open file description. A process
// that closes a file says so with FLUSH, which names it; an open file description ends with the RELEASE of its handle
// (fs/fuse/file.c).
#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/system/convert.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;
using protocol::FileLock;
using protocol::LockKind;
using protocol::LockType;

void reply_outcome(fuse_req_t request, client::LockOutcome outcome) { fuse_reply_err(request, errno_of(outcome)); }

void take(fuse_req_t request, fuse_ino_t inode, std::uint64_t handle, const FileLock& lock, bool waits) {
  const client::LockWish wish{.handle = handle, .inode = inode, .lock = lock, .waits = waits};
  const auto begin = [wish](Filesystem& fs) { return fs.lock(wish); };
  if (waits)
    Requests::of(request).start_interruptible(request, begin, reply_outcome);
  else
    Requests::of(request).start(request, begin, reply_outcome);
}

void unlock(fuse_req_t request, fuse_ino_t inode, const FileLock& lock) {
  Requests::of(request).start(
      request, [inode, lock](Filesystem& fs) { return fs.unlock(inode, lock.owner, lock.bytes); }, reply_outcome);
}

void getlk(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file, struct flock* wanted) {
  Requests::of(request).start(
      request,
      [inode, lock = to_file_lock(*wanted, file->lock_owner)](Filesystem& fs) { return fs.test_lock(inode, lock); },
      [](fuse_req_t answered, const std::optional<FileLock>& found) {
        const struct flock reply = to_flock(found);
        fuse_reply_lock(answered, &reply);
      });
}

void setlk(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file, struct flock* wanted, int waits) {
  const FileLock lock = to_file_lock(*wanted, file->lock_owner);
  if (lock.type == LockType::None)
    unlock(request, inode, lock);
  else
    take(request, inode, file->fh, lock, waits != 0);
}

void flock_whole(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file, int operation) {
  FileLock lock{.owner = {.session = {}, .number = file->lock_owner, .kind = LockKind::Flock},
                .type = (operation & LOCK_EX) != 0 ? LockType::Exclusive : LockType::Shared,
                .bytes = {},
                .pid = static_cast<std::uint32_t>(fuse_req_ctx(request)->pid),
                .since = 0};
  if ((operation & LOCK_UN) != 0)
    unlock(request, inode, lock);
  else
    take(request, inode, file->fh, lock, (operation & LOCK_NB) == 0);
}

}  // namespace

void add_lock_operations(fuse_lowlevel_ops& operations) {
  operations.getlk = getlk;
  operations.setlk = setlk;
  operations.flock = flock_whole;
}

}  // namespace mendfs::fuse
