// What -o says, in the words of mount(8). Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs::fuse {

struct MountOptions {
  bool allow_other = false;
  bool read_only = false;
  bool sync = false;
  bool dirsync = false;
  bool noatime = false;
  bool nonempty = false;
  bool auto_cache = true;  // as libfuse's: client::Options::keep_pages
  bool audit = true;
  bool clones = true;
  /// Mount at once, and let calls wait until the servers answer.
  bool wait = false;
  /// Have the kernel send the requests of a dead worker again.
  bool resend = true;
  /// Zero: wait for ever.
  std::chrono::seconds timeout{0};
  /// Where to tell /metrics, on this machine alone. Zero: nowhere.
  std::uint16_t metrics_port = 0;
  /// Beside the loop, for hashing. Zero: as the cores allow.
  int thread_count = 0;
  /// The folder to mount, from the root of the filesystem. Empty: all of it.
  std::string subdir;
  std::string fsname = "mendfs";
  /// dev, suid and exec and their opposites, as libfuse takes them: empty or ",word,word".
  std::string kernel_flags;
};

/// Adds a list such as "ro,allow_other,timeout=30"; later words win. InvalidArgument names the word that is wrong.
Result<void> add_mount_options(std::string_view list, MountOptions& options);

/// Takes the folder off "m0,m1:1111:/lab", and returns the metaservers, with their default port. Without a folder the
/// source stays as it is.
std::string take_subdir(std::string_view source, MountOptions& options);

/// The -o list for libfuse. default_permissions is always in it: the kernel, not this program, checks permissions.
std::string libfuse_options(const MountOptions& options);

}  // namespace mendfs::fuse
