#include "gateway/service/folder_routes.h"

#include <sys/stat.h>

#include <utility>

#include "gateway/site/home.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

namespace folder_op = protocol::folder_op;
using protocol::FolderReply;

double seconds_in(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }

std::string path_below(const Path& path, const std::string& rest) {
  return protocol::joined_path(to_string(path), rest);
}

/// JSON carries only UTF-8, so a name with other bytes can be reached only by this address.
std::string address_in_trash(const std::string& path) {
  std::string address = "/api/trash";
  for (const char byte : path) address.append(byte == '/' ? "/" : encode_percent(std::string_view(&byte, 1)));
  return address;
}

Json json_of_amount(const Path& path, const protocol::Amount& amount) {
  return {{"path", to_string(path)}, {"bytes", amount.bytes}, {"files", amount.files}, {"folders", amount.directories}};
}

Json json_of_entry(const Path& path, const protocol::TrashEntry& entry) {
  const char* const other = S_ISLNK(entry.mode) ? "symlink" : "other";
  return {{"path", path_below(path, entry.path)},
          {"type", S_ISREG(entry.mode)   ? "file"
                   : S_ISDIR(entry.mode) ? "folder"
                                         : other},
          {"size", entry.size},
          {"modified", seconds_in(entry.mtime)},
          {"uid", entry.uid},
          {"reason", protocol::to_string(entry.reason)},
          {"time", seconds_in(entry.time)},
          {"until", seconds_in(entry.until)},
          {"by", entry.by.uid == protocol::Actor::kUnknown ? Json() : Json(entry.by.uid)},
          {"client", entry.client},
          {"snapshot", entry.snapshot.empty() ? Json() : Json(entry.snapshot)}};
}

Task<Result<FolderReply>> ask_as_caller(Home& home, Path path, protocol::FolderOperation operation,
                                        std::string after = "") {
  protocol::FolderRequest request;
  request.operation = std::move(operation);
  request.is_admin = home.caller.is_admin();
  request.after = std::move(after);
  return home.tree.ask(std::move(path), std::move(request));
}

/// Returns 0 if the query names no version.
Result<std::uint64_t> version_number_in(const Request& request) {
  const std::optional<std::uint64_t> number = query_number(request.query, "number", 0);
  if (!number || (*number == 0 && query_value(request.query, "number")))
    return Error{ErrorCode::InvalidArgument, "\"number\" is that of a version, from 1 on"};
  return *number;
}

Answer tell_sums(Exchange&, Home& home, Path path) {
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, folder_op::Measure()));
  Json answer = json_of_amount(path, reply.amount);
  answer["quota_bytes"] = reply.quota_bytes;
  answer["quota_files"] = reply.quota_files;
  answer["trash_seconds"] = seconds_in(reply.trash);
  co_return json_reply(answer);
}

Answer list_trash(Exchange& exchange, Home& home, Path path) {
  const std::string after = query_value(exchange.request().query, "after").value_or("");
  MENDFS_CO_TRY(const FolderReply page, co_await ask_as_caller(home, path, folder_op::ListTrash(), after));
  Json answer;
  answer["path"] = to_string(path);
  answer["entries"] = Json::array();
  for (const protocol::TrashEntry& entry : page.entries) {
    Json described = json_of_entry(path, entry);
    described["url"] = address_in_trash(path_below(path, entry.path));
    answer["entries"].push_back(std::move(described));
  }
  answer["incomplete_until"] = seconds_in(page.incomplete_until);
  answer["next"] = page.next.empty() ? Json() : Json(page.next);
  co_return json_reply(answer);
}

Answer restore_from_trash(Exchange& exchange, Home& home, Path path) {
  const std::string all = query_value(exchange.request().query, "all").value_or("0");
  if (all != "0" && all != "1") co_return Error{ErrorCode::InvalidArgument, "\"all\" is 0 or 1"};
  const folder_op::RestoreTrash operation{.all = all == "1"};
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, operation));
  Json answer = json_of_amount(path, reply.amount);
  answer["beside"] = Json::array();
  for (const FolderReply::Beside& one : reply.beside)
    answer["beside"].push_back({{"path", path_below(path, one.path)}, {"name", one.name}});
  answer["beside_count"] = reply.beside_count;
  answer["left"] = reply.left;
  co_return json_reply(answer);
}

Answer empty_trash(Exchange&, Home& home, Path path) {
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, folder_op::EmptyTrash()));
  Json answer = json_of_amount(path, reply.amount);
  answer["left"] = reply.left;
  co_return json_reply(answer);
}

