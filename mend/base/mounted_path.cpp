#include "mend/base/mounted_path.h"

#include <sys/stat.h>

#include <filesystem>
#include <optional>

#include "mend/base/find.h"

namespace mendfs::mend {
namespace {

namespace fs = std::filesystem;

std::optional<dev_t> device_of(const fs::path& path) {
  struct stat status {};
  if (::lstat(path.c_str(), &status) != 0) return std::nullopt;
  return status.st_dev;
}

}  // namespace

std::string mount_around(const std::string& path) {
  std::error_code error;
  const fs::path whole = fs::absolute(path, error).lexically_normal();
  if (error) return "";
  // From above: a mount answers for its mountpoint by itself, but looks names below it up.
  fs::path reached;
  for (const fs::path& name : whole) {
    reached /= name;
    const Result<std::optional<std::string>> metaservers = metaservers_of_mount(reached.string());
    if (metaservers.ok() && *metaservers) return reached.string();
  }
  return "";
}

std::string refusal_of_local_path(const std::string& path) {
  if (path.starts_with('/') || !mount_around(path).empty() || !device_of(path)) return "";
  return "this is in no mount of mendfs. A path from the root of the filesystem begins with /";
}

PathInMount path_in_mount(const std::string& path, const std::string& mount) {
  PathInMount as_it_is{.path = path.starts_with('/') ? path : "/" + path};
  if (mount.empty()) return as_it_is;
  std::error_code error;
  fs::path root = fs::canonical(mount, error);
  if (error) return as_it_is;
  while (root.has_relative_path() && device_of(root.parent_path()) == device_of(root)) root = root.parent_path();
  const fs::path file = fs::weakly_canonical(path, error);  // it may not exist, which the metaserver says
  const fs::path within = file.lexically_relative(root);
  struct stat top {};
  if (error || within.empty() || *within.begin() == ".." || ::stat(root.c_str(), &top) != 0) return as_it_is;
  return {top.st_ino, within == "." ? "/" : "/" + within.string()};
}

}  // namespace mendfs::mend
