// Between the kernel's structures and the client core's. Pure.
#pragma once

#define FUSE_USE_VERSION 312
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <optional>
#include <string>

#include "base/error.h"
#include "client/filesystem.h"
#include "protocol/meta/meta.h"

namespace mendfs::fuse {

/// What stat(2) calls the best size of a request, and the largest one the kernel sends.
constexpr std::uint32_t kRequestSizeMax = 1u << 20;

/// st_blocks of so many bytes.
constexpr blkcnt_t blocks_of(std::uint64_t size) { return static_cast<blkcnt_t>(size / 512 + (size % 512 != 0)); }
/// As if the file had no holes.
struct stat to_stat(const protocol::Attributes& attributes);
/// For how long the kernel may keep what it is answered.
struct Keep {
  Duration attributes{};
  Duration name{};
};
/// As libfuse wants it.
inline double to_seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }
fuse_entry_param to_entry(const protocol::Attributes& attributes, Keep keep);
/// For as long as the core keeps it true, of a name in `parent`.
Keep keep_of(client::Filesystem& filesystem, InodeNumber parent, const std::string& name,
             const protocol::Attributes& attributes);
struct statvfs to_statvfs(const protocol::StatFsReply& reply);

/// `to_set` has libfuse's FUSE_SET_ATTR_ bits.
protocol::SetAttributesRequest to_set_attributes(InodeNumber inode, const struct stat& wanted, int to_set);
/// `flags` as in open(2).
client::OpenFlags to_open_flags(int flags);
/// `mode` as in fallocate(2). NotSupported for what copies or moves bytes.
Result<client::AllocateMode> to_allocate_mode(int mode);
/// As fcntl(2) has it, for the owner with this number.
protocol::FileLock to_file_lock(const struct flock& lock, std::uint64_t owner);
/// What F_GETLK answers: F_UNLCK if there is no lock.
struct flock to_flock(const std::optional<protocol::FileLock>& lock);
int errno_of(client::LockOutcome outcome);
/// `flags` as in renameat2(2). InvalidArgument for what is not known.
Result<void> set_rename_flags(unsigned flags, protocol::RenameRequest& request);

}  // namespace mendfs::fuse
