#include "env/posix/system/place.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <optional>

namespace mendfs {

std::string host_name() {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0) return {};
  return host.data();
}

std::string machine_id() {
  std::string machine;
  std::ifstream("/etc/machine-id") >> machine;
  return machine;
}

std::string full_path_of(const std::string& directory) {
  std::error_code unresolved;
  return std::filesystem::weakly_canonical(std::filesystem::absolute(directory, unresolved), unresolved).string();
}

std::string mount_point_of(const std::string& directory) {
  std::filesystem::path highest;
  std::optional<dev_t> device;
  for (std::filesystem::path path = full_path_of(directory); !path.empty(); path = path.parent_path()) {
    struct stat status {};
    if (::stat(path.c_str(), &status) == 0) {
      if (device && *device != status.st_dev) break;
      device = status.st_dev;
      highest = path;
    }
    if (path == path.root_path()) break;
  }
  return highest.string();
}

std::string place_of(const std::string& directory) {
  return fmt::format("{} {} {}", host_name(), machine_id(), full_path_of(directory));
}

}  // namespace mendfs
