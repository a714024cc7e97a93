// `mend du`, `mend trash` and `mend versions`.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/folder_calls.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

using FolderAction = protocol::FolderRequest::Action;

struct FolderOptions {
  Target target;
  protocol::FolderRequest request;
  std::optional<std::uint64_t> version;
  bool as_json = false;
};

rpc::Struct members_of_list(const protocol::FolderReply& reply, bool are_versions) {
  rpc::Array entries;
  entries.reserve(reply.entries.size());
  for (const protocol::TrashEntry& entry : reply.entries) {
    rpc::Struct members = members_of_entry(reply, entry);
    if (are_versions) members["number"] = std::uint64_t{entries.size() + 1};
    entries.emplace_back(std::move(members));
  }
  rpc::Struct all{{"path", reply.path}, {"incomplete_until_ns", std::to_string(reply.incomplete_until)}};
  all[are_versions ? "versions" : "entries"] = std::move(entries);
  return all;
}

rpc::Struct members_of_reply(FolderAction action, const protocol::FolderReply& reply) {
  if (action == FolderAction::ListTrash || action == FolderAction::ListVersions)
    return members_of_list(reply, action == FolderAction::ListVersions);
  if (action == FolderAction::RestoreVersion) return members_of_entry(reply, reply.entries.at(0));
  rpc::Struct members = members_of_amount(reply);
  if (action == FolderAction::Measure) {
    members.merge(members_of_settings(reply));
    return members;
  }
  members["left"] = reply.left;
  if (action == FolderAction::EmptyTrash) return members;
  rpc::Array beside;
  beside.reserve(reply.beside.size());
  for (const protocol::FolderReply::Beside& one : reply.beside)
    beside.emplace_back(rpc::Struct{{"path", (reply.path == "/" ? "" : reply.path) + one.path}, {"name", one.name}});
  members["beside"] = std::move(beside);
  members["beside_count"] = reply.beside_count;
  return members;
}

std::string text_of_reply(const FolderOptions& options, const protocol::FolderReply& reply) {
  const std::string& path = options.target.path;
  switch (options.request.action) {
    case FolderAction::ListTrash:
      return describe_trash(path, reply);
    case FolderAction::ListVersions:
      return describe_versions(path, reply);
    case FolderAction::RestoreTrash:
      return describe_restore(path, reply, options.request.all);
    case FolderAction::RestoreVersion:
      return fmt::format("{}: version {} is back, as it was modified at {}. What it has replaced is version 1 now.\n",
                         as_one_line(path), options.request.version, moment_text(reply.entries.at(0).mtime));
    case FolderAction::EmptyTrash:
      return fmt::format("{}: dropped {}\n", as_one_line(path), amount_text(reply.amount)) +
             (reply.left > 0 ? fmt::format("The trash keeps {} of others.\n", count_of(reply.left, "name", "names"))
                             : "");
    default:
      return fmt::format("{}: {} ({} bytes)\n", as_one_line(path), amount_text(reply.amount), reply.amount.bytes) +
             describe_settings(reply);
  }
}

Task<Outcome> run_folder_command(Servers* servers, FolderOptions options) {
  if (options.version) {
    options.request.action = FolderAction::RestoreVersion;
    options.request.version = *options.version;
  }
  Result<protocol::FolderReply> reply = co_await ask_all_pages(servers, options.target, options.request);
  if (!reply.ok()) co_return complain(reply.error());
  const FolderAction action = options.request.action;
  if (action == FolderAction::ListTrash) std::ranges::sort(reply->entries, std::greater(), &protocol::TrashEntry::id);
  Outcome outcome;
  outcome.output = options.as_json ? print(to_json(members_of_reply(action, *reply))) : text_of_reply(options, *reply);
  co_return outcome;
}

/// `app` keeps the options.
FolderOptions& add_folder_options(CLI::App& app, FolderAction action, const std::string& about_path, Choice& choice) {
  auto options = std::make_shared<FolderOptions>();
  options->request.action = action;
  add_target(app, options->target, about_path, choice);
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) { return run_folder_command(&servers, *options); };
  });
  return *options;
}

}  // namespace

void add_folder_commands(CLI::App& group, Choice& choice) {
  CLI::App& du = add_command(group, "du", "Says at once how many bytes, files and folders are below a folder.", choice);
  add_folder_options(du, FolderAction::Measure, "The folder", choice);

  CLI::App& trash = *group.add_subcommand("trash", "Files that were deleted or replaced (mend set --trash)");
  trash.require_subcommand(1);
  CLI::App& listing = add_command(trash, "list",
                                  "Shows what the trash has of a path and all below it, the newest first: when it was "
                                  "deleted, by whom, from which mount. In a mount, users see their own files.",
                                  choice);
  add_folder_options(listing, FolderAction::ListTrash, "The file or folder", choice);
  CLI::App& restore = add_command(
      trash, "restore",
      "Undoes the last deletion of a file or in a folder: all that one process has deleted "
      "there, and others just before it. Nothing is replaced: where a name is taken, NAME.restored is made.",
      choice);
  FolderOptions& restoring = add_folder_options(restore, FolderAction::RestoreTrash, "The file or folder", choice);
  restore.add_flag("--all", restoring.request.all, "Also what was deleted there before the last deletion");
  CLI::App& empty = add_command(
      trash, "empty", "Drops what the trash has of a path and all below it, for good. Users drop their own.", choice);
  add_folder_options(empty, FolderAction::EmptyTrash, "The file or folder", choice);

  CLI::App& versions =
      add_command(group, "versions", "Lists the files that have had this name, numbered, the newest first.", choice);
  FolderOptions& listed = add_folder_options(versions, FolderAction::ListVersions, "The file", choice);
  versions.add_option("--restore", listed.version, "Give this version the name. The present file becomes a version")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX));
}

}  // namespace mendfs::mend
