#include "mend/base/overview.h"

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "cli/help.h"

namespace mendfs::mend {
namespace {

struct CommandHeading {
  const char* title;
  std::vector<std::string> commands;
};

const std::vector<CommandHeading> kCommandHeadings{
    {"Set up and change the cluster", {"init", "join", "token", "host", "server", "meta", "upgrade", "key"}},
    {"Monitor the cluster", {"status", "top", "events", "locks", "simulate"}},
    {"Manage folders and files", {"set", "du", "clone"}},
    {"Get files back", {"trash", "versions", "snapshot"}},
    {"Back up", {"mirror", "mirror-end", "send", "receive", "checkpoint"}},
    {"Check and repair data", {"info", "verify", "heal", "damaged", "scrub", "census", "declare-lost"}},
    {"Give access through a gateway", {"user", "share"}},
};

/// A command shows the examples that run it. A command with subcommands also shows the first example of each.
constexpr const char* kCommandExamples = R"(
mend init /disk/a /disk/b
mend init --dry-run --address h1.example.org /disk/a /disk/b
mend join TOKEN /disk/a /disk/b
mend join TOKEN
mend token
mend token list
mend token revoke --all
mend host add
mend host remove h4
mend host remove --dry-run h4
mend server list
mend server move 3 h2.example.org:2223
mend server add h4:2222
mend server drain --wait 5
mend server drain --stop 5
mend server replace --wait 5 h3:2224
mend meta status
mend meta add h4:1111
mend meta remove h1:1111
mend meta transfer h2:1111
mend meta recover h2:1111
mend upgrade status
mend upgrade mounts
mend upgrade finish
mend key new /etc/mendfs/key
mend key rotate
mend key rotate --finish
mend status
mend status --json --metaserver h1:1111,h2:1111
mend top
mend top --once
mend events --follow
mend locks
mend locks --break /mnt/lab/results.db
mend simulate loss h2
mend simulate loss 0 3
mend set /mnt/lab
mend set --trash "30 days" /mnt/lab
mend set --quota 500G --quota-files 100k /mnt/home/ann
mend set --copies 2 --write-min 2 /mnt/scratch
mend set --list
mend du /mnt/lab
mend clone /mnt/vm/base.img /mnt/vm/test.img
mend trash list /mnt/lab/thesis
mend trash restore /mnt/lab/thesis
mend trash restore --all --to /mnt/rescued /mnt/lab/thesis
mend trash empty /mnt/scratch
mend versions /mnt/lab/notes.txt
mend versions --restore 2 /mnt/lab/notes.txt
mend snapshot create /mnt/lab before-cleanup
mend snapshot list /mnt/lab
mend snapshot delete /mnt/lab before-cleanup
mend snapshot hold --for 1y /mnt/lab submitted
mend snapshot schedule --hourly 24 --daily 30 /mnt/lab
mend snapshot schedule --off /mnt/lab
mend snapshot rollback /mnt/lab before-cleanup
mend snapshot diff /mnt/lab before-cleanup
mend snapshot diff /mnt/lab monday tuesday
mend mirror /lab backup.example.org:/lab
mend mirror --every 24h --hold 90d h1.example.org:/lab /lab
mend mirror-end --pull-only /lab
mend send /lab monday > /media/usb/monday.stream
mend send --since monday /lab tuesday > /media/usb/tuesday.stream
mend receive /lab < /media/usb/monday.stream
mend checkpoint create
mend checkpoint list
mend checkpoint restore NAME
mend checkpoint restore --from-dataservers h1:2222 --until 2027-01-31T12:00
mend checkpoint accept --dry-run
mend checkpoint export /backup/metadata.export
mend checkpoint verify /backup/metadata.export
mend info /mnt/lab/data.h5
mend verify /mnt/lab/data.h5
mend heal /mnt/lab/data.h5
mend damaged
mend scrub --wait
mend scrub --status
mend census --wait
mend declare-lost
mend user add ann --home /home/ann
mend user add backup --home /lab --read-only
mend user list
mend user rotate ann
mend user remove ann
mend share --for "30 days" /mnt/lab/results
mend share list
mend share revoke ID
mend share resume ID
)";

std::vector<CLI::App*> commands_below(CLI::App& app) {
  return app.get_subcommands([](CLI::App* command) { return !command->get_name().empty(); });
}

bool example_runs(const std::string& example, const std::string& command) {
  return example == command || example.starts_with(command + " ");
}

/// Returns the examples that `command` shows.
std::vector<std::string> attach_examples(CLI::App& command, const std::string& name) {
  std::vector<std::string> examples;
  std::istringstream lines(kCommandExamples);
  for (std::string example; std::getline(lines, example);)
    if (example_runs(example, name)) examples.push_back(example);
  for (CLI::App* below : commands_below(command)) {
    const std::vector<std::string> shown = attach_examples(*below, name + " " + below->get_name());
    for (std::size_t further = 1; further < shown.size(); ++further) std::erase(examples, shown[further]);
  }
  if (!examples.empty()) cli::add_examples(command, examples);
  return examples;
}

}  // namespace

void add_overview(CLI::App& app) {
  for (CLI::App* command : commands_below(app)) {
    attach_examples(*command, "mend " + command->get_name());
    for (const CommandHeading& heading : kCommandHeadings)
      if (std::ranges::contains(heading.commands, command->get_name())) command->group(heading.title);
  }
  app.footer(
      "\"mend COMMAND --help\" explains a command. Durations are written like 90min, 30d or \"1 year\", sizes like "
      "500G (powers of 1024) or 500GB (powers of 1000), and counts like 100k.\n\n"
      "mend uses the filesystem that --metaserver or --at names. Without these, it tries in turn the variable "
      "MENDFS_METASERVER, the mount that contains the current folder, the cluster that this host has joined, and port "
      "1111 of this host.\n\n"
      "Exit code: 0 done; 1 a server refused, or a check found a problem; 2 no metaserver answers, or the command line "
      "is wrong.");
  cli::add_examples(app, {"mend status", "mend trash restore /mnt/lab/thesis", "mend set --quota 500G /mnt/home/ann"});
}

}  // namespace mendfs::mend
