// `mend du`, `mend trash` and `mend versions`.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/files/folder_command.h"
#include "mend/files/folder_json.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

using protocol::FolderReply;

Task<Outcome> show_sums(FolderCommand command, folder_op::Measure measure) {
  const Result<FolderReply> reply = co_await command.ask(measure);
  if (!reply.ok()) co_return complain(reply.error());
  const std::string sums = fmt::format("{}: {} ({} bytes)\n", as_one_line(command.target.path),
                                       amount_text(reply->amount), reply->amount.bytes);
  co_return command.done(SumsJson{*reply}, sums + describe_settings(*reply));
}

Task<Outcome> list_trash(FolderCommand command, folder_op::ListTrash listing) {
  Result<FolderReply> reply = co_await command.ask(listing);
  if (!reply.ok()) co_return complain(reply.error());
  std::ranges::sort(reply->entries, std::greater(), &protocol::TrashEntry::id);
  co_return command.done(TrashJson{*reply}, describe_trash(command.target.path, *reply));
}

struct TrashRestoreOptions {
  bool all = false;
  bool is_dry_run = false;
  std::optional<std::string> to;
};

Task<Outcome> restore_from_trash(FolderCommand command, TrashRestoreOptions options) {
  protocol::FolderOperation operation = folder_op::RestoreTrash{options.all};
  if (options.to) operation = folder_op::RestoreTrashTo{options.all, *options.to};
  if (options.is_dry_run) operation = folder_op::PlanRestore{options.all, options.to};
  const Result<FolderReply> reply = co_await command.ask(std::move(operation));
  if (!reply.ok()) co_return complain(reply.error());
  const std::string& path = command.target.path;
  if (options.is_dry_run) co_return command.done(PlannedJson{*reply}, describe_plan(path, *reply));
  co_return command.done(RestoredJson{*reply}, describe_restore(path, *reply, options.all, options.to));
}

Task<Outcome> empty_trash(FolderCommand command, folder_op::EmptyTrash empty) {
  const Result<FolderReply> reply = co_await command.ask(empty);
  if (!reply.ok()) co_return complain(reply.error());
  std::string lines = fmt::format("{}: purged {}\n", as_one_line(command.target.path), amount_text(reply->amount));
  if (reply->left > 0)
    lines += fmt::format("The trash still has {} of other users.\n", count_of(reply->left, "item", "items"));
  co_return command.done(EmptiedJson{*reply}, std::move(lines));
}

Task<Outcome> list_versions(FolderCommand command, folder_op::ListVersions listing) {
  const Result<FolderReply> reply = co_await command.ask(listing);
  if (!reply.ok()) co_return complain(reply.error());
  co_return command.done(VersionsJson{*reply}, describe_versions(command.target.path, *reply));
}

Task<Outcome> restore_version(FolderCommand command, folder_op::RestoreVersion restore) {
  const Result<FolderReply> reply = co_await command.ask(restore);
  if (!reply.ok()) co_return complain(reply.error());
  const protocol::TrashEntry& entry = reply->entries.at(0);
  std::string line =
      fmt::format("{}: version {} is back, as it was modified at {}. The replaced content is now version 1.\n",
                  as_one_line(command.target.path), restore.version, moment_text(entry.mtime));
  co_return command.done(TrashEntryJson{*reply, entry}, std::move(line));
}

Task<Outcome> list_or_restore_versions(FolderCommand command, std::optional<std::uint64_t> to_restore) {
  if (to_restore) return restore_version(std::move(command), {*to_restore});
  return list_versions(std::move(command), {});
}

}  // namespace

void add_folder_commands(CLI::App& group, Choice& choice) {
  CLI::App& du = add_command(group, "du", "Show a folder's total size and number of files, instantly.", choice);
  add_folder_options(du, show_sums, "The folder", choice);

  CLI::App& trash = *group.add_subcommand(
      "trash", "List, restore or purge deleted files. \"mend set --trash\" sets how long they are kept.");
  trash.require_subcommand(1);
  CLI::App& listing =
      add_command(trash, "list",
                  "List the deleted files at or below a path, newest first. Each line shows when the file was deleted, "
                  "by whom, and from which mount. Ordinary users see only their own files.",
                  choice);
  add_folder_options(listing, list_trash, "The file or folder", choice);
  CLI::App& restore =
      add_command(trash, "restore",
                  "Undo the last deletion of a file, or within a folder. One deletion is everything that one process "
                  "deleted there, including what other processes deleted just before. Existing files are never "
                  "overwritten: if a name is taken, the file is restored as NAME.restored.",
                  choice);
  auto& restoring = add_folder_options(restore, restore_from_trash, "The file or folder", choice);
  restore.add_flag("--all", restoring.all, "Also undo all earlier deletions");
  restore.add_flag("--dry-run", restoring.is_dry_run, "Only show what would be restored");
  restore.add_option("--to", restoring.to, "Restore into this existing folder instead of the original one")
      ->type_name("FOLDER");
  CLI::App& empty = add_command(
      trash, "empty",
      "Permanently purge the deleted files at or below a path. Ordinary users purge only their own files.", choice);
  add_folder_options(empty, empty_trash, "The file or folder", choice);

  CLI::App& versions = add_command(group, "versions",
                                   "List or restore earlier versions of a file. The versions come from the trash and "
                                   "from snapshots, and are numbered with the newest first.",
                                   choice);
  auto& to_restore = add_folder_options(versions, list_or_restore_versions, "The file", choice);
  versions.add_option("--restore", to_restore, "Restore version N. The current file is kept as a version")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX));
}

}  // namespace mendfs::mend
