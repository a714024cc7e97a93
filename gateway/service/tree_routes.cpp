#include "gateway/service/tree_routes.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <utility>

#include "gateway/dav/whole_trees.h"
#include "gateway/service/folder_json.h"
#include "gateway/site/home.h"
#include "gateway/site/overwrite.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

constexpr std::string_view kTreePrefix = "/fs";
constexpr std::uint32_t kPageDefault = 100;

std::string address_of(const Path& path) {
  std::string address(kTreePrefix);
  for (const std::string& name : path) address.append("/").append(encode_percent(name));
  return address;
}

Json describe(const protocol::Attributes& attributes) {
  return {{"type", folder_json::type_of(attributes.mode)},
          {"size", attributes.size},
          {"modified", folder_json::seconds_in(attributes.mtime)},
          {"mode", fmt::format("{:04o}", attributes.mode & 07777)},
          {"uid", attributes.uid},
          {"gid", attributes.gid},
          {"etag", tag_of(attributes)}};
}

Answer list_folder(const Request* request, Tree* tree, Path path, Validators validators) {
  const std::optional<std::uint64_t> after = query_number(request->query, "after", 0);
  const std::optional<std::uint64_t> limit = query_number(request->query, "limit", kPageDefault);
  if (!after || !limit || *limit == 0 || *limit > protocol::kDirectoryPageMax)
    co_return Error{ErrorCode::InvalidArgument,
                    "\"limit\" is a number from 1 to 1024, and \"after\" one that was given"};
  MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                co_await tree->list(path, *after, static_cast<std::uint32_t>(*limit)));
  // A page has the sizes of files, which change while the folder does not: only "*" says that a client has it.
  const Condition condition = condition_of(*request);
  MENDFS_CO_TRY_VOID(condition.is_known(validators));
  if (condition.wants_new()) co_return Reply{304, {}, ""};
  const std::string address = address_of(path) + "/";
  Json entries = Json::array();
  for (const protocol::Dentry& entry : page.entries) {
    Json described = {{"name", entry.name}, {"url", address + encode_percent(entry.name)}};
    described.update(describe(entry.attributes));
    entries.push_back(std::move(described));
  }
  Json answer = {{"path", to_string(path)}, {"entries", std::move(entries)}};
  const bool has_more = !page.end && !page.entries.empty();
  answer["next"] = has_more ? Json(std::to_string(page.entries.back().cookie)) : Json();
  co_return json_reply(answer);
}

Answer get(Exchange& exchange, Home& home, Path path) {
  Tree* const tree = &home.tree;
  MENDFS_CO_TRY(const protocol::Attributes found, co_await tree->find(path));
  if (S_ISDIR(found.mode))
    co_return co_await list_folder(&exchange.request(), tree, std::move(path), validators_of(found));
  MENDFS_CO_TRY(OpenFile file, co_await tree->open(path));
  co_return co_await send_file(exchange, *tree, std::move(file), path.back());
}

Answer put(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  if (exchange.request().find("Content-Range"))
    co_return error_reply(400, "A file is replaced as a whole: PUT takes no Content-Range.");
  const std::string address = address_of(path);
  Condition condition = condition_of(exchange.request());
  MENDFS_CO_TRY(const Stored stored, co_await home.uploads.store(std::move(path), exchange, std::move(condition)));
  Json described = {{"url", address}};
  described.update(describe(stored.attributes));
  co_return json_reply(described, stored.is_new ? 201 : 200)
      .with("ETag", tag_of(stored.attributes))
      .with("Location", address);
}

Answer remove(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(co_await home.tree.remove(std::move(path), condition_of(exchange.request())));
  co_return Reply{204, {}, ""};
}

Answer make_folder(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  const Request& request = exchange.request();
  if (request.body_size != 0) co_return error_reply(415, "MKCOL takes no body.");
  const std::string address = address_of(path);
  const Result<protocol::Attributes> made = co_await home.tree.make_directory(std::move(path), condition_of(request));
  if (made.code() == ErrorCode::Exists)
    co_return error_reply(405, "The name is taken.").with("Allow", "GET, HEAD, PUT, DELETE, MOVE");
  if (made.code() == ErrorCode::NotFound) co_return error_reply(409, "What the folder is to be in does not exist.");
  if (!made) co_return made.error();
  co_return json_reply(describe(*made), 201).with("Location", address);
}

/// A path, or a whole URL: Guard has seen to it that this is the host.
Result<Path> destination_of(const Request& request) {
  const std::string path = split_target(request.find("Destination").value_or("")).path;
  if (!path.starts_with(std::string(kTreePrefix) + "/"))
    return Error{ErrorCode::InvalidArgument, "the field Destination names the new path, such as /fs/docs/new.txt"};
  return names_in(std::string_view(path).substr(kTreePrefix.size()));
}

Answer move(Exchange& exchange, Home& home, Path path) {
  MENDFS_CO_TRY_VOID(dav::check_is_shown(path));
  const Request& request = exchange.request();
  MENDFS_CO_TRY(Path to, destination_of(request));
  MENDFS_CO_TRY_VOID(dav::check_is_shown(to));
  MENDFS_CO_TRY(const Tree::Replace replace, overwrite_of(request));
  const std::string address = address_of(to);
  const Result<bool> replaced = co_await home.tree.move(std::move(path), std::move(to), replace, condition_of(request));
  if (replaced.code() == ErrorCode::Exists) co_return error_reply(412, "The new name is taken.");
  if (!replaced) co_return replaced.error();
  co_return Reply{*replaced ? 204u : 201u, {{"Location", address}}, ""};
}

}  // namespace

void add_tree_routes(Routes& routes, Tree& tree, Uploads& uploads) {
  const auto add = [&](const char* method, Answer (*action)(Exchange&, Home&, Path)) {
    routes.add_for_users(method, "/fs/**", in_home(tree, uploads, action));
  };
  add("GET", &get);
  add("PUT", &put);
  add("DELETE", &remove);
  add("MKCOL", &make_folder);
  add("MOVE", &move);
}

}  // namespace mendfs::gateway
