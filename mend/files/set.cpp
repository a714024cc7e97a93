// `mend set`: how many copies there are of what is in a folder, its quota and its trash.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "answers/cluster_status.h"
#include "answers/files.h"
#include "answers/folder_settings.h"
#include "base/byte_size.h"
#include "base/text.h"
#include "block/inherited_settings.h"
#include "cli/quantities.h"
#include "cli/redundancy.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/folder_calls.h"
#include "mend/base/mounted_path.h"
#include "mend/files/folder_json.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

/// As people type it: 65536 is "64K".
std::string size_text(std::uint64_t size) {
  const char* unit = "";
  for (const char* larger : {"K", "M"})
    if (size >= 1024 && size % 1024 == 0) {
      size /= 1024;
      unit = larger;
    }
  return std::to_string(size) + unit;
}

struct SetOptions {
  std::string path;
  std::string path_in_mount;  // as it was typed, if that mount is to say who may set a quota or a trash
  cli::Redundancy wanted;
  std::optional<std::uint32_t> stripe_size;
  SettingValues inherited;
  protocol::FolderSettings settings;
  bool as_json = false;
  bool lists = false;
};

bool is_no_quota(std::string_view text) { return text == "off" || text == "none"; }

Result<std::uint64_t> parse_quota(std::string_view text) {
  return is_no_quota(text) ? Result<std::uint64_t>(0) : parse_byte_size(text);
}

Result<std::uint64_t> parse_quota_of_files(std::string_view text) {
  const std::optional<std::uint64_t> count = number_of(text);
  if (is_no_quota(text) || (count && *count <= INT64_MAX)) return count.value_or(0);
  return Error{ErrorCode::InvalidArgument, fmt::format("'{}' is no number of files, nor off", as_one_line(text))};
}

Result<std::uint32_t> parse_stripe(std::string_view text) {
  const Result<std::uint64_t> size = cli::parse_binary_size(text);
  if (size.ok() && std::has_single_bit(*size) && *size >= kBlockSizeMin && *size <= kStripeSizeMax)
    return static_cast<std::uint32_t>(*size);
  return Error{ErrorCode::InvalidArgument, "the stripe is 512, 1K, 2K, 4K, ... up to 64M"};
}

std::string option_of_setting(const SettingRow& row) {
  std::string option = std::string("--") + row.name;
  std::ranges::replace(option, '_', '-');
  return option;
}

void add_inherited_setting(CLI::App& app, const SettingRow& row, SettingValues& target) {
  std::vector<std::string> words;
  words.reserve(row.choices.size());
  for (const SettingChoice& choice : row.choices) words.emplace_back(choice.word);
  const auto check = [words](const std::string& text) {
    if (std::ranges::contains(words, text)) return std::string();
    return fmt::format("'{}' is neither {}", as_one_line(text), fmt::join(words, " nor "));
  };
  const auto take = [&target, row](const std::string& text) {
    for (const SettingChoice& choice : row.choices)
      if (text == choice.word) target[row.name] = choice.number;
  };
  app.add_option_function<std::string>(option_of_setting(row), take, row.help)
      ->check(CLI::Validator(check, ""))
      ->type_name(fmt::format("{}", fmt::join(words, "|")));
}

/// Returns a text such as "audit off" for each setting. A value that only a newer server knows is shown as a number.
std::vector<std::string> describe_inherited(const InheritedSettings& settings, bool explains) {
  std::vector<std::string> texts;
  for (const SettingRow& row : InheritedSettings::rows()) {
    const std::uint64_t number = settings.values().at(row.name);
    std::string value = std::to_string(number);
    for (const SettingChoice& choice : row.choices)
      if (choice.number == number) value = explains ? fmt::format("{}: {}", choice.word, choice.meaning) : choice.word;
    texts.push_back(fmt::format("{} {}", option_of_setting(row).substr(2), value));
  }
  return texts;
}

/// A user without the cluster key can ask only through a mount.
Target target_of(const SetOptions& options) {
  Target target;
  target.is_in_mount = !options.path_in_mount.empty();
  target.path = target.is_in_mount ? options.path_in_mount : options.path;
  return target;
}

