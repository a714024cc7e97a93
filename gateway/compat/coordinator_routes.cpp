#include "gateway/compat/coordinator_routes.h"

#include <fmt/core.h>

#include <utility>

#include "gateway/compat/pages.h"
#include "gateway/files/file_list.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

using Urls = std::vector<std::string>;

/// Where each node is, as whoever asks can reach it: its own port of the gateway, or the dataserver. By slot: "" for
/// one that has left.
Task<Result<Urls>> node_urls(const Request* request, Backend* backend) {
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await backend->cluster.dataservers());
  const std::string authority = request->find("Host").value_or("127.0.0.1");
  const std::size_t bracket = authority.find(']');
  const std::string host = authority.substr(0, authority.find(':', bracket == std::string::npos ? 0 : bracket));
  Urls urls;
  for (std::size_t slot = 0; slot < servers.size(); ++slot) {
    const bool has_port = slot < backend->node_ports.size();
    const std::string place =
        has_port ? fmt::format("{}:{}", host, backend->node_ports[slot]) : to_string(servers[slot]);
    urls.push_back(servers[slot].port == 0 ? std::string() : "http://" + place);
  }
  co_return urls;
}

Json urls_of(const Backend& backend, const protocol::Attributes& file, const Urls& nodes) {
  Json urls = Json::array();
  for (const std::uint32_t slot : slots_of(backend, file, 0, file.size))
    if (slot < nodes.size() && !nodes[slot].empty()) urls.push_back(nodes[slot]);
  return urls;
}

bool is_browser(const Request& request) {
  return request.find("Accept").value_or("").find("text/html") != std::string::npos;
}

Answer upload(Exchange& exchange, Backend* backend) {
  MENDFS_CO_TRY(const FormFile file, co_await take_form_file(exchange, *backend, "", Quorum::One));
  const Collection::Added& added = file.added;
  const Collection::Item& item = added.item;
  if (is_browser(exchange.request())) co_return Reply{303, {{"Location", "/"}}, ""};
  MENDFS_CO_TRY(const Urls nodes, co_await node_urls(&exchange.request(), backend));
  Json answer;
  answer["status"] = "success";
  answer["file_id"] = item.id;
  answer["filename"] = item.name;
  answer["version"] = added.version;
  answer["replicas"] = urls_of(*backend, item.attributes, nodes);
  answer["checksum"] = added.checksum;
  co_return json_reply(answer);
}

Answer download(Exchange& exchange, Backend* backend, std::string id) {
  MENDFS_CO_TRY(const Collection::Item item, co_await backend->files.find(std::move(id)));
  MENDFS_CO_TRY(OpenFile file, co_await backend->tree.open(backend->files.path_of(item.name)));
  co_return co_await send_file(exchange, backend->tree, std::move(file), item.name);
}

/// A file's ID, and what is said of it, as a member of an object.
std::string as_member(const Collection::Item& item, const Json& about) {
  return fmt::format("\"{}\":{}", item.id, write_json(about));
}

Answer tell_files(Exchange& exchange, Backend* backend) {
  MENDFS_CO_TRY(const Urls nodes, co_await node_urls(&exchange.request(), backend));
  const auto describe = [backend, &nodes](const Collection::Item& item) {
    Json file;
    file["filename"] = item.name;
    file["nodes"] = urls_of(*backend, item.attributes, nodes);
    return as_member(item, file);
  };
  Urls present = nodes;
  std::erase(present, std::string());
  FileList list(backend->files, fmt::format(R"({{"nodes":{},"files":{{)", write_json(present)), describe, "}}\n");
  co_return co_await send_json(exchange, list);
}

std::string as_saved(const Collection::Item& item) {
  return as_member(item, {{"filename", item.name}, {"size", item.attributes.size}, {"etag", tag_of(item.attributes)}});
}

/// All that was uploaded survives a power cut afterwards, and a list of it is a file of its own. Its path.
Task<Result<std::string>> save_checkpoint(Backend* backend, std::uint32_t slot) {
  MENDFS_CO_TRY(const auto server,
                rpc::from_answer<answers::DataserverStatus>(co_await backend->cluster.ask(slot, "node.status")));
  MENDFS_CO_TRY_VOID(co_await backend->tree.in_time(backend->tree.filesystem().sync_all()));
  MENDFS_CO_TRY(Path path, co_await backend->files.folder_for(Quorum::One));
  path.emplace_back(kCheckpointsFolder);
  const Result<protocol::Attributes> made = co_await backend->tree.make_directory(path);
  if (!made && made.code() != ErrorCode::Exists) co_return made.error();
  path.push_back(node_name(slot) + ".json");
  std::string file = to_string(path);
  std::string head = fmt::format(R"({{"node":"{}","blocks":{},"files":{{)", node_name(slot), server.blocks);
  FileList content(backend->files, std::move(head), &as_saved, "}}\n");
  const Result<Stored> stored = co_await backend->uploads.store(std::move(path), content, Condition());
  if (!stored) co_return stored.error();
  co_return file;
}

