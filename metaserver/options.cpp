#include "metaserver/options.h"

#include <fmt/core.h>

#include "base/text.h"
#include "cli/command_line.h"
#include "cli/help.h"
#include "cli/known_metaservers.h"
#include "cli/lab.h"
#include "cli/option_values.h"
#include "cli/redundancy.h"
#include "env/addresses.h"
#include "metaserver/group/cluster_file.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kFoundersName = "founders";

Result<std::optional<cli::CommandLine::Options>> read_cluster_file(const std::string& text) {
  if (!is_cluster_file(text)) return std::optional<cli::CommandLine::Options>();
  MENDFS_TRY(std::vector<std::string> addresses, parse_cluster_file(text));
  return std::optional(cli::CommandLine::Options{{kFoundersName, std::move(addresses)}});
}

/// `text`: an address, or with a configuration file the number of a metaserver in it.
Result<Address> own_address(const std::string& text, const std::vector<std::string>& founders, bool has_file) {
  if (founders.empty() && has_file && text.size() == 1)  // nobody means a port below 10
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("there is no metaserver {} in the configuration file: it names none. It begins with their "
                             "number, as in \"M: 3\", and then names them, as in \"metadata0: m0:1111\"",
                             text)};
  if (founders.empty()) return parse_address(text);
  if (const auto index = number_of<std::size_t>(text); index && *index < founders.size())
    return parse_address(founders[*index]);
  return Error{
      ErrorCode::InvalidArgument,
      fmt::format("there is no metaserver {} in the configuration file: it names 0 to {}", text, founders.size() - 1)};
}

/// A metaserver that only this machine can call, as that of scripts/up, is none of the host's filesystem.
std::string filesystem_of_host(const Address& self) {
  const cli::KnownMetaservers known = cli::KnownMetaservers::read();
  return is_loopback(self.host) && !known.has_one_of({self}) ? "" : known.filesystem;
}

}  // namespace

std::optional<int> parse_options(int argc, const char* const* argv, Options& options) {
  cli::Redundancy redundancy;
  cli::CommandLine line(
      "metaserver",
      "Serve the metadata of a mendfs filesystem. That is the folders, the names and attributes of files, and the "
      "locks. In an installed cluster, the service mendfs-metaserver runs this program.");
  cli::add_examples(line.app(),
                    {"metaserver --config /etc/mendfs/metaserver.conf", "metaserver --dir /srv/metastore h1:1111"});
  line.accept_config(read_cluster_file);
  MetaServerOptions& server = options.server;
  line.app().add_option("--" + std::string(kFoundersName), server.founders)->group("");
  std::string self;
  line.app()
      .add_option("port", self,
                  "The address at which others reach this metaserver, as PORT or HOST:PORT. If the --config file lists "
                  "several metaservers, give the number of this one instead, counted from 0")
      ->required()
      ->type_name("[HOST:]PORT");
  std::string listen;
  cli::add_listen(line.app(), listen);
  cli::add_plain(line.app(), options.plain);
  line.app().add_flag("--no-surfstore", server.hides_surfstore,
                      "Do not serve surfstore.* on the unauthenticated port (--plain)");
  cli::add_lab(line.app(), "surfstore.crash, and all of surfstore.* on the unauthenticated port", server.has_lab);
  line.app().add_option("--dir", options.directory,
                        "The directory for the metadata, which is created if it is missing (default: ./metastore)");
  line.app().add_flag("--join", server.joins,
                      "If the directory is empty, wait until an existing metaserver group adds this metaserver");
  cli::add_redundancy(line.app(), redundancy);
  line.app()
      .add_option_function<unsigned>(
          "--replace-after", [&](unsigned count) { server.plan.replace_after = std::chrono::seconds(count); },
          "Rebuild a dataserver's blocks on the others after it has been down for this long, such as 30min. A number "
          "without a unit counts seconds (default: 600)")
      ->type_name("TIME")
      ->transform(cli::duration_in(std::chrono::seconds(1)));
  unsigned checkpoint_minutes = 60;
  line.app()
      .add_option("--checkpoint-minutes", checkpoint_minutes,
                  "Interval between checkpoints of the metadata, such as 6h. A number without a unit counts minutes, "
                  "and 0 turns automatic checkpoints off (default: 60)")
      ->type_name("TIME")
      ->transform(cli::duration_in(std::chrono::minutes(1)));
  line.app()
      .add_option("--checkpoints-kept", server.checkpoints_kept, "Number of checkpoints to keep (default: 24)")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX));
  if (const std::optional<int> exit_code = line.parse(argc, argv)) return exit_code;
  cli::apply_lab_default(line.app(), server.has_lab);
  const Result<Address> known_as = own_address(self, server.founders, line.app().get_config_ptr()->count() > 0);
  if (!known_as.ok()) return cli::report("metaserver", known_as.error());
  server.known_as = options.known_as = *known_as;
  server.filesystem = filesystem_of_host(*known_as);
  const Result<Address> address = cli::listening_address(listen, options.known_as);
  if (!address.ok()) return cli::report("metaserver", address.error());
  server.address = *address;
  // surfstore.updatefile stores data in the metadata, which an installed cluster must not let strangers do.
  if (!server.has_lab) server.hides_surfstore = true;
  server.copy_count = redundancy.copies.value_or(kCopyCountDefault);
  server.write_min = redundancy.write_min;
  server.block_size = redundancy.block_size.value_or(kBlockSizeDefault);
  server.checkpoint_every = std::chrono::minutes(checkpoint_minutes);
  if (options.directory.empty()) options.directory = server.founders.empty() ? "metastore" : "metastore" + self;
  options.log_level = line.log_level();
  options.log_file = line.log_file();
  options.key_file = line.key_file();
  return std::nullopt;
}

}  // namespace mendfs::metaserver
