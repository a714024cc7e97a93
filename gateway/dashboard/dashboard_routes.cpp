#include "gateway/dashboard/dashboard_routes.h"

#include <sys/stat.h>

#include <charconv>
#include <chrono>
#include <map>
#include <utility>

#include "answers/blocks.h"
#include "answers/files.h"
#include "answers/load.h"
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
constexpr std::size_t kPathsAtOnce = 1000;  // ns.block_paths takes no more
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
  Path names = protocol::split_path(path);
  const Result<protocol::Attributes> found = co_await tree->find(std::move(names));
  co_return found.ok() ? path : std::string();
}

Task<Result<rpc::Value>> events_of_slot(Cluster* cluster, std::uint32_t slot) {
  Parameters parameters{rpc::Value("0"), rpc::Value(kEventsPerServer)};
  return cluster->ask(slot, "events.list", std::move(parameters));
}

struct ServerEvent {
  std::uint32_t slot = 0;
  answers::DamageEvent event;
  answers::BlockOwner owner;
};

Json json_of_event(const ServerEvent& found) {
  Json json = json_of_answer(found.event);
  json.update(json_of_answer(found.owner));
  json["node"] = node_name(found.slot);
  if (found.event.source) json["source"] = node_name(*found.event.source);
  json["inode"] = std::to_string(found.event.place.inode);  // more digits than JavaScript's numbers have
  return json;
}

/// Sets the owners of events of dataservers. If the metaserver does not answer, the page shows the inodes.
Task<void> name_by_blocks(Backend* backend, std::vector<ServerEvent>* events) {
  for (std::size_t begin = 0; begin < events->size(); begin += kPathsAtOnce) {
    const std::size_t count = std::min(events->size() - begin, kPathsAtOnce);
    rpc::Array places;
    for (std::size_t i = begin; i < begin + count; ++i) places.push_back(rpc::to_value((*events)[i].event.place));
    Parameters parameters;
    parameters.emplace_back(std::move(places));
    const auto owners = rpc::from_answer<std::vector<answers::BlockOwner>>(
        co_await backend->cluster.ask_metaserver("ns.block_paths", std::move(parameters), kPathsWaitMax));
    if (!owners || owners->size() != count) co_return;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string path = (*owners)[i].path.value_or("");
      const std::string kept_in = (*owners)[i].kept_in.value_or("");
      if (path.empty()) continue;
      (*events)[begin + i].owner.kept_in = kept_in;
      // What is in the trash has no name to look up, but its folder may.
      std::string looked_up = kept_in == "trash" ? path.substr(0, path.rfind('/') + 1) : path;
      const std::string seen = co_await visible(&backend->tree, std::move(looked_up));
      if (!seen.empty()) (*events)[begin + i].owner.path = path;
    }
  }
}

/// Of files that have left the trash early, and of orphans that a census has found. "node": the dataserver that needed
/// the space, if that was why.
Task<Result<Json>> events_of_trash(Cluster* cluster) {
  const auto status = rpc::from_answer<answers::ClusterStatus>(co_await cluster->ask_metaserver("ring.status"));
  if (!status) co_return status.error();
  Json events = Json::array();
  for (const answers::TrashEvent& event : status->trash.events) {
    events.push_back(json_of_answer(event));
    if (event.server) events.back()["node"] = node_name(*event.server);
  }
  co_return events;
}

/// The newest of all dataservers and of the trash, what their files and finders are called, and who is "silent".
Answer tell_events(Backend* backend) {
  Cluster& cluster = backend->cluster;
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await cluster.dataservers());
  std::vector<Task<Result<rpc::Value>>> questions;
  for (std::uint32_t slot = 0; slot < servers.size(); ++slot) questions.push_back(events_of_slot(&cluster, slot));
  const std::vector<Result<rpc::Value>> answers = co_await all_of(backend->tree.loop(), std::move(questions));
  std::vector<ServerEvent> damage;
  Json silent = Json::array();
  for (std::uint32_t slot = 0; slot < answers.size(); ++slot) {
    const auto listed = rpc::from_answer<std::vector<answers::DamageEvent>>(answers[slot]);
    if (!listed && servers[slot].port != 0) silent.push_back(slot);
    if (!listed) continue;
    for (const answers::DamageEvent& event : *listed) damage.push_back({slot, event, {}});
  }
  co_await name_by_blocks(backend, &damage);
  const Result<Json> of_trash = co_await events_of_trash(&cluster);
  Json events = of_trash ? *of_trash : Json::array();
  Json paths = Json::object();
  for (const ServerEvent& found : damage) {
    if (found.owner.path) paths[std::to_string(found.event.place.inode)] = *found.owner.path;
    events.push_back(json_of_event(found));
  }
  const Json answer = {{"events", std::move(events)},
                       {"paths", paths},
                       {"silent", std::move(silent)},
                       {"metaserver_silent", !of_trash.ok()}};
  co_return json_reply(answer);
}

