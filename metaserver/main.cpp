#include <unistd.h>

#include "cli/host_disks.h"
#include "cli/known_metaservers.h"
#include "env/posix/system/place.h"
#include "env/posix/system/service_manager.h"
#include "metaserver/options.h"
#include "metaserver/service/meta_server.h"
#include "program/server_program.h"

namespace mendfs {
namespace {

/// A metaserver that the host's list lacks may be one of another filesystem.
std::optional<answers::Referral> referral_of_host(const Address& self) {
  const cli::KnownMetaservers known = cli::KnownMetaservers::read();
  if (known.filesystem.empty() || !known.has_one_of({self})) return std::nullopt;
  answers::Referral referral{known.filesystem, {}};
  for (const Address& address : known.addresses)
    if (address != self) referral.metaservers.push_back(to_string(address));
  return referral;
}

/// A host whose servers were started by hand may have joined only to fetch the cluster key. It then lists no disks.
bool is_set_up_by_mend(const Address& self) {
  return cli::KnownMetaservers::read().has_one_of({self}) && !cli::dataservers_of_host().empty();
}

}  // namespace
}  // namespace mendfs

int main(int argc, char** argv) {
  using namespace mendfs;
  limit_service_manager_wait();
  metaserver::Options options;
  if (const auto exit_code = metaserver::parse_options(argc, argv, options)) return *exit_code;
  ServerProgram program;
  program.name = "metaserver";
  program.world.log_level = options.log_level;
  program.world.log_file = options.log_file;
  program.world.key_file = options.key_file;
  program.world.open_address = options.plain;
  program.world.directory = options.directory;
  // Most calls change nothing, and must not wait for the device.
  program.world.may_sync_on_loop = false;
  program.known_as = options.known_as;
  metaserver::MetaServerOptions& server_options = options.server;
  server_options.place = place_of(options.directory);
  server_options.refer = [&] { return referral_of_host(options.known_as); };
  server_options.is_installed = is_set_up_by_mend(options.known_as);
  bool is_to_restore = false;
  server_options.on_restore = [&] { is_to_restore = true; };
  // Whoever waits for this start may start the dataservers only afterwards.
  server_options.on_waiting = tell_service_manager;
  const int exit_code = run_server<metaserver::MetaServer>(program, server_options);
  if (is_to_restore) execv("/proc/self/exe", argv);
  return exit_code;
}
