// `mend checkpoint`: copies of the metadata, and the way back to one.
#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "answers/group.h"
#include "answers/rescue.h"
#include "cli/quantities.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/backup_list.h"
#include "mend/cluster/new_start.h"
#include "mend/cluster/rescue.h"

namespace mendfs::mend {
namespace {

Task<Outcome> create(Servers* servers) {
  const auto name = rpc::from_answer<std::string>(co_await servers->change("checkpoint.create", {}));
  if (!name.ok()) co_return complain(name.error());
  co_return Outcome{kExitDone, *name + "\n", ""};
}

/// A line for each checkpoint of that member.
Task<Result<std::vector<std::string>>> list_at(Servers* servers, std::string member) {
  MENDFS_CO_TRY(const Address address, parse_address(member));
  MENDFS_CO_TRY(const rpc::Value names, co_await servers->ask_server(address, "checkpoint.list"));
  MENDFS_CO_TRY(const rpc::Value daily, co_await servers->ask_server(address, "checkpoint.daily"));
  MENDFS_CO_TRY(std::vector<std::string> lines, rpc::from_value<std::vector<std::string>>(names));
  for (std::string& line : lines) line += fmt::format("  on {}{}", member, daily == rpc::Value(line) ? ", daily" : "");
  co_return lines;
}

Task<Outcome> list(Servers* servers) {
  const auto group = rpc::from_answer<answers::GroupMembers>(co_await servers->ask("meta.members"));
  if (!group.ok()) co_return complain(group.error());
  const std::vector<std::string>& members = group->members;
  Outcome outcome;
  std::vector<std::string> lines;
  if (members.size() <= 1) {
    const auto names = rpc::from_answer<std::vector<std::string>>(co_await servers->ask("checkpoint.list"));
    if (!names.ok()) co_return complain(names.error());
    lines = *names;
  }
  for (std::size_t i = 0; members.size() > 1 && i < members.size(); ++i) {
    const Result<std::vector<std::string>> found = co_await list_at(servers, members[i]);
    if (found.ok()) {
      lines.insert(lines.end(), found->begin(), found->end());
      continue;
    }
    outcome.exit_code = kExitNotWell;
    outcome.complaint += fmt::format("{}the checkpoints on {} are not listed: {}",
                                     outcome.complaint.empty() ? "" : "; ", members[i], found.error().message);
  }
  // One metaserver knows its order, even if its clock was wrong. Between members only the names tell.
  if (members.size() > 1) std::ranges::sort(lines);
  for (const std::string& line : lines) outcome.output += line + "\n";
  if (lines.empty() && outcome.complaint.empty()) outcome.output = "there is no checkpoint yet\n";
  co_return outcome;
}

Task<Outcome> restore(Servers* servers, std::string name) {
  const std::uint64_t epoch = (co_await ask_epoch(servers)).value_or(0);
  std::vector<rpc::Value> parameters{name};
  const auto answer = co_await servers->change("checkpoint.restore", std::move(parameters));
  if (!answer.ok()) co_return complain(answer.error());
  if (const std::string* saved = answer->get<std::string>(); saved != nullptr && !saved->empty())
    fmt::print("the current metadata is saved, and \"mend checkpoint restore {}\" brings it back\n", *saved);
  fmt::print("the metaserver starts anew from the checkpoint {}\n", name);
  std::fflush(stdout);
  co_await await_start(servers, epoch);
  const Result<void> printed = co_await print_gone(servers);
  if (!printed.ok()) co_return complain(printed.error());
  co_return Outcome{};
}

struct RestoreOptions {
  std::string name;
  std::vector<Address> dataservers;
  std::string until;
  std::string copy;
};

/// Returns the last nanosecond of the second that `text` names, or nothing if `text` is empty.
std::optional<std::int64_t> end_of_second(const std::string& text) {
  const Result<std::int64_t> second = cli::parse_date_time(text);
  return second.ok() ? std::optional(*second * 1'000'000'000 + 999'999'999) : std::nullopt;
}

std::string refusal_of_date(const std::string& text) {
  const Result<std::int64_t> second = cli::parse_date_time(text);
  return second.ok() ? "" : second.error().message;
}

Task<Result<void>> rescue(Servers* servers, RestoreOptions options) {
  // While none leads, one that has its directory is asked before a blank one.
  MENDFS_CO_TRY(const auto found,
                rpc::from_answer<answers::RescueProgress>(co_await servers->ask("checkpoint.rescue_status")));
  MENDFS_CO_TRY(const Address metaserver, parse_address(found.metaserver));
  MENDFS_CO_TRY(const auto group,
                rpc::from_answer<answers::GroupMembers>(co_await servers->ask_server(metaserver, "meta.members")));
  if ((!group.cluster.empty() || group.members.size() > 1) && found.state == "none")
    co_return Error{
        ErrorCode::Refused,
        fmt::format("the metaserver at {} has a filesystem or the log of a group, which may be newer than the metadata "
                    "backup: \"mend meta status\" says how to go on with it. To use the backup anyway, stop all "
                    "metaservers, move their directories away, start one, and try again",
                    to_string(metaserver))};
  const std::vector<Address> unasked = co_await find_unasked_members(servers, options.dataservers);
  fmt::print("{}", describe_unasked(unasked));
  std::fflush(stdout);
  MENDFS_CO_TRY_VOID(co_await begin_restore_from_dataservers(servers, metaserver, options.dataservers,
                                                             end_of_second(options.until), options.copy));
  MENDFS_CO_TRY_VOID(co_await await_restore_from_dataservers(servers, metaserver));
  co_return co_await print_gone(servers);
}

Task<Outcome> restore_as_asked(Servers* servers, RestoreOptions options) {
  if (options.dataservers.empty()) co_return co_await restore(servers, options.name);
  if (options.copy == "list") co_return co_await list_metadata_backups(servers, options.dataservers);
  const Result<void> done = co_await rescue(servers, std::move(options));
  if (!done.ok()) co_return complain(done.error());
  co_return Outcome{};
}

}  // namespace

void add_checkpoint(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("checkpoint",
                                        "Back up and restore the metadata. A checkpoint contains names, permissions "
                                        "and the locations of files, but not their contents.");
  group.require_subcommand(1);
  add_command(group, "create", "Create a checkpoint of the metadata now, and print its name.", choice)
      .callback([&choice] { choice.run = [](Servers& servers) { return create(&servers); }; });
  add_command(group, "list",
              "List the checkpoints, oldest first. Each is named after its time in UTC. In a metaserver group, the "
              "list also shows which metaserver stores it.",
              choice)
      .callback([&choice] { choice.run = [](Servers& servers) { return list(&servers); }; });
  auto options = std::make_shared<RestoreOptions>();
  CLI::App& back = add_command(
      group, "restore",
      "Restore the metadata from a checkpoint or a backup. All later metadata operations, such as creating, renaming "
      "and deleting files, are undone. The current metadata is first saved as a checkpoint, whose name is printed: "
      "restore that one to undo the restore. The command lists the files whose data is gone because they were deleted "
      "after the checkpoint. Give either NAME or --from-dataservers.",
      choice);
  CLI::App& source = *back.add_option_group("What to restore")->require_option(1);
  source.add_option("name", options->name,
                    "A checkpoint from \"mend checkpoint list\", or an export in the folder \"checkpoints\" of the "
                    "metaserver's directory");
  CLI::Option* from = cli::add_address_list(
      source, "--from-dataservers", options->dataservers,
      "Use this if all metaservers have lost their disks: an empty metaserver loads the newest automatic metadata "
      "backup from the data disks. One dataserver is enough, since it knows the others");
  back.add_option(
          "--until", options->until,
          "Leave out the changes after this time, such as \"2027-01-31 12:00:00\" (local time) or 2027-01-31T11:00Z")
      ->type_name("DATE")
      ->needs(from)
      ->check(refusal_of_date);
  back.add_option("--copy", options->copy,
                  "Use this automatic metadata backup instead of the newest. --copy list only lists the backups, and "
                  "restores nothing")
      ->type_name("NAME")
      ->needs(from);
  run_on_choice(back, choice, options, restore_as_asked);
  add_checkpoint_accept(group, choice);
  add_checkpoint_file(group, choice);
}

}  // namespace mendfs::mend
