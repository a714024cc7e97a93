// `mend checkpoint accept`: gives up the way back from a restore.
#include <fmt/core.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "answers/checkpoints.h"
#include "answers/group.h"
#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

struct AcceptOptions {
  bool is_dry = false;
  bool is_sure = false;
};

std::string first_paths(const std::vector<answers::NamedPath>& named, std::uint64_t count) {
  std::string lines;
  for (const answers::NamedPath& one : named) lines += fmt::format("  {}\n", one.path);
  if (count > named.size()) lines += fmt::format("  and {} more\n", count - named.size());
  return lines;
}

std::string loss_of_saved(const answers::SavedCheckpoint& saved) {
  const std::string& name = saved.name;
  if (!saved.surplus)
    return fmt::format("What only the checkpoint {} has is not known: {}\n", name, saved.trouble.value_or(""));
  const answers::CheckpointSurplus& only = *saved.surplus;
  const std::uint64_t files = only.file_count;
  const std::uint64_t snapshots = only.snapshot_count;
  if (files + snapshots == 0 && only.is_all)
    return fmt::format("The checkpoint {} has no file and no snapshot that is not here too.\n", name);
  return fmt::format("Only the checkpoint {} has {}{} with {}, and {}.\n{}{}", name, only.is_all ? "" : "at least ",
                     count_of(files, "file", "files"), bytes_text(only.bytes),
                     count_of(snapshots, "snapshot", "snapshots"), first_paths(only.files, files),
                     first_paths(only.snapshots, snapshots));
}

std::string loss_of_accepting(const answers::HeldRestore& held, bool is_group) {
  std::string lines =
      "After this, the metadata from before the restore can no longer come back, nor what was deleted or overwritten "
      "since. Metadata backups from before the restore are deleted.\n";
  for (const answers::SavedCheckpoint& saved : held.saved) lines += loss_of_saved(saved);
  if (held.saved.empty())
    lines +=
        "That cannot be listed, because the leader has no checkpoint from before the restore. This is normal after "
        "mend meta recover, and after a restore from the dataservers or on a new disk.\n";
  if (held.saved.empty() && is_group)
    lines +=
        "If the restore has printed the name of one, another metaserver has it. To see the list, let that one lead: "
        "mend meta transfer HOST:PORT\n";
  return lines + "The data of files that were made after the restored checkpoint goes to /lost+found in the trash.\n";
}

bool is_confirmed() {
  fmt::print("Accept the restore? [y/N] ");
  std::fflush(stdout);
  std::string line;
  std::getline(std::cin, line);
  return trimmed(line) == "y" || trimmed(line) == "yes";
}

Task<Outcome> accept_restore(Servers* servers, AcceptOptions options) {
  const auto held = rpc::printable_answer<answers::HeldRestore>(co_await servers->ask("checkpoint.held"));
  if (!held.ok()) co_return complain(held.error());
  if (!held->is_held) co_return Outcome{kExitDone, "no restore waits to be accepted\n", ""};
  const auto group = rpc::from_answer<answers::GroupMembers>(co_await servers->ask("meta.members"));
  fmt::print("{}", loss_of_accepting(*held, !group.ok() || group->members.size() > 1));
  std::fflush(stdout);
  if (options.is_dry) co_return Outcome{kExitDone, "nothing was changed\n", ""};
  if (!options.is_sure && (::isatty(STDIN_FILENO) == 0 || !is_confirmed()))
    co_return Outcome{kExitNotWell, "nothing was changed: --yes accepts\n", ""};
  const Result<rpc::Value> accepted = co_await servers->change("checkpoint.accept", {});
  if (!accepted.ok()) co_return complain(accepted.error());
  co_return Outcome{kExitDone, "the restore is accepted, and the space that its undo window held is freed\n", ""};
}

}  // namespace

void add_checkpoint_accept(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<AcceptOptions>();
  CLI::App& app = add_command(group, "accept",
                              "Make the last metadata restore final. This closes the undo window early and frees the "
                              "space that it holds. The command first shows what can then no longer be recovered, and "
                              "asks for confirmation. Without a terminal it needs --yes.",
                              choice);
  app.add_flag("--dry-run", options->is_dry, "Only show what could no longer be recovered");
  app.add_flag("--yes", options->is_sure, "Do not ask for confirmation");
  run_on_choice(app, choice, options, accept_restore);
}

}  // namespace mendfs::mend
