// A file's path from the root of its filesystem, for those who name it in a mount.
#pragma once

#include <cstdint>
#include <string>

namespace mendfs::mend {

/// The mountpoint of mendfs that `path` lies below, or a link to it; empty: it lies in no mount. Waits for no server.
std::string mount_around(const std::string& path);

/// Returns a refusal if `path` is relative and names something that lies in no mount, and else "". Taken from the root
/// of the filesystem, it would name a folder that the user has not meant.
std::string refusal_of_local_path(const std::string& path);

struct PathInMount {
  std::uint64_t top = 1;  // the inode of the folder that is mounted; 1: the root
  std::string path;       // from there, with "/" in front
};
/// `mount`: mount_around(path). Without one, the path is taken for one from the root already. A mount waits until a
/// metaserver leads.
PathInMount path_in_mount(const std::string& path, const std::string& mount);

}  // namespace mendfs::mend
