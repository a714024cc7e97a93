#include "gateway/dashboard/dashboard_routes.h"

#include <sys/stat.h>

#include <charconv>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "env/future.h"
#include "gateway/http/text_source.h"
#include "gateway/site/home.h"
#include "gateway/site/replies.h"
#include "protocol/block/data.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint64_t kBlocksPerPage = 64;
constexpr std::size_t kLabRequestMax = 8192;
constexpr std::uint32_t kEventsPerServer = 250;
constexpr std::size_t kPathsAtOnce = 1000;  // ns.paths and ns.block_paths take no more
/// The daily one is a full copy.
constexpr Duration kCheckpointWaitMax = std::chrono::seconds(30);

/// The metaserver may wait twice for a dataserver that hangs.
constexpr Duration kLoadWaitMax = std::chrono::seconds(10);
/// It searches for some seconds, perhaps after it has done so for somebody else.
constexpr Duration kPathsWaitMax = std::chrono::seconds(10);

using Parameters = std::vector<rpc::Value>;

std::uint64_t whole_number(const Json& object, const char* name) {
  const Json member = member_of(object, name);
  return member.is_number() ? member.get<std::uint64_t>() : 0;
}

/// A number in the query; nothing if it is none.
double number_in_query(const Request& request, std::string_view name) {
  const std::string text = query_value(request.query, name).value_or("");
  double value = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

/// What the user of the gateway may not see stays unnamed.
Task<std::string> visible(Tree* tree, std::string path) {
  if (path.empty()) co_return path;
  Path names;
  for (std::size_t begin = 1; begin < path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    names.push_back(path.substr(begin, end - begin));
    begin = end + 1;
  }
  const Result<protocol::Attributes> found = co_await tree->find(std::move(names));
  co_return found.ok() ? path : std::string();
}

Task<Result<Json>> events_of_slot(Cluster* cluster, std::uint32_t slot) {
  Parameters parameters{rpc::Value("0"), rpc::Value(kEventsPerServer)};
  return cluster->ask(slot, "events.list", std::move(parameters));
}

Task<Json> paths_of(Backend* backend, std::set<std::uint64_t> inodes) {
  Json paths = Json::object();
  for (auto next = inodes.begin(); next != inodes.end();) {
    rpc::Array wanted;
    while (next != inodes.end() && wanted.size() < kPathsAtOnce) wanted.emplace_back(std::to_string(*next++));
    Parameters parameters;
    parameters.emplace_back(std::move(wanted));
    // Without a path, the page shows the inode.
    const Result<Json> found = co_await backend->cluster.ask_metaserver("ns.paths", std::move(parameters));
    if (!found) break;
    for (auto entry = found->begin(); found->is_object() && entry != found->end(); ++entry) {
      const std::string inode = entry.key();
      std::string path = co_await visible(&backend->tree, text_in(*found, inode.c_str()));
      if (!path.empty()) paths[inode] = std::move(path);
    }
  }
  co_return paths;
}

/// Adds "path" and "kept_in" to events of dataservers. False if the metaserver does not tell, as that of 1.0.0.
Task<bool> name_by_blocks(Backend* backend, Json* events) {
  for (std::size_t begin = 0; begin < events->size(); begin += kPathsAtOnce) {
    const std::size_t count = std::min(events->size() - begin, kPathsAtOnce);
    rpc::Array places;
    for (std::size_t i = begin; i < begin + count; ++i) {
      rpc::Struct place;
      for (const char* member : {"inode", "first", "blocks"}) place[member] = whole_number((*events)[i], member);
      places.emplace_back(std::move(place));
    }
    Parameters parameters;
    parameters.emplace_back(std::move(places));
    const Result<Json> owners =
        co_await backend->cluster.ask_metaserver("ns.block_paths", std::move(parameters), kPathsWaitMax);
    if (!owners || !owners->is_array() || owners->size() != count) co_return false;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string path = text_in((*owners)[i], "path");
      const std::string kept_in = text_in((*owners)[i], "kept_in");
      if (path.empty()) continue;
      (*events)[begin + i]["kept_in"] = kept_in;
      // What is in the trash has no name to look up, but its folder may.
      std::string looked_up = kept_in == "trash" ? path.substr(0, path.rfind('/') + 1) : path;
      const std::string seen = co_await visible(&backend->tree, std::move(looked_up));
      if (!seen.empty()) (*events)[begin + i]["path"] = path;
    }
  }
  co_return true;
}

