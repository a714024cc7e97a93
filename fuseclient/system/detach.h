// Taking a mount away whatever uses it.
#pragma once

#include <string>

#include "base/error.h"

namespace mendfs::fuse {

/// umount -l: the mountpoint is free at once. Whoever has a file open there, or sees the mount in another place, keeps
/// it.
Result<void> detach_mount(const std::string& mountpoint);

}  // namespace mendfs::fuse
