// Since when nothing that was written to a directory can have been lost: Disk::boot_id().
//
// Un-synced bytes live in the kernel's memory, between a filesystem and its devices. They go with the machine's power,
// and with a device that is unplugged: the filesystem on it is dead, and what is mounted when the device is back has
// only what had been synced. So a life is named by the boot of the machine and the `diskseq` of every block device
// below: a number that the kernel (since 5.15) gives to each disk when it appears, and never twice in a boot.
//
// A filesystem that is unmounted writes everything out first, so mounting it again on the same devices begins no new
// life: it also happens whenever a service or container with mounts of its own is started. What this does not see is an
// unmount whose writes fail while the device stays. If the program still runs, its next sync fails, and it remembers
// that; if it was killed before, its bytes of the last seconds are believed to be there, and found missing when they
// are read.
//
// Where no block device can be found (tmpfs, ZFS, NFS, the overlay of a container) a life is that of the mount, by the
// number that the kernel (since 6.8) never gives twice. Before, it is not known, and every start is a new one.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>

namespace mendfs {

/// Empty: not known. `directory`: an open descriptor.
std::string storage_life(int directory);

/// Of the machine; empty when it cannot be read.
std::string machine_boot_id();

using DiskNumbers = std::set<std::uint64_t>;

/// Adds the numbers of a block device and of all that it stands on. `device`: its directory in sysfs. False when one of
/// them has no number.
bool add_disks(const std::filesystem::path& device, DiskNumbers& disks);

/// Where an overlay keeps what is written to it, by /proc/self/mountinfo (proc_pid_mountinfo(5)); empty: no overlay.
std::string upper_directory(std::string_view mountinfo, std::string_view mount_id);

}  // namespace mendfs
