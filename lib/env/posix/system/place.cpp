#include "env/posix/system/place.h"

#include <fmt/core.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>

namespace mendfs {

std::string place_of(const std::string& directory) {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0) host.front() = '\0';
  // machine-id(5): containers and minimal systems may lack it.
  std::string machine;
  std::ifstream("/etc/machine-id") >> machine;
  std::error_code unresolved;
  const std::filesystem::path path =
      std::filesystem::weakly_canonical(std::filesystem::absolute(directory), unresolved);
  return fmt::format("{} {} {}", host.data(), machine, path.string());
}

}  // namespace mendfs
