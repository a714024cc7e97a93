// `mend checkpoint accept`: gives up the way back from a restore.
#include <fmt/core.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

struct AcceptWish {
  bool is_dry = false;
  bool is_sure = false;
};

std::string first_paths(const rpc::Struct& saved, const std::string& name, std::uint64_t count) {
  std::string lines;
  const std::vector<rpc::Struct> named = structs(saved, name);
  for (const rpc::Struct& one : named) lines += fmt::format("  {}\n", text(one, "path"));
  if (count > named.size()) lines += fmt::format("  and {} more\n", count - named.size());
  return lines;
}

std::string loss_of_saved(const rpc::Struct& saved) {
  const std::string name = text(saved, "name");
  if (const std::string trouble = text(saved, "trouble"); !trouble.empty())
    return fmt::format("What only the checkpoint {} has is not known: {}\n", name, trouble);
  const std::uint64_t files = number(saved, "file_count");
  const std::uint64_t snapshots = number(saved, "snapshot_count");
  if (files + snapshots == 0 && flag(saved, "is_all"))
    return fmt::format("The checkpoint {} has no file and no snapshot that is not here too.\n", name);
  return fmt::format("Only the checkpoint {} has {}{} with {}, and {}.\n{}{}", name,
                     flag(saved, "is_all") ? "" : "at least ", count_of(files, "file", "files"),
                     bytes_text(number(saved, "bytes")), count_of(snapshots, "snapshot", "snapshots"),
                     first_paths(saved, "files", files), first_paths(saved, "snapshots", snapshots));
}

std::string loss_of_accepting(const rpc::Struct& held) {
  std::string lines =
      "After this, the metadata from before the restore can no longer come back, nor what was deleted or overwritten "
      "since.\n";
  const std::vector<rpc::Struct> all = structs(held, "saved");
  for (const rpc::Struct& saved : all) lines += loss_of_saved(saved);
  if (all.empty())
    lines +=
        "What that is cannot be said: the leader has no checkpoint from before the restore. If it is one of several, "
        "and another one has restored, let that lead first: mend meta transfer HOST:PORT\n";
  return lines + "The data of files that were made after the restored checkpoint goes to /lost+found in the trash.\n";
}

bool is_confirmed() {
  fmt::print("Accept the restore? [y/N] ");
  std::fflush(stdout);
  std::string line;
  std::getline(std::cin, line);
  return trimmed(line) == "y" || trimmed(line) == "yes";
}

Task<Outcome> accept_restore(Servers* servers, AcceptWish wish) {
  const Result<rpc::Struct> held = members_of(co_await servers->ask("checkpoint.held"));
  if (!held.ok()) co_return complain(held.error());
  if (!flag(*held, "is_held")) co_return Outcome{kExitDone, "no restore waits to be accepted\n", ""};
  fmt::print("{}", loss_of_accepting(*held));
  std::fflush(stdout);
  if (wish.is_dry) co_return Outcome{kExitDone, "nothing was changed\n", ""};
  if (!wish.is_sure && (::isatty(STDIN_FILENO) == 0 || !is_confirmed()))
    co_return Outcome{kExitNotWell, "nothing was changed: --yes accepts\n", ""};
  const Result<rpc::Value> accepted = co_await servers->change("checkpoint.accept", {});
  if (!accepted.ok()) co_return complain(accepted.error());
  co_return Outcome{kExitDone, "the restore is accepted, and what was held for the way back is freed\n", ""};
}

}  // namespace

void add_checkpoint_accept(CLI::App& group, Choice& choice) {
  auto wish = std::make_shared<AcceptWish>();
  CLI::App& app = add_command(
      group, "accept",
      "Gives up the way back from the last restore before its 7 days are over, and frees the "
      "space that it holds. First says what can no longer come back. Then it asks; without a terminal it needs --yes.",
      choice);
  app.add_flag("--dry-run", wish->is_dry, "Only say that");
  app.add_flag("--yes", wish->is_sure, "Do not ask");
  app.callback([wish, &choice] { choice.run = [wish](Servers& servers) { return accept_restore(&servers, *wish); }; });
}

}  // namespace mendfs::mend
