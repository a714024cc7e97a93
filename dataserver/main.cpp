#include <fstream>
#include <string>
#include <string_view>

#include "dataserver/options.h"
#include "dataserver/process/data_process.h"
#include "dataserver/process/watchdog.h"
#include "env/posix/system/service_manager.h"
#include "program/server_program.h"

namespace {

/// Returns the systemd unit that this process runs as, if that is a dataserver's own. Its control group has that name.
std::string own_unit() {
  constexpr std::string_view kEnding = ".service";
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::string name = line.substr(line.rfind('/') + 1);
    if (name.starts_with("mendfs-") && name.ends_with(kEnding)) return name.substr(0, name.size() - kEnding.size());
  }
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  using namespace mendfs;
  limit_service_manager_wait();
  dataserver::Options options;
  if (const auto exit_code = dataserver::parse_options(argc, argv, options)) return *exit_code;
  options.process.server.unit = own_unit();
  ServerProgram program;
  program.name = "dataserver";
  program.world.log_level = options.log_level;
  program.world.log_file = options.log_file;
  program.world.key_file = options.key_file;
  program.world.takes_tokens = true;
  program.world.open_address = options.plain;
  program.world.directory = options.process.server.directory;
  // The store keeps a reserve for its index, which on a small disk is a few megabytes.
  program.kv.spare_bytes = 512u << 10;
  program.known_as = options.process.server.addresses[options.process.server.index];
  return run_server<dataserver::DataProcess, dataserver::Watchdog>(program, options.process);
}