/// Nothing: they were only asked about, and the metaserver cannot tell them yet.
Task<Result<std::optional<protocol::FolderReply>>> set_quota_and_trash(Servers* servers, SetOptions options) {
  const protocol::FolderSettings& wanted = options.settings;
  const bool is_change = wanted.quota_bytes || wanted.quota_files || wanted.trash;
  protocol::FolderOperation operation = folder_op::Measure();
  if (is_change) operation = folder_op::Set{wanted};
  if (!is_change) options.path_in_mount.clear();
  Result<protocol::FolderReply> reply = co_await ask_folder(servers, target_of(options), std::move(operation));
  if (reply.ok()) co_return std::optional(std::move(*reply));
  if (is_change || reply.code() == ErrorCode::Unavailable) co_return reply.error();
  co_return std::optional<protocol::FolderReply>();
}

std::string describe_retention(const protocol::FolderReply& reply, bool is_set) {
  if (reply.trash != 0) return fmt::format("trash: deleted files are kept for {}\n", time_span_text(reply.trash));
  return is_set ? "trash: off. What is in it stays until its time is over, or until mend trash empty.\n" : "";
}

/// Empty if the trash has the space to keep what it promises.
Task<std::string> warn_of_crowded_trash(Servers* servers) {
  const auto status = rpc::from_answer<answers::ClusterStatus>(co_await servers->ask("ring.status"));
  if (!status.ok()) co_return std::string("it is not known whether the trash has space: see mend status");
  const answers::TrashStatus& trash = status->trash;
  if (!trash.gives_way_to) co_return std::string();
  co_return fmt::format(
      "dataserver {} is almost out of space, so all but small files are purged from the trash early, "
      "some within seconds. Delete files, or add a dataserver",
      *trash.gives_way_to);
}

/// Returns a part of a sentence, or nothing if `used` fits. The difference is named because rounded sizes may look
/// equal.
std::string excess_over_quota(const protocol::FolderSettings& wanted, const protocol::Amount& used) {
  if (const std::uint64_t quota = wanted.quota_bytes.value_or(0); quota != 0 && quota < used.bytes)
    return fmt::format("{}, which is {} more than a quota of {}", bytes_text(used.bytes),
                       bytes_text(used.bytes - quota), bytes_text(quota));
  const std::uint64_t count = used.files + used.directories;
  if (const std::uint64_t quota = wanted.quota_files.value_or(0); quota != 0 && quota < count)
    return fmt::format("{} files and folders, which is more than a quota of {}", count, quota);
  return "";
}

/// Refuses what the metaserver would, before anything is changed.
Task<Result<void>> check_quota_and_trash(Servers* servers, SetOptions options) {
  const protocol::FolderSettings& wanted = options.settings;
  if (!wanted.quota_bytes && !wanted.quota_files && !wanted.trash) co_return Result<void>();
  MENDFS_CO_TRY(const protocol::FolderReply now,
                co_await ask_folder(servers, target_of(options), folder_op::Measure()));
  const std::string excess = excess_over_quota(wanted, now.amount);
  if (excess.empty()) co_return Result<void>();
  co_return Error{ErrorCode::Refused, fmt::format("{} already holds {}: choose a larger quota, or delete files first",
                                                  as_one_line(options.path), excess)};
}

/// Returns the lines about the migration of a folder whose copies or layout the command has set.
std::string describe_migration(const answers::Redundancy& before, const answers::Redundancy& now) {
  if (now.following == 0) return "";
  const auto layout_of = [](const answers::Redundancy& one) {
    return std::tuple(one.copies, one.write_min, one.block_size, one.stripe_size);
  };
  // The same values are set again to migrate files that were moved in with more copies.
  if (layout_of(before) == layout_of(now))
    return "The folder already had these settings. Only files that are stored differently, if any, are rewritten.\n";
  return "Existing files are migrated in the background. Clones share no blocks afterwards, so each takes its full "
         "size.\n"
         "Without options, this command shows the progress.\n";
}

