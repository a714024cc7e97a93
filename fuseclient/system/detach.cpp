#include "fuseclient/system/detach.h"

#include <fmt/core.h>
#include <spawn.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace mendfs::fuse {

Result<void> detach_mount(const std::string& mountpoint) {
  if (::umount2(mountpoint.c_str(), MNT_DETACH) == 0) return {};
  if (errno != EPERM) return error_from_errno(errno, fmt::format("unmount {}", mountpoint));
  // Not root: fusermount3 is setuid and does it for whoever mounted.
  std::array<std::string, 6> words = {"fusermount3", "-u", "-z", "-q", "--", mountpoint};
  std::array<char*, 7> arguments{};
  std::transform(words.begin(), words.end(), arguments.begin(), [](std::string& word) { return word.data(); });
  pid_t child = 0;
  if (int error = ::posix_spawnp(&child, words[0].c_str(), nullptr, nullptr, arguments.data(), environ); error != 0) {
    return error_from_errno(error, "run fusermount3");
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  if (status != 0) return Error{ErrorCode::Io, fmt::format("fusermount3 could not unmount {}", mountpoint)};
  return {};
}

}  // namespace mendfs::fuse
