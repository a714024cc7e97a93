#include "fuseclient/options.h"

#include <filesystem>
#include <optional>

#include "cli/command_line.h"
#include "cli/help.h"
#include "cli/known_metaservers.h"

namespace mendfs::fuse {
namespace {

constexpr const char* kMountOptionsHelp =
    "Mount options, separated by commas; can be repeated. As for mount(8): allow_other, ro, sync, dirsync, noatime, "
    "nonempty, fsname=NAME, dev, nodev, suid, nosuid, exec, noexec. In addition: subdir=PATH (mount only this folder), "
    "timeout=TIME (fail with EIO when a server is offline for longer; default: wait), wait (mount immediately, and let "
    "calls wait until the servers answer), noauto_cache (drop a file's cached data at each open), noaudit (verify only "
    "the copy that is read, and leave the others to the scrub), noclone (cp copies the data instead of sharing "
    "blocks), metrics=PORT (serve http://127.0.0.1:PORT/metrics for Prometheus), threads=COUNT (threads that verify "
    "large reads; default: up to 4, on a machine with 4 cores or more), noresend (after a crash of the mount's worker, "
    "fail all calls that were in progress)";

std::string make_absolute(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).string();
}

}  // namespace

std::variant<Options, int> parse_options(int argc, const char* const* argv) {
  Options options;
  cli::CommandLine line(
      "fuseclient",
      "Mount a mendfs filesystem. The command returns once the mount works, and keeps running in the background until "
      "you unmount it with fusermount3 -u. With the package installed, \"mount -t mendfs\" runs this program.");
  CLI::App& app = line.app();
  cli::add_examples(app,
                    {"fuseclient /mnt h1:1111,h2:1111", "fuseclient -o allow_other,timeout=5min /mnt/lab h1:/lab"});
  app.add_option("mountpoint", options.mountpoint, "An empty folder")->required();
  cli::add_address_list(app, "metaserver", options.metaservers,
                        "The metaserver as PORT or HOST:PORT, or several members of the metaserver group, separated by "
                        "commas. HOST:/PATH mounts only that folder")
      ->transform([&options](const std::string& source) { return take_subdir(source, options.mount); })
      ->required();
  cli::add_addresses(
      app, "dataservers", options.dataservers,
      "Each dataserver as PORT or HOST:PORT, in the order of their IDs. Only servers started by hand need this, for "
      "the first mount, which creates the filesystem. If given later, the list must match");
  app.add_option("-o", options.option_lists, kMountOptionsHelp)->type_name("OPTION,...")->allow_extra_args(false);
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
