#include "cli/host_disks.h"

#include <fmt/core.h>

#include <fstream>
#include <sstream>

#include "base/text.h"

namespace mendfs::cli {

std::string dataserver_unit(std::uint16_t port) { return fmt::format("mendfs-dataserver@{}", port); }

std::vector<Address> dataservers_of_host() {
  std::ostringstream content;
  content << std::ifstream(kDisksFile).rdbuf();
  std::vector<Address> addresses;
  for (const TextLine& line : content_lines(content.str())) {
    const Result<Address> address = parse_address(std::string(trimmed(line.text.substr(0, line.text.find('=')))));
    if (address.ok()) addresses.push_back(*address);
  }
  return addresses;
}

}  // namespace mendfs::cli