/// Answers the list of versions, or the bytes of the one that the query names.
Answer tell_versions(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY(const std::uint64_t number, version_number_in(exchange.request()));
  MENDFS_CO_TRY(const std::vector<protocol::TrashEntry> versions,
                co_await home.tree.versions(path, home.caller.is_admin()));
  if (number > versions.size()) co_return Error{ErrorCode::NotFound, "there is no version with this number"};
  if (number > 0) {
    MENDFS_CO_TRY(OpenFile file, co_await home.tree.open_version(versions[number - 1]));
    co_return co_await send_file(exchange, home.tree, std::move(file), path.back());
  }
  Json listed = Json::array();
  for (const protocol::TrashEntry& entry : versions) {
    Json described = json_of_entry(path, entry);
    described["number"] = listed.size() + 1;
    listed.push_back(std::move(described));
  }
  Json answer;
  answer["path"] = to_string(path);
  answer["versions"] = std::move(listed);
  co_return json_reply(answer);
}

Answer restore_version(Exchange& exchange, Home& home, Path path) {
  folder_op::RestoreVersion operation;
  MENDFS_CO_TRY(operation.version, version_number_in(exchange.request()));
  operation.snapshot = query_value(exchange.request().query, "snapshot").value_or("");
  if ((operation.version == 0) == operation.snapshot.empty())
    co_return Error{ErrorCode::InvalidArgument, "say which version to restore: ?number=1 or ?snapshot=monday"};
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, operation));
  co_return json_reply(json_of_entry(path, reply.entries.at(0)));
}

Json json_of_snapshot(const Path& path, const protocol::SnapshotInfo& snapshot) {
  Json answer = json_of_amount(path, snapshot.amount);
  answer["path"] = snapshot.is_inherited ? Json() : Json(path_below(path, snapshot.path));
  answer["name"] = snapshot.name;
  answer["time"] = seconds_in(snapshot.time);
  answer["pending"] = snapshot.is_pending;
  answer["scheduled"] = snapshot.is_scheduled;
  return answer;
}

Answer list_snapshots(Exchange& exchange, Home& home, Path path) {
  const std::string after = query_value(exchange.request().query, "after").value_or("");
  MENDFS_CO_TRY(const FolderReply page, co_await ask_as_caller(home, path, folder_op::ListSnapshots(), after));
  Json answer;
  answer["path"] = to_string(path);
  answer["snapshots"] = Json::array();
  for (const protocol::SnapshotInfo& snapshot : page.snapshots)
    answer["snapshots"].push_back(json_of_snapshot(path, snapshot));
  answer["schedule"]["hourly"] = page.schedule.hourly;
  answer["schedule"]["daily"] = page.schedule.daily;
  answer["schedule"]["weekly"] = page.schedule.weekly;
  answer["next"] = page.next.empty() ? Json() : Json(page.next);
  co_return json_reply(answer);
}

template <class Operation>
Answer change_snapshot(Exchange& exchange, Home& home, Path path) {
  const Operation operation{.name = query_value(exchange.request().query, "name").value_or("")};
  if (operation.name.empty()) co_return Error{ErrorCode::InvalidArgument, "name the snapshot: ?name=monday"};
  const Result<FolderReply> reply = co_await ask_as_caller(home, path, operation);
  // Too many snapshots are a conflict in HTTP, just as a name that is taken.
  if (reply.code() == ErrorCode::TooManyLinks) co_return Error{ErrorCode::Exists, reply.error().message};
  if (!reply.ok()) co_return reply.error();
  co_return json_reply(json_of_snapshot(path, reply->snapshots.at(0)));
}

}  // namespace

void add_folder_routes(Routes& routes, Tree& tree, Uploads& uploads) {
  const auto add = [&](const char* method, const char* pattern, Answer (*action)(Exchange&, Home&, Path)) {
    routes.add_for_users(method, pattern, in_home(tree, uploads, action));
  };
  add("GET", "/api/du/**", &tell_sums);
  add("GET", "/api/trash/**", &list_trash);
  add("POST", "/api/trash/**", &restore_from_trash);
  add("DELETE", "/api/trash/**", &empty_trash);
  add("GET", "/api/versions/**", &tell_versions);
  add("POST", "/api/versions/**", &restore_version);
  add("GET", "/api/snapshots/**", &list_snapshots);
  add("POST", "/api/snapshots/**", &change_snapshot<folder_op::CreateSnapshot>);
  add("DELETE", "/api/snapshots/**", &change_snapshot<folder_op::DeleteSnapshot>);
}

}  // namespace mendfs::gateway
