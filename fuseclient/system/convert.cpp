#include "fuseclient/system/convert.h"

#include <fcntl.h>
#include <linux/falloc.h>

#include <cerrno>
#include <cstdio>

#include "base/name_size.h"
#include "protocol/meta/mode.h"

namespace mendfs::fuse {
namespace {

constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;
/// Programs allocate buffers, and databases choose their pages, by it. With a larger one stdio fetches and keeps that
/// much for each file, however little is read; cp takes 128 KiB at least in any case.
constexpr std::uint32_t kBlockSizeTold = 4096;

timespec to_timespec(std::int64_t nanoseconds) {
  timespec time{};
  time.tv_sec = nanoseconds / kNanosecondsPerSecond;
  time.tv_nsec = nanoseconds % kNanosecondsPerSecond;
  if (time.tv_nsec < 0) {  // before 1970: the fraction still counts upwards
    time.tv_nsec += kNanosecondsPerSecond;
    --time.tv_sec;
  }
  return time;
}

/// Times beyond the years 1678 to 2262 are held at these ends, as filesystems do.
std::int64_t to_nanoseconds(const timespec& time) {
  constexpr std::int64_t kSecondsMax = INT64_MAX / kNanosecondsPerSecond - 1;
  if (time.tv_sec > kSecondsMax) return kSecondsMax * kNanosecondsPerSecond;
  if (time.tv_sec < -kSecondsMax) return -kSecondsMax * kNanosecondsPerSecond;
  return time.tv_sec * kNanosecondsPerSecond + time.tv_nsec;
}

}  // namespace

struct stat to_stat(const protocol::Attributes& attributes) {
  struct stat status {};
  status.st_ino = attributes.inode;
  status.st_mode = attributes.mode & protocol::kStatBits;
  status.st_nlink = attributes.link_count;
  status.st_uid = attributes.uid;
  status.st_gid = attributes.gid;
  status.st_rdev = attributes.rdev;
  status.st_size = static_cast<off_t>(attributes.size);
  status.st_blksize = kBlockSizeTold;
  status.st_blocks = blocks_of(attributes.size);
  status.st_atim = to_timespec(attributes.atime);
  status.st_mtim = to_timespec(attributes.mtime);
  status.st_ctim = to_timespec(attributes.ctime);
  return status;
}

fuse_entry_param to_entry(const protocol::Attributes& attributes, Keep keep) {
  fuse_entry_param entry{};
  entry.ino = attributes.inode;
  entry.generation = 0;  // inode numbers are never used again
  entry.attr = to_stat(attributes);
  entry.attr_timeout = to_seconds(keep.attributes);
  entry.entry_timeout = to_seconds(keep.name);
  return entry;
}

Keep keep_of(client::Filesystem& filesystem, InodeNumber parent, const std::string& name,
             const protocol::Attributes& attributes) {
  return {filesystem.may_keep(attributes), filesystem.may_keep_name(parent, name, attributes.inode)};
}

struct statvfs to_statvfs(const protocol::StatFsReply& reply) {
  struct statvfs status {};
  // Many programs multiply the counts by f_bsize, although POSIX says f_frsize.
  status.f_bsize = kBlockSizeTold;
  status.f_frsize = kBlockSizeTold;
  status.f_blocks = reply.total_bytes / kBlockSizeTold;
  status.f_bfree = (reply.free_bytes + reply.withheld_bytes) / kBlockSizeTold;
  status.f_bavail = reply.free_bytes / kBlockSizeTold;
  // Inodes are not preallocated: as many as there is space for their names.
  status.f_ffree = reply.free_inodes.value_or(status.f_bfree);
  status.f_files = reply.inode_count + status.f_ffree;
  status.f_favail = status.f_ffree;
  status.f_namemax = kNameSizeMax;
  return status;
}

protocol::SetAttributesRequest to_set_attributes(InodeNumber inode, const struct stat& wanted, int to_set) {
  protocol::SetAttributesRequest request;
  request.inode = inode;
  if (to_set & FUSE_SET_ATTR_MODE) request.mode = wanted.st_mode & 07777;
  if (to_set & FUSE_SET_ATTR_UID) request.uid = wanted.st_uid;
  if (to_set & FUSE_SET_ATTR_GID) request.gid = wanted.st_gid;
  if (to_set & FUSE_SET_ATTR_SIZE) request.size = static_cast<std::uint64_t>(wanted.st_size);
  if (to_set & FUSE_SET_ATTR_ATIME_NOW) {
    request.atime = protocol::TimeChange{.now = true, .time = 0};
  } else if (to_set & FUSE_SET_ATTR_ATIME) {
    request.atime = protocol::TimeChange{.now = false, .time = to_nanoseconds(wanted.st_atim)};
  }
  if (to_set & FUSE_SET_ATTR_MTIME_NOW) {
    request.mtime = protocol::TimeChange{.now = true, .time = 0};
  } else if (to_set & FUSE_SET_ATTR_MTIME) {
    request.mtime = protocol::TimeChange{.now = false, .time = to_nanoseconds(wanted.st_mtim)};
  }
  return request;
}

client::OpenFlags to_open_flags(int flags) {
  client::OpenFlags open;
  const int access = flags & O_ACCMODE;
  open.read = access == O_RDONLY || access == O_RDWR;
  open.write = access == O_WRONLY || access == O_RDWR;
  open.sync = (flags & O_DSYNC) != 0;  // O_SYNC contains it
  open.truncate = (flags & O_TRUNC) != 0;
  open.noatime = (flags & O_NOATIME) != 0;
  return open;
}

Result<client::AllocateMode> to_allocate_mode(int mode) {
  switch (mode) {
    case 0:
      return client::AllocateMode::Extend;
    case FALLOC_FL_KEEP_SIZE:
      return client::AllocateMode::KeepSize;
    case FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE:
      return client::AllocateMode::PunchHole;
    case FALLOC_FL_ZERO_RANGE:
      return client::AllocateMode::ZeroRange;
    case FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE:
      return client::AllocateMode::ZeroRangeKeepSize;
    default:
      return Error{ErrorCode::NotSupported, "fallocate cannot collapse, insert or unshare byte ranges here"};
  }
}

protocol::FileLock to_file_lock(const struct flock& lock, std::uint64_t owner) {
  protocol::FileLock converted;
  converted.owner.number = owner;
  converted.type = lock.l_type == F_RDLCK   ? protocol::LockType::Shared
                   : lock.l_type == F_WRLCK ? protocol::LockType::Exclusive
                                            : protocol::LockType::None;
  // Length 0: to the end.
  converted.bytes.first = static_cast<std::uint64_t>(lock.l_start);
  if (lock.l_len != 0) converted.bytes.last = static_cast<std::uint64_t>(lock.l_start + (lock.l_len - 1));
  converted.pid = static_cast<std::uint32_t>(lock.l_pid);
  return converted;
}

struct flock to_flock(const std::optional<protocol::FileLock>& lock) {
  struct flock converted {};
  converted.l_type = F_UNLCK;
  if (!lock) return converted;
  converted.l_type = lock->type == protocol::LockType::Shared ? F_RDLCK : F_WRLCK;
  converted.l_whence = SEEK_SET;
  converted.l_start = static_cast<off_t>(lock->bytes.first);
  const bool is_to_end = lock->bytes.last == protocol::kLockableMax;
  converted.l_len = is_to_end ? 0 : static_cast<off_t>(lock->bytes.last - lock->bytes.first + 1);
  converted.l_pid = static_cast<pid_t>(lock->pid);
  return converted;
}

int errno_of(client::LockOutcome outcome) {
  switch (outcome) {
    case client::LockOutcome::Granted:
      return 0;
    case client::LockOutcome::Taken:
      return EAGAIN;
    case client::LockOutcome::Deadlock:
      return EDEADLK;
    case client::LockOutcome::TooMany:
      return ENOLCK;
  }
  return EIO;
}

Result<void> set_rename_flags(unsigned flags, protocol::RenameRequest& request) {
  request.no_replace = (flags & RENAME_NOREPLACE) != 0;
  request.exchange = (flags & RENAME_EXCHANGE) != 0;
  if ((flags & ~static_cast<unsigned>(RENAME_NOREPLACE | RENAME_EXCHANGE)) != 0 ||
      (request.no_replace && request.exchange)) {
    return Error{ErrorCode::InvalidArgument, "no such rename flags"};
  }
  return {};
}

}  // namespace mendfs::fuse
