#include "mend/files/folder_text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <pwd.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <map>

#include "base/text.h"
#include "cli/quantities.h"
#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

using protocol::FolderReply;
using protocol::joined_path;
using protocol::TrashEntry;

constexpr std::int64_t kNanosecondsInSecond = 1'000'000'000;

struct TimeUnit {
  std::int64_t seconds;
  const char* name;
};
constexpr std::array kTimeUnits{TimeUnit{604'800, "week"}, TimeUnit{86'400, "day"}, TimeUnit{3600, "hour"},
                                TimeUnit{60, "minute"}, TimeUnit{1, "second"}};

std::string size_of_entry(const TrashEntry& entry) {
  if (S_ISREG(entry.mode)) return bytes_text(entry.size);
  return S_ISDIR(entry.mode) ? "folder" : kind_of_mode(entry.mode);
}

std::string gaps_text(const FolderReply& reply) {
  // An older gap has expired by now anyway.
  const std::int64_t now = std::time(nullptr) * kNanosecondsInSecond;
  if (reply.incomplete_until == 0 || reply.incomplete_until < now - reply.trash) return "";
  return fmt::format("Space was short: files that were deleted before {} may have been purged early.\n",
                     moment_text(reply.incomplete_until));
}

std::string no_trash_text(const std::string& path, const FolderReply& reply) {
  if (reply.trash != 0) return "";
  return fmt::format("No trash is set for {}: mend set --trash 24h FOLDER\n", as_one_line(path));
}

}  // namespace

rpc::Value json_number(std::uint64_t number) {
  return number > INT32_MAX ? rpc::Value(std::to_string(number)) : rpc::Value(number);
}

std::string user_name(std::uint32_t uid) {
  static std::map<std::uint32_t, std::string> known{{protocol::Actor::kUnknown, "?"}};
  const auto [entry, is_new] = known.try_emplace(uid);
  if (is_new) {
    const passwd* user = ::getpwuid(uid);
    entry->second = user != nullptr ? as_one_line(user->pw_name) : std::to_string(uid);
  }
  return entry->second;
}

const char* kind_of_mode(std::uint32_t mode) {
  if (S_ISREG(mode)) return "file";
  if (S_ISDIR(mode)) return "directory";
  return S_ISLNK(mode) ? "symlink" : "other";
}

const char* change_text(protocol::PathChange::Kind kind) {
  if (kind == protocol::PathChange::Kind::Added) return "added";
  return kind == protocol::PathChange::Kind::Removed ? "removed" : "modified";
}

Result<std::int64_t> parse_retention(std::string_view text) {
  if (text == "off") return std::int64_t{0};
  if (text == "inherit") return protocol::FolderSettings::kInherit;
  MENDFS_TRY(const std::chrono::nanoseconds duration, cli::parse_duration(text));
  if (duration.count() <= protocol::FolderSettings::kTrashMax) return duration.count();
  return Error{ErrorCode::InvalidArgument, fmt::format("'{}' is too long: the limit is 3650 days", as_one_line(text))};
}

std::string time_span_text(std::int64_t nanoseconds) {
  const std::int64_t seconds = nanoseconds / kNanosecondsInSecond;
  // People set "24 hours", so it is not shown as "1 day".
  const auto fits = [&](const TimeUnit& unit) { return seconds % unit.seconds == 0 && seconds >= 2 * unit.seconds; };
  const auto found = std::find_if(kTimeUnits.begin() + 1, kTimeUnits.end() - 1, fits);
  const std::string name = found->name;
  return count_of(seconds / found->seconds, name, name + "s");
}

std::string moment_text(std::int64_t nanoseconds) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S}", fmt::localtime(std::time_t{nanoseconds / kNanosecondsInSecond}));
}

std::string bytes_text(std::uint64_t size) {
  if (size < 1024) return fmt::format("{} B", size);
  double scaled = static_cast<double>(size) / 1024;
  const char* letter = "KMGTPE";
  for (; scaled >= 1024; scaled /= 1024) ++letter;
  return fmt::format("{:.1f} {}iB", scaled, *letter);
}

std::string amount_text(const protocol::Amount& amount) {
  return fmt::format("{}, {}, {}", count_of(amount.files, "file", "files"),
                     count_of(amount.directories, "folder", "folders"), bytes_text(amount.bytes));
}