Answer checkpoint_all(Backend* backend) {
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await backend->cluster.dataservers());
  Json nodes = Json::object();
  bool has_some = false;
  for (std::uint32_t slot = 0; slot < servers.size(); ++slot) {
    if (servers[slot].port == 0) continue;  // it has left
    const Result<std::string> file = co_await save_checkpoint(backend, slot);
    nodes[node_name(slot)] = file ? "checkpoint saved: " + *file : "no checkpoint: " + file.error().message;
    has_some = has_some || file.ok();
  }
  Json answer;
  if (has_some)
    answer["status"] = "success";
  else
    answer["error"] = "No node has saved a checkpoint.";
  answer["nodes"] = std::move(nodes);
  co_return json_reply(answer, has_some ? 200 : 503);
}

/// A server that was away fills itself. This has it read and mend all that it has, too.
Answer recover(Backend* backend, std::string node) {
  const std::optional<std::uint32_t> slot = slot_named(node);
  if (!slot) co_return error_reply(404, "There is no such node.");
  const Result<rpc::Value> begun = co_await backend->cluster.ask(*slot, "scrub.start");
  if (begun.code() == ErrorCode::NotFound) co_return error_reply(404, "There is no such node.");
  Json answer;
  answer["status"] = "recovery started";
  answer["node"] = node;
  if (!begun) answer["message"] = "The node is offline. It recovers by itself as soon as it is back.";
  co_return json_reply(answer);
}

Answer answer_node_health(Exchange&, Arguments) { co_return text_reply("OK"); }

Answer store_on_node(Exchange& exchange, Backend* backend) {
  MENDFS_CO_TRY(const FormFile file, co_await take_form_file(exchange, *backend, "file_id", Quorum::One));
  Json answer;
  answer["status"] = "stored";
  answer["file"] = file.sent_name;
  co_return json_reply(answer);
}

Answer checkpoint_node(Backend* backend, std::uint32_t slot) {
  MENDFS_CO_TRY(std::string file, co_await save_checkpoint(backend, slot));
  Json answer;
  answer["status"] = "checkpoint saved";
  answer["file"] = std::move(file);
  co_return json_reply(answer);
}

Answer unless_away(Exchange* exchange, Backend* backend, std::uint32_t slot, Action action, Arguments arguments) {
  const Result<rpc::Value> server = co_await backend->cluster.ask(slot, "node.identity");
  if (!server) co_return error_reply(503, "The dataserver of this node is offline.");
  co_return co_await action(*exchange, std::move(arguments));
}

}  // namespace

void add_coordinator_routes(Routes& routes, Backend& backend) {
  Backend* const shared = &backend;
  routes.add_for_users("GET", "/", [=](Exchange& exchange, const Caller& caller, Arguments) {
    return caller.is_admin() ? show_start_page(&exchange.request(), shared) : show_bare_start_page();
  });
  routes.add("POST", "/files", [=](Exchange& exchange, Arguments) { return upload(exchange, shared); });
  routes.add("GET", "/files/*",
             [=](Exchange& exchange, Arguments names) { return download(exchange, shared, std::move(names[0])); });
  routes.add("POST", "/checkpoint", [=](Exchange&, Arguments) { return checkpoint_all(shared); });
  routes.add("POST", "/recover/*", [=](Exchange&, Arguments names) { return recover(shared, std::move(names[0])); });
  routes.add("GET", "/status", [=](Exchange& exchange, Arguments) { return tell_files(exchange, shared); });
}

void add_node_routes(Routes& routes, Backend& backend, std::uint32_t slot) {
  Backend* const shared = &backend;
  const auto add = [&](const char* method, const char* pattern, Action action) {
    routes.add(method, pattern, [=](Exchange& exchange, Arguments arguments) {
      return unless_away(&exchange, shared, slot, action, std::move(arguments));
    });
  };
  add("GET", "/health", &answer_node_health);
  add("POST", "/store", [=](Exchange& exchange, Arguments) { return store_on_node(exchange, shared); });
  add("GET", "/store/*",
      [=](Exchange& exchange, Arguments names) { return download(exchange, shared, std::move(names[0])); });
  add("POST", "/checkpoint", [=](Exchange&, Arguments) { return checkpoint_node(shared, slot); });
}

}  // namespace mendfs::gateway
