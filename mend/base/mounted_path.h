// A file's path from the root of its filesystem, for those who name it in a mount.
#pragma once

#include <string>

namespace mendfs::mend {

/// The mountpoint of mendfs that `path` lies below, or a link to it; empty: it lies in no mount. Waits for no server.
std::string mount_around(const std::string& path);

/// `mount`: mount_around(path). Without one, the path is taken for one from the root already. A mount waits until a
/// metaserver leads.
std::string path_from_root(const std::string& path, const std::string& mount);

}  // namespace mendfs::mend
