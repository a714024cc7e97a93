// `mend snapshot`.
#include <fmt/core.h>

#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/folder_calls.h"
#include "mend/files/folder_text.h"
#include "rpc/arguments.h"

namespace mendfs::mend {
namespace {

using SnapshotAction = protocol::FolderRequest::Action;

struct SnapshotOptions {
  Target target;
  protocol::FolderRequest request;
  std::optional<std::uint32_t> hourly;
  std::optional<std::uint32_t> daily;
  std::optional<std::uint32_t> weekly;
  bool is_off = false;
  bool as_json = false;
};

const char* word_for(protocol::PathChange::Kind kind) {
  constexpr std::array kWords{"added", "removed", "modified"};
  return kWords.at(static_cast<std::size_t>(kind));
}

rpc::Struct members_of_snapshot(const protocol::FolderReply& reply, const protocol::SnapshotInfo& snapshot) {
  rpc::Struct members{{"name", snapshot.name},
                      {"time_ns", std::to_string(snapshot.time)},
                      {"pending", snapshot.is_pending},
                      {"scheduled", snapshot.is_scheduled},
                      {"inherited", snapshot.is_inherited}};
  if (snapshot.is_inherited) return members;
  if (snapshot.frees) members["frees_bytes"] = *snapshot.frees;
  protocol::FolderReply own;
  own.path = (reply.path == "/" && !snapshot.path.empty() ? "" : reply.path) + snapshot.path;
  own.amount = snapshot.amount;
  members.merge(members_of_amount(own));
  return members;
}

rpc::Struct members_of_snapshots(SnapshotAction action, const protocol::FolderReply& reply) {
  const protocol::Schedule& kept = reply.schedule;
  rpc::Struct schedule{{"hourly", kept.hourly}, {"daily", kept.daily}, {"weekly", kept.weekly}};
  rpc::Array listed;
  if (action == SnapshotAction::ScheduleSnapshots) {
    schedule["path"] = reply.path;
    return schedule;
  }
  if (action == SnapshotAction::ListSnapshots) {
    for (const protocol::SnapshotInfo& snapshot : reply.snapshots)
      listed.emplace_back(members_of_snapshot(reply, snapshot));
    rpc::Struct all{{"path", reply.path}, {"snapshots", std::move(listed)}, {"schedule", std::move(schedule)}};
    if (reply.held_by_snapshots) all["held_bytes"] = *reply.held_by_snapshots;
    return all;
  }
  if (action != SnapshotAction::CompareSnapshots) return members_of_snapshot(reply, reply.snapshots.at(0));
  for (const protocol::PathChange& change : reply.changes)
    listed.emplace_back(rpc::Struct{{"path", rpc::text_or_bytes(change.path)},
                                    {"change", word_for(change.kind)},
                                    {"type", kind_of_mode(change.mode)}});
  return {{"path", reply.path}, {"changes", std::move(listed)}, {"unreadable_folders", reply.left}};
}

std::string schedule_text(const protocol::Schedule& schedule) {
  std::string kept;
  for (const auto& [count, word] :
       {std::pair(schedule.hourly, "hourly"), std::pair(schedule.daily, "daily"), std::pair(schedule.weekly, "weekly")})
    if (count > 0) kept += fmt::format("{}{} {}", kept.empty() ? "" : ", ", count, word);
  return kept.empty() ? "no snapshots are scheduled" : "the schedule keeps " + kept;
}

std::string describe_snapshots(const std::string& path, const protocol::FolderReply& reply) {
  std::string lines = reply.snapshots.empty() ? path + " has no snapshot.\n" : "";
  for (const protocol::SnapshotInfo& snapshot : reply.snapshots) {
    std::string what = snapshot.is_inherited ? "of a folder above" : amount_text(snapshot.amount);
    if (!snapshot.path.empty()) what += ", of " + (path == "/" ? "" : path) + as_one_line(snapshot.path);
    if (snapshot.frees) what += "; deleting it frees about " + bytes_text(*snapshot.frees);
    lines += fmt::format("{}  {:<24}  {}{}\n", moment_text(snapshot.time), as_one_line(snapshot.name), what,
                         snapshot.is_pending ? "  (pending: it waits for a dataserver)" : "");
  }
  if (const std::uint64_t held = reply.held_by_snapshots.value_or(0); held > 0 && !reply.snapshots.empty())
    lines += fmt::format("All snapshots of the filesystem hold about {}. What several have is freed with the last.\n",
                         bytes_text(held));
  return reply.schedule.count() == 0 ? lines : fmt::format("{}{}: {}.\n", lines, path, schedule_text(reply.schedule));
}

std::string text_of_snapshots(const SnapshotOptions& options, const protocol::FolderReply& reply) {
  const std::string path = as_one_line(options.target.path);
  const std::string name = as_one_line(options.request.snapshot);
  std::string lines;
  switch (options.request.action) {
    case SnapshotAction::ListSnapshots:
      return describe_snapshots(path, reply);
    case SnapshotAction::ScheduleSnapshots:
      return fmt::format("{}: {}.\n", path, schedule_text(reply.schedule));
    case SnapshotAction::DeleteSnapshot:
      return fmt::format("{}: snapshot {} is deleted. Its space is freed in the background.\n", path, name);
    case SnapshotAction::CreateSnapshot:
      return fmt::format(
          "{}/.snap/{}: {}\n{}", path == "/" ? "" : path, name, amount_text(reply.snapshots.at(0).amount),
          reply.snapshots.at(0).is_pending
              ? "Its moment is fixed, but it is pending: it appears when a dataserver is back. See mend status.\n"
              : "");
    default:
      for (const protocol::PathChange& change : reply.changes)
        lines += fmt::format("{:<8}  {}\n", word_for(change.kind), as_one_line(change.path));
      return lines;
  }
}

Task<Outcome> run_snapshot_command(Servers* servers, SnapshotOptions options) {
  protocol::FolderRequest request = options.request;
  request.schedule = {options.hourly.value_or(0), options.daily.value_or(0), options.weekly.value_or(0)};
  const bool sets = options.hourly || options.daily || options.weekly || options.is_off;
  if (request.action == SnapshotAction::ScheduleSnapshots && !sets) request.action = SnapshotAction::ListSnapshots;
  const Result<protocol::FolderReply> reply = co_await ask_all_pages(servers, options.target, std::move(request));
  if (!reply.ok()) co_return complain(reply.error());
  Outcome outcome;
  outcome.output = options.as_json ? print(to_json(members_of_snapshots(options.request.action, *reply)))
                                   : text_of_snapshots(options, *reply);
  if (reply->left > 0)
    outcome.complaint = fmt::format("passed over {} that you may not read", count_of(reply->left, "folder", "folders"));
  co_return outcome;
}

/// `app` keeps the options.
SnapshotOptions& add_snapshot_options(CLI::App& app, SnapshotAction action, Choice& choice) {
  auto options = std::make_shared<SnapshotOptions>();
  options->request.action = action;
  add_target(app, options->target, "The folder", choice);
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) { return run_snapshot_command(&servers, *options); };
  });
  return *options;
}

