#include "dataserver/options.h"
#include "dataserver/process/data_process.h"
#include "dataserver/process/watchdog.h"
#include "program/server_program.h"

int main(int argc, char** argv) {
  using namespace mendfs;
  dataserver::Options options;
  if (const auto exit_code = dataserver::parse_options(argc, argv, options)) return *exit_code;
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
