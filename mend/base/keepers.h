// The mounts of this host, and how their keepers are asked (protocol/meta/keeper_socket.h).
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/error.h"

namespace mendfs::mend {

struct HostMount {
  std::string mountpoint;
  std::string device;  // "major:minor"; bind mounts share it
  uid_t user = 0;      // who has mounted
};

/// Waits for no mount.
std::vector<HostMount> mounts_of_this_host();
/// Has the installed program take over. Returns its version.
Result<std::string> upgrade_mount(const HostMount& mount);

}  // namespace mendfs::mend