void add_snapshot_schedule(CLI::App& group, Choice& choice) {
  CLI::App& app = add_command(group, "schedule",
                              "Has snapshots of a folder taken and deleted by the clock, the first one now. Replaces "
                              "the schedule that it has. Without an option: shows it.",
                              choice);
  SnapshotOptions& options = add_snapshot_options(app, SnapshotAction::ScheduleSnapshots, choice);
  CLI::Option* const off = app.add_flag("--off", options.is_off, "Take no more. Those that are there stay");
  const auto add_count = [&](const char* flag, std::optional<std::uint32_t>& count, const char* periods) {
    app.add_option(flag, count, fmt::format("Keep one of each of the last N {}", periods))
        ->type_name("N")
        ->check(CLI::Range(std::uint64_t{0}, protocol::Schedule::kCountMax))
        ->excludes(off);
  };
  add_count("--hourly", options.hourly, "hours");
  add_count("--daily", options.daily, "days");
  add_count("--weekly", options.weekly, "weeks");
}

}  // namespace

void add_snapshot(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("snapshot", "A folder as it was at one moment, read-only in FOLDER/.snap/NAME");
  group.require_subcommand(1);
  const auto add_named = [&](const char* command, SnapshotAction action, const char* description) {
    CLI::App& added = add_command(group, command, description, choice);
    SnapshotOptions& options = add_snapshot_options(added, action, choice);
    added.add_option("name", options.request.snapshot, "The snapshot")->type_name("NAME")->required();
    return std::pair(&added, &options);
  };
  add_named("create", SnapshotAction::CreateSnapshot, "Takes a snapshot of a folder and all below it, at once.");
  CLI::App& listing =
      add_command(group, "list", "Shows the snapshots that have a folder, and those of the folders below it.", choice);
  add_snapshot_options(listing, SnapshotAction::ListSnapshots, choice);
  add_named("delete", SnapshotAction::DeleteSnapshot, "Deletes a snapshot, for good.");
  add_snapshot_schedule(group, choice);
  const auto [diff, options] = add_named("diff", SnapshotAction::CompareSnapshots,
                                         "Lists the paths that were added, removed or modified since a snapshot.");
  diff->add_option("later", options->request.later_snapshot, "Up to this snapshot, and not up to now")
      ->type_name("NAME");
}

}  // namespace mendfs::mend
