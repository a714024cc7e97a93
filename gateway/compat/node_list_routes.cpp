// The dataservers and the metaserver, as clients of a quorum store see them.
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "gateway/compat/store_routes.h"
#include "gateway/http/text_source.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kNodeSizeMax = 4096;
constexpr Duration kJoinMax = std::chrono::seconds(10);

double wall_seconds(const Backend& backend) { return static_cast<double>(backend.tree.loop().wall_now()) / 1e9; }

/// The first that is there is who clients call the primary. Each is one, of its share of the blocks.
Answer tell_nodes(Backend* backend) {
  MENDFS_CO_TRY(const answers::StatusReport status, co_await backend->cluster.status());
  const std::vector<answers::Dataserver>& slots = status.slots;
  // As many as these clients' writes need, unless the filesystem has fewer.
  const auto active = static_cast<std::size_t>(std::ranges::count_if(slots, &answers::Dataserver::is_active));
  const bool has_quorum = active >= std::min(slots.size(), static_cast<std::size_t>(Quorum::Two));
  bool has_primary = false;
  Json answer = Json::object();
  for (const answers::Dataserver& slot : slots) {
    const double silent = slot.is_down() ? static_cast<double>(slot.since_ms) / 1000 : 0;
    Json node;
    node["role"] = slot.is_active() && !has_primary ? "primary" : "replica";
    node["status"] = slot.is_active() ? "active" : "inactive";
    node["last_heartbeat"] = wall_seconds(*backend) - silent;
    node["quorum_status"] = has_quorum ? "healthy" : "degraded";
    has_primary = has_primary || slot.is_active();
    answer[node_name(slot.slot)] = std::move(node);
  }
  co_return json_reply(answer);
}

/// The slot of the server at this address, whatever it is called here. Nothing: it is none of the filesystem's.
Task<std::optional<std::uint32_t>> find_slot(Cluster* cluster, Address address, std::vector<Address> servers) {
  const auto known = std::find(servers.begin(), servers.end(), address);
  if (known != servers.end()) co_return static_cast<std::uint32_t>(known - servers.begin());
  const auto identity =
      rpc::from_answer<answers::DataserverIdentity>(co_await cluster->ask_at(std::move(address), "node.identity"));
  if (!identity || !identity->membership) co_return std::nullopt;
  const std::uint32_t number = identity->membership->slot;
  const auto own = rpc::from_answer<answers::DataserverIdentity>(co_await cluster->ask(number, "node.identity"));
  if (!own || own->generation != identity->generation) co_return std::nullopt;
  co_return number;
}

/// A number, or the text of one.
std::string port_in(const Json& node) {
  const Json port = member_of(node, "port");
  return port.is_number_integer() ? std::to_string(port.get<std::int64_t>()) : text_in(node, "port");
}

/// One that the filesystem has already stays as it is. Another one must wait to join.
Answer add_node(Exchange& exchange, Backend* backend) {
  MENDFS_CO_TRY(const std::string body, co_await read_text(exchange, kNodeSizeMax));
  const Json node = parse_json(body);
  const Result<Address> address = parse_address(fmt::format("{}:{}", text_in(node, "host"), port_in(node)));
  if (text_in(node, "id").empty() || text_in(node, "host").empty() || !address)
    co_return error_reply(400, "A node has an id, a host and a port.");
  MENDFS_CO_TRY(std::vector<Address> servers, co_await backend->cluster.dataservers());
  std::optional<std::uint32_t> slot = co_await find_slot(&backend->cluster, *address, std::move(servers));
  if (!slot) {
    std::vector<rpc::Value> parameters{rpc::Value(to_string(*address))};
    const auto added = rpc::from_answer<std::uint32_t>(
        co_await backend->cluster.ask_metaserver("ring.add_server", std::move(parameters), kJoinMax));
    if (!added) {
      Reply refusal = error_reply(added.error());
      refusal.status = 500;  // as these clients expect it
      co_return refusal;
    }
    slot = *added;
  }
  Json answer;
  answer["status"] = "success";
  answer["message"] = "The server is " + node_name(*slot) + " of the filesystem.";
  answer["node"] = node;
  co_return json_reply(answer);
}

/// What users notice while these dataservers are away.
std::string consequence(const HolderTable& lists, const std::set<Slot>& away) {
  bool reads_wait = false;
  bool writes_wait = false;
  for (const auto& [range, list] : lists.lists()) {
    const auto there = std::count_if(list.holders.begin(), list.holders.end(),
                                     [&](const Holder& holder) { return !away.contains(holder.slot); });
    reads_wait = reads_wait || there == 0;
    writes_wait = writes_wait || there < list.write_min;
  }
  if (away.empty()) return "All dataservers are there.";
  if (reads_wait)
    return "Blocks whose copies are all offline cannot be read or written until one of their servers is back.";
  if (writes_wait)
    return "Reads go on from the other copies. Writes wait where they need a copy on a server that is offline.";
  return "Reads and writes go on with the other copies.";
}

/// Takes a dataserver out of the ring, or in again.
Answer move_node(Backend* backend, std::string node, bool is_out) {
  const std::optional<std::uint32_t> slot = slot_named(node);
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await backend->cluster.dataservers());
  if (!slot || *slot >= servers.size()) co_return error_reply(404, "There is no such node.");
  const Result<rpc::Value> done = co_await backend->cluster.ask(*slot, is_out ? "node.stop" : "node.start");
  if (done.code() == ErrorCode::NotPermitted) co_return error_reply(500, node + ": " + done.error().message + ".");
  // Who is out answers nothing but the call to come back.
  if (!done && !is_out) co_return error_reply(500, node + " does not answer: its program must be started by hand.");
  const auto lists = backend->tree.filesystem().lists();
  std::set<Slot> away;
  for (std::uint32_t other = 0; other < servers.size(); ++other) {
    const Result<rpc::Value> there = co_await backend->cluster.ask(other, "node.identity");
    if (other == *slot ? is_out : !there.ok()) away.insert(other);
  }
  Json answer;
  answer["status"] = "success";
  answer["message"] = node + (is_out ? " takes no part now. " : " takes part again. ") + consequence(*lists, away);
  co_return json_reply(answer);
}

/// How the metaserver that was asked sees its group.
Answer tell_group(Backend* backend) {
  MENDFS_CO_TRY(const auto group,
                rpc::from_answer<answers::GroupStatus>(co_await backend->cluster.ask_metaserver("meta.status")));
  Json answer;
  answer["term"] = group.term;
  answer["state"] = group.role;
  answer["voted_for"] = group.leader.empty() ? Json() : Json(group.leader);
  answer["commit_index"] = group.committed;
  answer["last_applied"] = group.committed;
  co_return json_reply(answer);
}

}  // namespace

void add_node_list_routes(Routes& routes, Backend& backend) {
  Backend* const shared = &backend;
  routes.add("GET", "/api/cluster/status", [=](Exchange&, Arguments) { return tell_nodes(shared); });
  for (const bool is_out : {true, false})
    routes.add("POST", is_out ? "/api/nodes/*/kill" : "/api/nodes/*/start",
               [=](Exchange&, Arguments names) { return move_node(shared, std::move(names[0]), is_out); });
  routes.add("POST", "/api/nodes", [=](Exchange& exchange, Arguments) { return add_node(exchange, shared); });
  routes.add("GET", "/api/raft/status", [=](Exchange&, Arguments) { return tell_group(shared); });
}

}  // namespace mendfs::gateway
