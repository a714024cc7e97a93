#include "gateway/site/cluster.h"

#include <fmt/core.h>

#include <chrono>
#include <utility>

#include "env/future.h"
#include "protocol/common/fields.h"
#include "rpc/client.h"
#include "rpc/json.h"

namespace mendfs::gateway {
namespace {

/// Dataservers seldom move.
constexpr Duration kAddressesKept = std::chrono::seconds(1);

WallTime time_in(const Json& status) {
  const Json time = member_of(status, "time_ns");
  return time.is_number() ? time.get<WallTime>() : 0;
}

}  // namespace

Task<Result<Json>> Cluster::ask_at(Address server, std::string method, std::vector<rpc::Value> parameters) {
  const Result<rpc::Value> answer = co_await rpc::call(network_, std::move(server), std::move(method),
                                                       std::move(parameters), loop_.now() + kAnswerWaitMax);
  if (!answer) co_return answer.error();
  co_return rpc::to_json(*answer, rpc::LargeIntegers::AsNumbers);
}

Task<Result<Json>> Cluster::ask_metaserver(std::string method, std::vector<rpc::Value> parameters, Duration wait_max) {
  const Result<rpc::Value> answer = co_await metaservers_.call(std::move(method), std::move(parameters), wait_max);
  if (!answer) co_return answer.error();
  co_return rpc::to_json(*answer, rpc::LargeIntegers::AsNumbers);
}

Task<Result<protocol::UserTable>> Cluster::users(std::string known_edition) {
  std::vector<rpc::Value> parameters{rpc::Value(std::move(known_edition))};
  MENDFS_CO_TRY(const rpc::Value answer,
                co_await metaservers_.call(protocol::UserTable::kMethod, std::move(parameters), kAnswerWaitMax));
  const rpc::Bytes* packed = answer.get<rpc::Bytes>();
  if (packed == nullptr) co_return Error{ErrorCode::Malformed, "the metaserver's answer is no table of users"};
  co_return unpack<protocol::UserTable>(packed->bytes);
}

/// The metaserver hears of these once a second; the dataserver knows them now.
Task<Json> Cluster::refresh(Json slot, ClockLook metaserver) {
  // A metaserver of 1.0.0 only quotes what the dataserver has said.
  if (!slot.contains("taken_out"))
    slot["taken_out"] = received_reason("", text_in(slot, "trouble")) == Reason::TakenOut;
  if (text_in(slot, "state") == "down") co_return slot;
  Result<Address> address = parse_address(text_in(slot, "address"));
  if (!address) co_return slot;
  std::vector<rpc::Value> nothing;
  ClockLook clock{.begun = loop_.wall_now()};
  const Result<Json> now = co_await ask_at(std::move(*address), "node.status", std::move(nothing));
  clock.ended = loop_.wall_now();
  slot["answers"] = now.ok();
  if (!now) co_return slot;
  clock.shown = time_in(*now);
  if (clock.shown != 0 && metaserver.shown != 0) slot["clock_lead_ms"] = clock_lead_ms(clock, metaserver);
  for (const char* name : {"blocks", "blocks_mended", "blocks_found_damaged", "blocks_not_mended", "free_bytes",
                           "total_bytes", "uptime_seconds", "ranges"})
    if (now->contains(name)) slot[name] = (*now)[name];
  slot.erase("writes_blocked");
  const Json blocked = member_of(*now, "blocked_seconds");
  if (!blocked.is_number()) co_return slot;
  slot["writes_blocked"] = member_of(*now, "writes_blocked");
  slot["blocked_on"] = member_of(*now, "blocked_on");
  slot["blocked_ms"] = static_cast<std::int64_t>(blocked.get<double>() * 1000);
  co_return slot;
}

Task<Result<Json>> Cluster::status() {
  ClockLook clock{.begun = loop_.wall_now()};
  MENDFS_CO_TRY(const Json told, co_await ask_metaserver("ring.health"));
  clock.ended = loop_.wall_now();
  clock.shown = time_in(told);
  Json status = {{"state", "ok"}};
  status.update(told);
  std::vector<Task<Json>> questions;
  for (const Json& slot : member_of(told, "slots")) questions.push_back(refresh(slot, clock));
  std::vector<Json> slots = co_await all_of(loop_, std::move(questions));
  status["slots"] = std::move(slots);
  const Result<Json> group = co_await ask_metaserver("meta.status");
  if (group) status["group"] = *group;
  if (member_of(member_of(told, "verdict"), "is_well") != true) status["state"] = "degraded";
  co_return status;
}

Task<Json> Cluster::status_or_down() {
  Result<Json> status = co_await this->status();
  if (status) co_return std::move(*status);
  Json down;
  down["state"] = "down";
  down["error"] = fmt::format("the metaserver {} does not answer: {}", to_string(metaserver()), status.error().message);
  co_return down;
}

Task<Result<std::vector<Address>>> Cluster::dataservers() {
  if (!dataservers_.empty() && loop_.now() - told_ < kAddressesKept) co_return dataservers_;
  const Result<Json> told = co_await ask_metaserver("ring.status");
  if (!told && !dataservers_.empty()) co_return dataservers_;
  if (!told) co_return told.error();
  std::vector<Address> found;
  for (const Json& slot : member_of(*told, "slots")) {
    // Those that have left for good are not listed, and nobody gets their numbers.
    const Json number = member_of(slot, "slot");
    Result<Address> address = parse_address(text_in(slot, "address"));
    if (!address || !number.is_number() || number.get<std::size_t>() < found.size()) continue;
    found.resize(number.get<std::size_t>());
    found.push_back(std::move(*address));
  }
  dataservers_ = found;
  told_ = loop_.now();
  co_return found;
}

Task<Result<Json>> Cluster::ask(std::uint32_t slot, std::string method, std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await dataservers());
  if (slot >= servers.size() || servers[slot].port == 0)
    co_return Error{ErrorCode::NotFound, "there is no such server"};
  co_return co_await ask_at(servers[slot], std::move(method), std::move(parameters));
}

}  // namespace mendfs::gateway