/// Of files that have left the trash early. "node": the dataserver that needed their space, if that was why.
Task<Json> events_of_trash(Cluster* cluster) {
  const Result<Json> status = co_await cluster->ask_metaserver("ring.status");
  Json events = Json::array();
  if (!status) co_return events;
  for (Json event : member_of(member_of(*status, "trash"), "events")) {
    if (event.contains("server")) event["node"] = node_name(static_cast<std::uint32_t>(whole_number(event, "server")));
    events.push_back(std::move(event));
  }
  co_return events;
}

/// The newest of all dataservers and of the trash, what their files and finders are called, and who is "silent".
Answer tell_events(Backend* backend) {
  Cluster& cluster = backend->cluster;
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await cluster.dataservers());
  std::vector<Task<Result<Json>>> questions;
  for (std::uint32_t slot = 0; slot < servers.size(); ++slot) questions.push_back(events_of_slot(&cluster, slot));
  const std::vector<Result<Json>> answers = co_await all_of(backend->tree.loop(), std::move(questions));
  Json damage = Json::array();
  Json silent = Json::array();
  for (std::uint32_t slot = 0; slot < answers.size(); ++slot) {
    if (!answers[slot] && servers[slot].port != 0) silent.push_back(slot);
    if (!answers[slot]) continue;
    for (Json event : *answers[slot]) {
      event["node"] = node_name(slot);
      if (event.contains("source"))
        event["source"] = node_name(static_cast<std::uint32_t>(whole_number(event, "source")));
      damage.push_back(std::move(event));
    }
  }
  const bool are_named = co_await name_by_blocks(backend, &damage);
  Json events = co_await events_of_trash(&cluster);
  Json paths = Json::object();
  std::set<std::uint64_t> inodes;
  for (Json& event : damage) {
    const std::uint64_t inode = whole_number(event, "inode");
    inodes.insert(inode);
    event["inode"] = std::to_string(inode);  // more digits than JavaScript's numbers have
    if (event.contains("path")) paths[std::to_string(inode)] = event["path"];
    events.push_back(std::move(event));
  }
  if (!are_named) paths = co_await paths_of(backend, std::move(inodes));
  const Json answer = {{"events", std::move(events)}, {"paths", paths}, {"silent", std::move(silent)}};
  co_return json_reply(answer);
}

/// A page of them: of the files above the inode `after`.
Answer tell_locks(Backend* backend, std::string after) {
  Parameters parameters{rpc::Value(std::move(after))};
  MENDFS_CO_TRY(Json locks, co_await backend->cluster.ask_metaserver("locks.list", std::move(parameters)));
  for (std::size_t i = 0; i < locks.size(); ++i) {
    locks[i]["path"] = co_await visible(&backend->tree, text_in(locks[i], "path"));
    locks[i]["inode"] = std::to_string(whole_number(locks[i], "inode"));
  }
  const Json answer = {{"locks", locks}};
  co_return json_reply(answer);
}

/// What the metaservers say of their group; null if none answers.
Answer tell_metadata(Backend* backend) {
  const Result<Json> status = co_await backend->cluster.ask_metaserver("meta.status");
  const Json answer = {{"status", status ? *status : Json()}};
  co_return json_reply(answer);
}

/// Of the metaserver that leads, the oldest first.
Answer tell_checkpoints(Backend* backend) {
  Json answer;
  MENDFS_CO_TRY(answer["checkpoints"], co_await backend->cluster.ask_metaserver("checkpoint.list"));
  co_return json_reply(answer);
}

