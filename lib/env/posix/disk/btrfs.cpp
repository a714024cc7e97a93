#include "env/posix/disk/btrfs.h"

#include <fmt/core.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <sys/ioctl.h>

#include <string>

namespace mendfs {

std::filesystem::path btrfs_state(int descriptor) {
  btrfs_ioctl_fs_info_args info{};
  if (::ioctl(descriptor, BTRFS_IOC_FS_INFO, &info) != 0) return {};
  std::string id;
  for (std::size_t i = 0; i < sizeof info.fsid; ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) id += '-';
    id += fmt::format("{:02x}", info.fsid[i]);
  }
  return "/sys/fs/btrfs/" + id;
}

std::filesystem::path btrfs_quota(int descriptor) {
  const std::filesystem::path state = btrfs_state(descriptor);
  btrfs_ioctl_ino_lookup_args subvolume{};
  subvolume.objectid = BTRFS_FIRST_FREE_OBJECTID;
  if (state.empty() || ::ioctl(descriptor, BTRFS_IOC_INO_LOOKUP, &subvolume) != 0) return {};
  const std::filesystem::path quota = state / "qgroups" / fmt::format("0_{}", subvolume.treeid);
  std::error_code error;
  return std::filesystem::exists(quota, error) ? quota : std::filesystem::path();
}

}  // namespace mendfs