Task<Outcome> set_redundancy(Servers* servers, SetOptions options) {
  const cli::Redundancy& wanted = options.wanted;
  const bool migrates = wanted.copies || wanted.write_min || wanted.block_size || options.stripe_size;
  const bool sets_storage = migrates || !options.inherited.empty();
  if (sets_storage || options.settings.quota_bytes || options.settings.quota_files) {
    const Result<void> fits = co_await check_quota_and_trash(servers, options);
    if (!fits.ok()) co_return complain(fits.error());
  }
  Result<answers::Redundancy> before = answers::Redundancy();
  if (sets_storage) {
    std::vector<rpc::Value> question{options.path, 0, 0, 0};
    before = rpc::from_answer<answers::Redundancy>(co_await servers->change("ns.set_redundancy", std::move(question)));
    if (!before.ok()) co_return complain(about(options.path, before.error()));
  }
  std::vector<rpc::Value> parameters{options.path, wanted.copies.value_or(0), wanted.write_min.value_or(0),
                                     wanted.block_size.value_or(0)};
  if (options.stripe_size || !options.inherited.empty()) parameters.emplace_back(options.stripe_size.value_or(0));
  if (!options.inherited.empty()) parameters.push_back(rpc::to_value(options.inherited));
  const auto answer = co_await servers->change("ns.set_redundancy", std::move(parameters));
  const auto kept = rpc::printable_answer<answers::Redundancy>(answer);
  if (!kept.ok()) co_return complain(about(options.path, kept.error()));
  const Result<std::optional<protocol::FolderReply>> limits = co_await set_quota_and_trash(servers, options);
  if (!limits.ok())
    co_return complain(
        {limits.code(), limits.error().message + (sets_storage ? "; only how files are kept was set" : "")});
  const std::optional<protocol::FolderReply>& folder = *limits;
  std::string trash_warning;
  if (folder && folder->trash != 0) trash_warning = co_await warn_of_crowded_trash(servers);
  if (options.as_json) {
    nlohmann::ordered_json all = to_json(*answer);
    if (!trash_warning.empty()) all["trash_warning"] = trash_warning;
    if (folder) all.update(to_json(rpc::to_value(SettingsJson{*folder})));
    co_return Outcome{kExitDone, print(all), ""};
  }
  std::string lines = fmt::format("{}: copies {}, write-min {}, block size {}: {}\n", options.path, kept->copies,
                                  kept->write_min, size_text(kept->block_size), kept->survives);
  const std::vector<std::string> others = describe_inherited(kept->inherited, true);
  lines += fmt::format("stripe {}, {}\n", size_text(kept->stripe_size), fmt::join(others, "\n"));
  if (folder) lines += describe_settings(*folder) + describe_retention(*folder, options.settings.trash.has_value());
  if (!trash_warning.empty()) lines += "warning: " + trash_warning + "\n";
  if (options.settings.quota_bytes == 0U) lines += "quota: off for bytes\n";
  if (options.settings.quota_files == 0U) lines += "quota: off for files and folders\n";
  // A setting such as the audit is passed on to subfolders as a migration is, but rewrites no file.
  const std::uint64_t following = sets_storage ? before->following : kept->following;
  if (migrates)
    lines += describe_migration(*before, *kept);
  else if (following > 0)
    lines += fmt::format("still migrating: {}\n", count_of(following, "folder", "folders"));
  for (const answers::UnmigratedFile& file : kept->waiting)
    lines += fmt::format("kept as before: {}: {}\n", file.path, file.reason);
  if (!kept->warning.empty()) lines += "warning: " + kept->warning + "\n";
  co_return Outcome{kExitDone, std::move(lines), ""};
}