Answer make_checkpoint(Backend* backend) {
  Parameters none;
  Json answer;
  MENDFS_CO_TRY(answer["name"],
                co_await backend->cluster.ask_metaserver("checkpoint.create", std::move(none), kCheckpointWaitMax));
  co_return json_reply(answer, 201);
}

Answer tell_load(Backend* backend) {
  Parameters none;
  MENDFS_CO_TRY(const Json load,
                co_await backend->cluster.ask_metaserver("load.status", std::move(none), kLoadWaitMax));
  co_return json_reply(load);
}

Answer tell_history(const History* history, double after) {
  const Json answer = {{"samples", history->tell(after)}};
  co_return json_reply(answer);
}

/// Each block from the highest layer that has it, whose data number is added as "number".
Task<Result<Json>> blocks_on(Cluster* cluster, std::uint32_t slot, protocol::FileRef file, BlockIndex first,
                             std::uint64_t count) {
  Json blocks = Json::array();
  std::set<BlockIndex> found;
  std::uint64_t limit = kEndless;
  for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
    limit = file.limit_of(layer, limit);
    const std::string number = std::to_string(file.number_of(layer));
    Parameters parameters{rpc::Value(number), rpc::Value(std::to_string(first)), rpc::Value(count)};
    MENDFS_CO_TRY(Json listed, co_await cluster->ask(slot, "block.list", std::move(parameters)));
    for (Json& entry : listed) {
      const BlockIndex block = whole_number(entry, "block");
      if (block * file.layout.block_size >= limit || !found.insert(block).second) continue;
      entry["number"] = number;
      blocks.push_back(std::move(entry));
    }
  }
  co_return blocks;
}

/// What the answer of a dataserver says of a block; "away" if there is none.
Json copy_of(const Result<Json>& listed, BlockIndex block, std::uint32_t slot) {
  Json copy = {{"node", node_name(slot)}, {"state", listed ? "missing" : "away"}};
  if (!listed) return copy;
  for (const Json& entry : *listed) {
    if (whole_number(entry, "block") != block) continue;
    copy["state"] = text_in(entry, "state");
    copy["digest"] = text_in(entry, "digest");
  }
  return copy;
}

/// Each copy is read and verified where it lies.
Answer tell_blocks(Backend* backend, Home& home, std::uint64_t first, Path path) {
  MENDFS_CO_TRY(const protocol::Attributes file, co_await home.tree.find(std::move(path)));
  // The digest of a short block gives its bytes away.
  if (!home.caller.is_admin()) MENDFS_CO_TRY_VOID(co_await home.tree.check(file, kMayRead));
  if (!S_ISREG(file.mode)) co_return Error{ErrorCode::InvalidArgument, "only files have blocks"};
  const Layout layout = file.layout;
  const std::uint64_t all = (file.size + layout.block_size - 1) / layout.block_size;
  const std::uint64_t count = first < all ? std::min(all - first, kBlocksPerPage) : 0;
  const std::vector<std::uint32_t> slots =
      slots_of(*backend, file, first * layout.block_size, count * layout.block_size);
  std::vector<Task<Result<Json>>> questions;
  for (const std::uint32_t slot : slots)
    questions.push_back(blocks_on(&backend->cluster, slot, protocol::ref_of(file), first, count));
  std::vector<Result<Json>> answers = co_await all_of(backend->tree.loop(), std::move(questions));
  std::map<std::uint32_t, Result<Json>> by_slot;
  for (std::size_t i = 0; i < slots.size(); ++i) by_slot.emplace(slots[i], std::move(answers[i]));
  Json blocks = Json::array();
  for (BlockIndex block = first; block < first + count; ++block) {
    Json copies = Json::array();
    for (const Slot slot : holders_of(*backend, block, layout))
      if (const auto answer = by_slot.find(slot); answer != by_slot.end())  // it may just have become a holder
        copies.push_back(copy_of(answer->second, block, slot));
    blocks.push_back({{"block", block}, {"copies", std::move(copies)}});
  }
  const Json answer = {{"size", file.size}, {"block_size", layout.block_size}, {"count", all}, {"blocks", blocks}};
  co_return json_reply(answer);
}

