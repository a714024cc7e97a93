#include "gateway/service/folder_routes.h"

#include <utility>

#include "gateway/dav/whole_trees.h"
#include "gateway/service/folder_json.h"
#include "gateway/site/home.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

namespace folder_op = protocol::folder_op;
using protocol::FolderReply;

template <class View, class Content>
Reply reply_with(const Path& path, const Content& content) {
  return json_reply(folder_json::of(View{to_string(path), content}));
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
  co_return reply_with<folder_json::Sums>(path, reply);
}

Answer list_trash(Exchange& exchange, Home& home, Path path) {
  const std::string after = query_value(exchange.request().query, "after").value_or("");
  MENDFS_CO_TRY(const FolderReply page, co_await ask_as_caller(home, path, folder_op::ListTrash(), after));
  co_return reply_with<folder_json::Trash>(path, page);
}

Answer restore_from_trash(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  const std::string all = query_value(exchange.request().query, "all").value_or("0");
  if (all != "0" && all != "1") co_return Error{ErrorCode::InvalidArgument, "\"all\" is 0 or 1"};
  const folder_op::RestoreTrash operation{.all = all == "1"};
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, operation));
  co_return reply_with<folder_json::Restored>(path, reply);
}

Answer empty_trash(Exchange&, Home& home, Path path) {
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, folder_op::EmptyTrash()));
  co_return reply_with<folder_json::Emptied>(path, reply);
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
  co_return reply_with<folder_json::Versions>(path, versions);
}

Answer restore_version(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  folder_op::RestoreVersion operation;
  MENDFS_CO_TRY(operation.version, version_number_in(exchange.request()));
  operation.snapshot = query_value(exchange.request().query, "snapshot").value_or("");
  if ((operation.version == 0) == operation.snapshot.empty())
    co_return Error{ErrorCode::InvalidArgument, "say which version to restore: ?number=1 or ?snapshot=monday"};
  MENDFS_CO_TRY(const FolderReply reply, co_await ask_as_caller(home, path, operation));
  co_return reply_with<folder_json::Entry>(path, reply.entries.at(0));
}

Answer list_snapshots(Exchange& exchange, Home& home, Path path) {
  const std::string after = query_value(exchange.request().query, "after").value_or("");
  MENDFS_CO_TRY(const FolderReply page, co_await ask_as_caller(home, path, folder_op::ListSnapshots(), after));
  co_return reply_with<folder_json::Snapshots>(path, page);
}

template <class Operation>
Answer change_snapshot(Exchange& exchange, Home& home, Path path) {
  const Operation operation{.name = query_value(exchange.request().query, "name").value_or("")};
  if (operation.name.empty()) co_return Error{ErrorCode::InvalidArgument, "name the snapshot: ?name=monday"};
  const Result<FolderReply> reply = co_await ask_as_caller(home, path, operation);
  // Too many snapshots are a conflict in HTTP, just as a name that is taken.
  if (reply.code() == ErrorCode::TooManyLinks) co_return Error{ErrorCode::Exists, reply.error().message};
  if (!reply.ok()) co_return reply.error();
  co_return reply_with<folder_json::Snapshot>(path, reply->snapshots.at(0));
}

Answer create_snapshot(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  co_return co_await change_snapshot<folder_op::CreateSnapshot>(exchange, home, std::move(path));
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
  add("POST", "/api/snapshots/**", &create_snapshot);
  add("DELETE", "/api/snapshots/**", &change_snapshot<folder_op::DeleteSnapshot>);
}

}  // namespace mendfs::gateway