/// A page of them: of the files above the inode `after`.
Answer tell_locks(Backend* backend, std::string after) {
  Parameters parameters{rpc::Value(std::move(after))};
  const Result<rpc::Value> listed = co_await backend->cluster.ask_metaserver("locks.list", std::move(parameters));
  MENDFS_CO_TRY(auto page, rpc::from_answer<std::vector<answers::Lock>>(listed));
  Json locks = Json::array();
  for (answers::Lock& lock : page) {
    lock.path = co_await visible(&backend->tree, lock.path);
    locks.push_back(rpc::to_json(rpc::to_value(lock)));
  }
  const Json answer = {{"locks", locks}};
  co_return json_reply(answer);
}

/// What the metaservers say of their group; null if none answers.
Answer tell_metadata(Backend* backend) {
  const Result<rpc::Value> status = co_await backend->cluster.ask_metaserver("meta.status");
  const Json answer = {{"status", status ? json_of_answer(*status) : Json()}};
  co_return json_reply(answer);
}

/// Of the metaserver that leads, the oldest first.
Answer tell_checkpoints(Backend* backend) {
  MENDFS_CO_TRY(const rpc::Value names, co_await backend->cluster.ask_metaserver("checkpoint.list"));
  Json answer;
  answer["checkpoints"] = json_of_answer(names);
  co_return json_reply(answer);
}

Answer make_checkpoint(Backend* backend) {
  Parameters none;
  MENDFS_CO_TRY(const rpc::Value name,
                co_await backend->cluster.ask_metaserver("checkpoint.create", std::move(none), kCheckpointWaitMax));
  Json answer;
  answer["name"] = json_of_answer(name);
  co_return json_reply(answer, 201);
}

Answer tell_load(Backend* backend) {
  Parameters none;
  MENDFS_CO_TRY(const rpc::Value load,
                co_await backend->cluster.ask_metaserver("load.status", std::move(none), kLoadWaitMax));
  MENDFS_CO_TRY(const answers::LoadStatus status, rpc::from_value<answers::LoadStatus>(load));
  // The name of an account may be all digits.
  co_return json_reply(rpc::to_json(rpc::to_value(status)));
}

Answer tell_history(const History* history, double after) {
  const Json answer = {{"samples", history->tell(after)}};
  co_return json_reply(answer);
}

struct LayerBlock {
  InodeNumber number = 0;  // the data number of its layer
  answers::Block stored;
};
using LayerBlocks = std::map<BlockIndex, LayerBlock>;

/// Each block from the highest layer that has it.
Task<Result<LayerBlocks>> blocks_on(Cluster* cluster, std::uint32_t slot, protocol::FileRef file, BlockIndex first,
                                    std::uint64_t count) {
  LayerBlocks blocks;
  std::uint64_t limit = kEndless;
  for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
    limit = file.limit_of(layer, limit);
    const std::string number = std::to_string(file.number_of(layer));
    Parameters parameters{rpc::Value(number), rpc::Value(std::to_string(first)), rpc::Value(count)};
    const Result<rpc::Value> answer = co_await cluster->ask(slot, "block.list", std::move(parameters));
    MENDFS_CO_TRY(const auto listed, rpc::from_answer<std::vector<answers::Block>>(answer));
    for (const answers::Block& entry : listed)
      if (entry.block * file.layout.block_size < limit) blocks.insert({entry.block, {file.number_of(layer), entry}});
  }
  co_return blocks;
}

/// What the answer of a dataserver says of a block; "away" if there is none.
Json copy_of(const Result<LayerBlocks>& listed, BlockIndex block, std::uint32_t slot) {
  Json copy = {{"node", node_name(slot)}, {"state", listed ? "missing" : "away"}};
  if (!listed || !listed->contains(block)) return copy;
  const answers::Block& stored = listed->at(block).stored;
  copy["state"] = stored.state;
  copy["digest"] = stored.digest.value_or("");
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
  std::vector<Task<Result<LayerBlocks>>> questions;
  for (const std::uint32_t slot : slots)
    questions.push_back(blocks_on(&backend->cluster, slot, protocol::ref_of(file), first, count));
  std::vector<Result<LayerBlocks>> answers = co_await all_of(backend->tree.loop(), std::move(questions));
  std::map<std::uint32_t, Result<LayerBlocks>> by_slot;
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
  MENDFS_CO_TRY(const LayerBlocks stored,
                co_await blocks_on(&backend->cluster, slot, protocol::ref_of(file), block, 1));
  const std::string number = std::to_string(stored.contains(block) ? stored.at(block).number : file.data());
  Parameters parameters{rpc::Value(number), rpc::Value(std::to_string(block)), rpc::Value(text_in(wish, "mode"))};
  MENDFS_CO_TRY(const rpc::Value done, co_await backend->cluster.ask(slot, "block.corrupt", std::move(parameters)));
  Json damage = json_of_answer(done);
  damage["node"] = node_name(slot);
  co_return json_reply(damage);
}

Answer tell_caller(const Caller* caller) {
  const Json answer = {{"name", caller->account ? Json(caller->account->name) : Json()},
                       {"admin", caller->is_admin()},
                       {"read_only", caller->account && caller->account->grant.is_read_only}};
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