std::string describe_settings(const FolderReply& reply) {
  const protocol::Amount& used = reply.amount;
  std::string lines;
  if (reply.quota_bytes != 0)
    lines += fmt::format("quota: {} of {} used\n", bytes_text(used.bytes), bytes_text(reply.quota_bytes));
  if (reply.quota_files != 0)
    lines += fmt::format("quota: {} of {} files and folders used\n", used.files + used.directories, reply.quota_files);
  return lines;
}

std::string describe_trash(const std::string& path, const FolderReply& reply) {
  if (reply.entries.empty())
    return fmt::format("The trash has nothing of {}.\n", as_one_line(path)) + no_trash_text(path, reply) +
           gaps_text(reply);
  std::size_t client_width = 4;
  for (const TrashEntry& entry : reply.entries) client_width = std::max(client_width, as_one_line(entry.client).size());
  const auto line = [&](const auto& when, const auto& how, const auto& by, const auto& from, const auto& size,
                        const auto& name) {
    return fmt::format("{:<19}  {:<9}  {:<8}  {:<{}}  {:>10}  {}\n", when, how, by, from, client_width, size, name);
  };
  std::string lines = line("when", "how", "by", "from", "size", "path");
  for (const TrashEntry& entry : reply.entries)
    lines += line(moment_text(entry.time), to_string(entry.reason), user_name(entry.by.uid), as_one_line(entry.client),
                  size_of_entry(entry), as_one_line(joined_path(path, entry.path)));
  return lines + gaps_text(reply);
}

std::string describe_restore(const std::string& path, const FolderReply& reply, bool was_all,
                             const std::optional<std::string>& to) {
  std::string lines = fmt::format("{}: restored {}{}\n", as_one_line(path), amount_text(reply.amount),
                                  to ? " into " + as_one_line(*to) : "");
  for (const FolderReply::Beside& beside : reply.beside)
    lines += fmt::format("{} is taken{}: restored beside it as {}\n", as_one_line(joined_path(path, beside.path)),
                         to ? " there" : "", as_one_line(beside.name));
  if (reply.beside_count > reply.beside.size())
    lines += fmt::format("And {} more, each with .restored in its name.\n", reply.beside_count - reply.beside.size());
  if (reply.left > 0)
    lines += fmt::format(
        "{} in the trash, from earlier deletions. {} {}\n", count_of(reply.left, "item stays", "items stay"),
        was_all ? "To see what they are: mend trash list" : "To get all back: mend trash restore --all",
        as_one_line(path) + (to && !was_all ? " --to " + as_one_line(*to) : ""));
  return lines + gaps_text(reply);
}

std::string describe_plan(const std::string& path, const FolderReply& reply) {
  std::string lines = fmt::format("{}: would restore {}\n", as_one_line(path), amount_text(reply.amount));
  for (const TrashEntry& entry : reply.entries) lines += as_one_line(joined_path(path, entry.path)) + "\n";
  if (reply.amount.files > reply.entries.size())
    lines += fmt::format("And {} more.\n", reply.amount.files - reply.entries.size());
  if (reply.beside_count > 0)
    lines += fmt::format("{} taken, and would get .restored at the end.\n",
                         count_of(reply.beside_count, "name is", "names are"));
  return lines + gaps_text(reply);
}

std::string describe_versions(const std::string& path, const FolderReply& reply) {
  if (reply.entries.empty())
    return fmt::format("{} has no earlier version.\n", as_one_line(path)) + no_trash_text(path, reply);
  std::string lines = fmt::format("{:>3}  {:<19}  {:>10}  {}\n", "", "modified", "size", "why it is kept");
  std::size_t number = 0;
  for (const TrashEntry& entry : reply.entries) {
    lines += fmt::format("{:>3}  {}  {:>10}  ", ++number, moment_text(entry.mtime), size_of_entry(entry));
    if (!entry.snapshot.empty())
      lines += fmt::format("in snapshot {} of {}\n", as_one_line(entry.snapshot), moment_text(entry.time));
    else
      lines += fmt::format("{} at {} by {} from {}\n", to_string(entry.reason), moment_text(entry.time),
                           user_name(entry.by.uid), as_one_line(entry.client));
  }
  return lines;
}

}  // namespace mendfs::mend
