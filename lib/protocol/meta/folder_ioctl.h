// How users without the key ask a FolderRequest: by an ioctl(2) on a folder of a mount. The mount puts that folder in
// as `top`, and the caller as `user`.
#pragma once

#include <sys/ioctl.h>

#include <array>
#include <cstdint>

#include "protocol/meta/folder.h"

namespace mendfs::protocol {

/// The packed request goes in, and pack_answer() comes out. An empty one only asks for the level that the answer names.
/// The number of an ioctl has 14 bits for this size.
struct FolderIoctl {
  std::uint32_t size = 0;
  std::array<char, 16'376> bytes{};
};
static_assert(sizeof(FolderIoctl) >= kFolderReplySizeMax + 256);

/// Releases before 2.0.0 use 0xf5 for requests of another layout, so that number must stay unused.
constexpr unsigned kFolderIoctl = _IOWR('m', 0xf4, FolderIoctl);

}  // namespace mendfs::protocol
