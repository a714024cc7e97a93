#include "fuseclient/options.h"

#include <filesystem>
#include <optional>

#include "cli/command_line.h"
#include "cli/known_metaservers.h"

namespace mendfs::fuse {
namespace {

constexpr const char* kMountOptionsHelp =
    "As for mount(8), may be repeated: allow_other, ro, sync, dirsync, noatime, nonempty, timeout=SECONDS (answer EIO "
    "when a server is away longer; default: wait), noauto_cache (keep no file's data in the kernel from one open to "
    "the next), noaudit (check only the copy that is read, and leave the other to the scrub), noclone (cp copies all "
    "bytes, and shares none), metrics=PORT (answer "
    "http://127.0.0.1:PORT/metrics for Prometheus), threads=COUNT (so many verify large reads; default: up to 4, on a "
    "machine with 4 cores or more), "
    "wait (mount at once, and let calls wait until the servers answer), noresend (after a crash, all calls that were "
    "under way fail), "
    "subdir=PATH (mount this folder), fsname=NAME, dev, nodev, suid, nosuid, exec, noexec";

std::string make_absolute(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).string();
}

}  // namespace

std::variant<Options, int> parse_options(int argc, const char* const* argv) {
  Options options;
  cli::CommandLine line("fuseclient",
                        "Mounts a mendfs filesystem. Returns once the mount answers, and goes on in the "
                        "background until it is unmounted (fusermount3 -u).");
  CLI::App& app = line.app();
  app.add_option("mountpoint", options.mountpoint, "An empty directory")->required();
  cli::add_address_list(app, "metaserver", options.metaservers,
                        "Port, or host:port, of the metaserver; of a group any members, as in m0:1111,m1:1111. "
                        "HOST:/PATH mounts a folder")
      ->transform([&options](const std::string& source) { return take_subdir(source, options.mount); })
      ->required();
  cli::add_addresses(app, "dataservers", options.dataservers,
                     "Port, or host:port, of each dataserver, in the order of their IDs. Needed for the first mount "
                     "only, which creates the filesystem. Later they are optional, and must match");
  app.add_option("-o", options.option_lists, kMountOptionsHelp)->allow_extra_args(false);
  app.add_flag("-f,--foreground", options.foreground, "Stay in the foreground and log to standard error");
  app.add_option("--pid-file", options.pid_file, "Write the process id here before returning")->type_name("FILE");
  if (std::optional<int> exit_code = line.parse(argc, argv)) return *exit_code;

  for (const std::string& list : options.option_lists) {
    if (auto added = add_mount_options(list, options.mount); !added.ok()) {
      return cli::report("fuseclient", added.error());
    }
  }
  options.metaservers = cli::KnownMetaservers::read().around(options.metaservers);
  options.log_level = line.log_level();
  options.key_file = line.key_file();
  options.log_file = line.log_file();
  // The program leaves this directory when it goes into the background.
  options.log_file = make_absolute(options.log_file);
  options.pid_file = make_absolute(options.pid_file);
  return options;
}

}  // namespace mendfs::fuse