/// {"path": "/docs/a.txt", "block": 3, "copy": 0, "mode": "flip"}: really damages one copy of a block.
Answer damage(Exchange& exchange, Backend* backend, Home& home) {
  if (!home.caller.is_admin()) co_return Error{ErrorCode::AccessDenied, "this is for administrators"};
  MENDFS_CO_TRY(const std::string body, co_await read_text(exchange, kLabRequestMax));
  const Json wish = parse_json(body);
  MENDFS_CO_TRY(Path path, names_in(text_in(wish, "path")));
  MENDFS_CO_TRY(const protocol::Attributes file, co_await home.tree.find(std::move(path)));
  const std::uint64_t block = whole_number(wish, "block");
  const std::uint64_t copy = whole_number(wish, "copy");
  const std::vector<Slot> holders = holders_of(*backend, block, file.layout);
  if (!S_ISREG(file.mode) || block * file.layout.block_size >= file.size || copy >= holders.size())
    co_return Error{ErrorCode::InvalidArgument, "the file has no such block"};
  const Slot slot = holders[copy];
  MENDFS_CO_TRY(const Json stored, co_await blocks_on(&backend->cluster, slot, protocol::ref_of(file), block, 1));
  const bool is_stored = !stored.empty() && whole_number(stored[0], "block") == block;
  const std::string number = is_stored ? text_in(stored[0], "number") : std::to_string(file.data());
  Parameters parameters{rpc::Value(number), rpc::Value(std::to_string(block)), rpc::Value(text_in(wish, "mode"))};
  MENDFS_CO_TRY(Json damage, co_await backend->cluster.ask(slot, "block.corrupt", std::move(parameters)));
  damage["node"] = node_name(slot);
  co_return json_reply(damage);
}

Answer tell_caller(const Caller* caller) {
  const Json answer = {{"name", caller->account ? Json(caller->account->name) : Json()}, {"admin", caller->is_admin()}};
  co_return json_reply(answer);
}

}  // namespace

void add_dashboard_routes(Routes& routes, Backend& backend, const History& history, bool with_lab) {
  Backend* const shared = &backend;
  const History* const samples = &history;
  routes.add("GET", "/api/events", [=](Exchange&, Arguments) { return tell_events(shared); });
  routes.add("GET", "/api/locks", [=](Exchange& exchange, Arguments) {
    return tell_locks(shared, query_value(exchange.request().query, "after").value_or("0"));
  });
  routes.add("GET", "/api/metadata", [=](Exchange&, Arguments) { return tell_metadata(shared); });
  routes.add("GET", "/api/checkpoints", [=](Exchange&, Arguments) { return tell_checkpoints(shared); });
  routes.add("POST", "/api/checkpoints", [=](Exchange&, Arguments) { return make_checkpoint(shared); });
  routes.add("GET", "/api/load", [=](Exchange&, Arguments) { return tell_load(shared); });
  routes.add("GET", "/api/history", [=](Exchange& exchange, Arguments) {
    return tell_history(samples, number_in_query(exchange.request(), "after"));
  });
  routes.add_for_users("GET", "/api/me",
                       [](Exchange&, const Caller& caller, Arguments) { return tell_caller(&caller); });
  const auto blocks = [=](Exchange& exchange, Home& home, Path path) {
    const double first = number_in_query(exchange.request(), "first");
    return tell_blocks(shared, home, first > 0 ? static_cast<std::uint64_t>(first) : 0, std::move(path));
  };
  routes.add_for_users("GET", "/api/blocks/**", in_home(backend.tree, backend.uploads, blocks));
  const auto lab = [=](Exchange& exchange, Home& home, const Path&) { return damage(exchange, shared, home); };
  if (with_lab) routes.add_for_users("POST", "/api/lab/damage", in_home(backend.tree, backend.uploads, lab));
}

}  // namespace mendfs::gateway
