// btrfs keeps to itself what other filesystems say to everyone: its device numbers name no device, and what it calls
// free knows no quotas.
#pragma once

#include <filesystem>

namespace mendfs {

/// Where sysfs describes the btrfs of an open file or directory; empty: it is on another filesystem.
std::filesystem::path btrfs_state(int descriptor);
/// The same of the quota of its subvolume; empty when there is none.
std::filesystem::path btrfs_quota(int descriptor);

}  // namespace mendfs
