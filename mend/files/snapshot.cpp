// `mend snapshot`.
#include <fmt/core.h>

#include <optional>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/files/folder_command.h"
#include "mend/files/folder_json.h"
#include "mend/files/folder_text.h"
#include "mend/files/hold_period.h"

namespace mendfs::mend {
namespace {

using protocol::FolderReply;

struct ScheduleOptions {
  std::optional<std::uint32_t> hourly;
  std::optional<std::uint32_t> daily;
  std::optional<std::uint32_t> weekly;
  std::int64_t hold = 0;
  bool is_off = false;
};

std::string schedule_text(const protocol::Schedule& schedule) {
  std::string kept;
  for (const auto& [count, word] :
       {std::pair(schedule.hourly, "hourly"), std::pair(schedule.daily, "daily"), std::pair(schedule.weekly, "weekly")})
    if (count > 0) kept += fmt::format("{}{} {}", kept.empty() ? "" : ", ", count, word);
  if (kept.empty()) return "no snapshots are scheduled";
  if (schedule.hold == 0) return "the schedule keeps " + kept;
  return fmt::format("the schedule keeps {}. Each snapshot is held for {}, or until it expires if that is sooner", kept,
                     time_span_text(schedule.hold));
}

std::string describe_snapshots(const std::string& path, const FolderReply& reply) {
  std::string lines = reply.snapshots.empty() ? path + " has no snapshot.\n" : "";
  for (const protocol::SnapshotInfo& snapshot : reply.snapshots) {
    std::string what = snapshot.is_inherited ? "of a folder above" : amount_text(snapshot.amount);
    if (!snapshot.path.empty()) what += ", of " + protocol::joined_path(path, as_one_line(snapshot.path));
    if (snapshot.frees) what += "; deleting it frees about " + bytes_text(*snapshot.frees);
    if (snapshot.held_until != 0) what += "; held until " + moment_text(snapshot.held_until);
    lines += fmt::format("{}  {:<24}  {}{}\n", moment_text(snapshot.time), as_one_line(snapshot.name), what,
                         snapshot.is_pending ? "  (pending: mend status says why)" : "");
  }
  if (const std::uint64_t held = reply.held_by_snapshots.value_or(0); held > 0 && !reply.snapshots.empty())
    lines += fmt::format("All snapshots of the filesystem hold about {}. What several have is freed with the last.\n",
                         bytes_text(held));
  return reply.schedule.count() == 0 ? lines : fmt::format("{}{}: {}.\n", lines, path, schedule_text(reply.schedule));
}

Task<Outcome> list_snapshots(FolderCommand command, folder_op::ListSnapshots listing) {
  const Result<FolderReply> reply = co_await command.ask(listing);
  if (!reply.ok()) co_return complain(reply.error());
  co_return command.done(SnapshotsJson{*reply}, describe_snapshots(as_one_line(command.target.path), *reply));
}

Task<Outcome> create_snapshot(FolderCommand command, folder_op::CreateSnapshot create) {
  const Result<FolderReply> reply = co_await command.ask(create);
  if (!reply.ok()) co_return complain(reply.error());
  const protocol::SnapshotInfo& snapshot = reply->snapshots.at(0);
  const std::string path = protocol::joined_path(command.target.path, "/.snap/" + create.name);
  std::string lines = fmt::format("{}: {}\n", as_one_line(path), amount_text(snapshot.amount));
  if (snapshot.is_pending) lines += "Its moment is fixed, but it is pending. mend status says what it waits for.\n";
  co_return command.done(SnapshotJson{*reply, snapshot}, std::move(lines));
}

Task<Outcome> delete_snapshot(FolderCommand command, folder_op::DeleteSnapshot deletion) {
  const Result<FolderReply> reply = co_await command.ask(deletion);
  if (!reply.ok()) co_return complain(reply.error());
  std::string line = fmt::format("{}: snapshot {} is deleted. Its space is freed in the background.\n",
                                 as_one_line(command.target.path), as_one_line(deletion.name));
  co_return command.done(SnapshotJson{*reply, reply->snapshots.at(0)}, std::move(line));
}

Task<Outcome> hold_snapshot(FolderCommand command, folder_op::HoldSnapshot hold) {
  const Result<FolderReply> reply = co_await command.ask(hold);
  if (!reply.ok()) co_return complain(reply.error());
  const protocol::SnapshotInfo& snapshot = reply->snapshots.at(0);
  std::string line = fmt::format("{}: snapshot {} is held until {}.\n", as_one_line(command.target.path),
                                 as_one_line(hold.name), moment_text(snapshot.held_until));
  co_return command.done(SnapshotJson{*reply, snapshot}, std::move(line));
}

Task<Outcome> compare_snapshots(FolderCommand command, folder_op::CompareSnapshots compare) {
  const Result<FolderReply> reply = co_await command.ask(compare);
  if (!reply.ok()) co_return complain(reply.error());
  std::string lines;
  for (const protocol::PathChange& change : reply->changes)
    lines += fmt::format("{:<8}  {}\n", change_text(change.kind), as_one_line(change.path));
  Outcome outcome = command.done(DiffJson{*reply}, std::move(lines));
  if (reply->left > 0)
    outcome.complaint = fmt::format("passed over {} that you may not read", count_of(reply->left, "folder", "folders"));
  co_return outcome;
}

Task<Outcome> set_or_show_schedule(FolderCommand command, ScheduleOptions options) {
  const protocol::Schedule wanted{options.hourly.value_or(0), options.daily.value_or(0), options.weekly.value_or(0),
                                  options.hold};
  if (wanted.hold != 0 && wanted.count() == 0)
    co_return complain({ErrorCode::InvalidArgument, "--hold needs the schedule too: --hourly, --daily or --weekly"});
  if (const Result<void> lasts = check_hold_lasts(wanted); !lasts.ok()) co_return complain(lasts.error());
  protocol::FolderOperation operation = folder_op::ListSnapshots();
  if (options.hourly || options.daily || options.weekly || options.is_off)
    operation = folder_op::ScheduleSnapshots{wanted};
  const Result<FolderReply> reply = co_await command.ask(std::move(operation));
  if (!reply.ok()) co_return complain(reply.error());
  std::string line = fmt::format("{}: {}.\n", as_one_line(command.target.path), schedule_text(reply->schedule));
  co_return command.done(ScheduleJson{*reply}, std::move(line));
}

Result<std::int64_t> parse_hold_time(std::string_view text) {
  Result<std::int64_t> time = parse_retention(text);
  if (!time.ok() || Duration(*time) >= std::chrono::seconds(1)) return time;
  return Error{ErrorCode::InvalidArgument, "write a time like 24h or 90d, up to 3650d"};
}

void add_snapshot_name(CLI::App& app, std::string& name) {
  app.add_option("name", name, "The name of the snapshot")->type_name("NAME")->required();
}

void add_snapshot_schedule(CLI::App& group, Choice& choice) {
  CLI::App& app =
      add_command(group, "schedule",
                  "Take and expire snapshots of a folder automatically. The first snapshot is taken now. A new "
                  "schedule replaces the folder's old one. Without options, the command shows the current schedule.",
                  choice);
  ScheduleOptions& options = add_folder_options(app, set_or_show_schedule, "The folder", choice);
  CLI::Option* const off = app.add_flag("--off", options.is_off, "Remove the schedule. Existing snapshots are kept");
  const auto add_count = [&](const char* flag, std::optional<std::uint32_t>& count, const char* period) {
    app.add_option(flag, count, fmt::format("Take a snapshot each {0}, and keep those of the last N {0}s", period))
        ->type_name("N")
        ->check(CLI::Range(std::uint64_t{0}, protocol::Schedule::kCountMax))
        ->excludes(off);
  };
  add_count("--hourly", options.hourly, "hour");
  add_count("--daily", options.daily, "day");
  add_count("--weekly", options.weekly, "week");
  add_hold_time(app, "--hold", options.hold,
                "Protect each snapshot from deletion for this long, but no longer than the schedule keeps it")
      ->excludes(off);
}

}  // namespace

CLI::Option* add_hold_time(CLI::App& app, const char* flag, std::int64_t& length, const char* description) {
  return add_parsed(app, flag, length, &parse_hold_time, description)->type_name("TIME");
}

void add_snapshot(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand(
      "snapshot", "Manage read-only snapshots of folders. A snapshot appears as FOLDER/.snap/NAME.");
  group.require_subcommand(1);
  CLI::App& create = add_command(group, "create", "Take a snapshot of a folder and everything below it.", choice);
  add_snapshot_name(create, add_folder_options(create, create_snapshot, "The folder", choice).name);
  CLI::App& listing = add_command(group, "list", "List the snapshots that contain a folder or its subfolders.", choice);
  add_folder_options(listing, list_snapshots, "The folder", choice);
  CLI::App& deletion = add_command(group, "delete", "Delete a snapshot permanently.", choice);
  add_snapshot_name(deletion, add_folder_options(deletion, delete_snapshot, "The folder", choice).name);
  CLI::App& hold = add_command(group, "hold",
                               "Protect a snapshot from deletion for some time. Not even administrators can delete a "
                               "held snapshot. A hold can be extended, but not shortened.",
                               choice);
  folder_op::HoldSnapshot& held = add_folder_options(hold, hold_snapshot, "The folder", choice);
  add_snapshot_name(hold, held.name);
  add_hold_time(hold, "--for", held.length, "How long from now, such as 90d or 1y; at most 3650 days")->required();
  add_snapshot_schedule(group, choice);
  add_snapshot_rollback(group, choice);
  CLI::App& diff = add_command(
      group, "diff", "List the paths that have changed since a snapshot. Each is marked as added, removed or modified.",
      choice);
  folder_op::CompareSnapshots& compare = add_folder_options(diff, compare_snapshots, "The folder", choice);
  add_snapshot_name(diff, compare.earlier);
  diff.add_option("later", compare.later, "Compare with this snapshot instead of the current contents")
      ->type_name("NAME");
}

}  // namespace mendfs::mend
