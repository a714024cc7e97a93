#include "env/posix/disk/free_space.h"

#include <fcntl.h>
#include <linux/quota.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "env/posix/disk/btrfs.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs {
namespace {

constexpr std::uint64_t kQuotaUnit = 1024;  // quotactl(2)

/// A soft limit may be passed for some days only: for a server it is the end of the space.
void limit_by_owner(FreeSpace& space, int directory, int kind, unsigned id) {
  if_dqblk quota{};
  if (::syscall(SYS_quotactl_fd, directory, QCMD(Q_GETQUOTA, kind), id, &quota) != 0) return;
  for (const std::uint64_t limit : {quota.dqb_bhardlimit, quota.dqb_bsoftlimit})
    space = within_quota(space, limit * kQuotaUnit, quota.dqb_curspace);
}

std::uint64_t number_in(const std::filesystem::path& file) {
  std::uint64_t number = 0;
  std::ifstream(file) >> number;
  return number;
}

/// btrfs calls space free until bytes have gone to the device: those that wait in memory may need all of it.
void take_off_unwritten(FreeSpace& space, int directory) {
  const std::filesystem::path state = btrfs_state(directory);
  if (state.empty()) return;
  const std::filesystem::path data = state / "allocation/data";
  const std::uint64_t unwritten = number_in(data / "bytes_may_use") + number_in(data / "bytes_reserved");
  space.free_bytes -= std::min(space.free_bytes, unwritten);
}

void limit_by_subvolume(FreeSpace& space, int directory) {
  const std::filesystem::path quota = btrfs_quota(directory);
  if (quota.empty()) return;
  const std::uint64_t reserved = number_in(quota / "rsv_data");
  for (const std::string kind : {"referenced", "exclusive"})
    space = within_quota(space, number_in(quota / ("max_" + kind)), number_in(quota / kind) + reserved);
}

}  // namespace

FreeSpace within_quota(FreeSpace space, std::uint64_t limit, std::uint64_t used) {
  if (limit == 0) return space;
  space.total_bytes = std::min(space.total_bytes, limit);
  space.free_bytes = std::min(space.free_bytes, limit - std::min(limit, used));
  return space;
}

Result<FreeSpace> free_space(int directory, const std::string& name) {
  struct statvfs status {};
  if (::fstatvfs(directory, &status) != 0) return error_from_errno(errno, "statfs " + name);
  FreeSpace space{.total_bytes = std::uint64_t{status.f_blocks} * status.f_frsize,
                  .free_bytes = std::uint64_t{status.f_bavail} * status.f_frsize};
  limit_by_owner(space, directory, USRQUOTA, ::geteuid());
  limit_by_owner(space, directory, GRPQUOTA, ::getegid());
  take_off_unwritten(space, directory);
  limit_by_subvolume(space, directory);
  return space;
}

Result<FreeSpace> free_space(const std::string& directory) {
  const FileDescriptor descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!descriptor.valid()) return error_from_errno(errno, "open directory " + directory);
  return free_space(descriptor.get(), directory);
}

}  // namespace mendfs