std::string describe_own_settings(const answers::OwnSettings& own) {
  const auto span_text = [](std::int64_t seconds) { return time_span_text(seconds * 1'000'000'000); };
  const std::vector<std::string> others = describe_inherited(own.inherited, false);
  std::string line =
      fmt::format("{}: copies {}, write-min {}, block size {}, stripe {}, {}", as_one_line(own.path), own.copies,
                  own.write_min, size_text(own.block_size), size_text(own.stripe_size), fmt::join(others, ", "));
  if (own.quota_bytes) line += ", quota " + bytes_text(*own.quota_bytes);
  if (own.quota_files) line += ", quota " + count_of(*own.quota_files, "file", "files");
  if (own.trash_seconds) line += ", trash " + (*own.trash_seconds == 0 ? "off" : span_text(*own.trash_seconds));
  if (const std::optional<answers::SnapshotCounts>& kept = own.schedule) {
    line += fmt::format(", snapshots {} hourly, {} daily, {} weekly", kept->hourly, kept->daily, kept->weekly);
    if (kept->hold_seconds != 0) line += ", held for " + span_text(kept->hold_seconds);
  }
  return line + "\n";
}

Task<Outcome> list_own_settings(Servers* servers, SetOptions options) {
  std::string top = options.path;
  if (!top.empty()) {
    Target target;
    target.path = top;
    const Result<protocol::FolderReply> found = co_await ask_folder(servers, std::move(target), folder_op::Measure());
    if (!found.ok()) co_return complain(found.error());
    top = found->path;
  }
  if (!top.ends_with('/')) top += '/';
  std::vector<answers::OwnSettings> folders;
  std::string next;
  do {
    std::vector<rpc::Value> parameters;
    if (!next.empty()) parameters.emplace_back(next);
    const Result<rpc::Value> answer = co_await servers->ask("settings.list", std::move(parameters));
    Result<answers::OwnSettingsPage> page = rpc::from_answer<answers::OwnSettingsPage>(answer);
    if (!page.ok()) co_return complain(page.error());
    for (answers::OwnSettings& own : page->folders)
      if ((own.path + "/").starts_with(top)) folders.push_back(std::move(own));
    next = page->next;
  } while (!next.empty());
  std::ranges::sort(folders, {}, &answers::OwnSettings::path);
  if (options.as_json) {
    nlohmann::ordered_json all;
    all["folders"] = json_of_answer(folders);
    co_return Outcome{kExitDone, print(all), ""};
  }
  std::string lines;
  for (const answers::OwnSettings& own : folders) lines += describe_own_settings(own);
  if (lines.empty()) lines = "This folder and all below it inherit their settings.\n";
  co_return Outcome{kExitDone, std::move(lines), ""};
}

}  // namespace

void add_set(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<SetOptions>();
  CLI::App& app = add_command(group, "set",
                              "Show or change a folder's copies, quota and trash. Settings that you do not name stay "
                              "unchanged, and without options the command shows the current ones and which failures "
                              "the files survive. After a change of copies, block size or stripe, existing files are "
                              "migrated in the background. Clones then share no blocks, so each takes its full size.",
                              choice);
  cli::add_redundancy(app, options->wanted);
  add_parsed(app, "--stripe", options->stripe_size, &parse_stripe,
             "How many consecutive bytes of a file go to one dataserver: a power of two from one block up to 64M. It "
             "is 4M in an installed cluster, which suits hard disks, and one block in the original layout")
      ->type_name("SIZE");
  for (const SettingRow& row : InheritedSettings::rows()) add_inherited_setting(app, row, options->inherited);
  protocol::FolderSettings& settings = options->settings;
  add_parsed(app, "--trash", settings.trash, &parse_retention,
             "How long deleted and replaced files are kept, unless their space is needed: a duration such as 7d, off, "
             "or inherit (from the parent folder). It is 24h in an installed cluster")
      ->type_name("TIME");
  add_parsed(app, "--quota", settings.quota_bytes, &parse_quota,
             "Limit the total size of the files in the folder, such as 100G. 0 or off removes the limit")
      ->type_name("SIZE");
  add_parsed(app, "--quota-files", settings.quota_files, &parse_quota_of_files,
             "Limit the number of files and subfolders, such as 100k. 0 or off removes the limit")
      ->type_name("N");
  CLI::Option* list = app.add_flag("--list", options->lists,
                                   "List the folders with settings of their own: all, or those at and below PATH");
  for (const char* setting :
       {"--copies", "--write-min", "--block-size", "--stripe", "--trash", "--quota", "--quota-files"})
    list->excludes(setting);
  for (const SettingRow& row : InheritedSettings::rows()) list->excludes(option_of_setting(row));
  app.add_flag("--json", options->as_json, "Print JSON");
  add_path(app, "path", options->path, "The folder: a path in a mount, or /folder from the root of the filesystem",
           choice)
      ->check(refusal_of_local_path);
  app.callback([options, &choice] {
    if (options->lists) {
      choice.run = [options](Servers& servers) { return list_own_settings(&servers, *options); };
      return;
    }
    if (choice.path == nullptr) {
      choice.run_alone = [] { return Outcome{kExitNoAnswer, "", "path is required: name a folder, or use --list"}; };
      return;
    }
    if (!mount_around(options->path).empty()) options->path_in_mount = options->path;
    choice.run = [options, &choice](Servers& servers) {
      if (choice.has_key) options->path_in_mount.clear();
      return set_redundancy(&servers, *options);
    };
  });
}

}  // namespace mendfs::mend
