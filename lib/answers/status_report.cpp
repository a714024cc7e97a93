#include "answers/status_report.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "env/clock_sync.h"
#include "env/future.h"
#include "rpc/answer.h"

namespace mendfs::answers {
namespace {

Task<Dataserver> refreshed(Loop& loop, const StatusCalls* calls, Dataserver server, ClockLook metaserver) {
  const Result<Address> address = parse_address(server.address);
  if (server.is_down() || !address.ok()) co_return server;
  const WallTime begun = loop.wall_now();
  const auto now = rpc::from_answer<DataserverStatus>(co_await calls->ask_dataserver(*address, "node.status"));
  server.answers = now.ok();
  if (!now.ok()) co_return server;
  refresh(server, *now);
  const ClockLook clock{begun, loop.wall_now(), now->time_ns};
  if (clock.shown != 0 && metaserver.shown != 0) server.clock_lead_ms = clock_lead_ms(clock, metaserver);
  co_return server;
}

}  // namespace

Task<Result<StatusReport>> gather_status(Loop& loop, StatusCalls calls, int count_seconds) {
  std::vector<rpc::Value> parameters{count_seconds};
  const WallTime begun = loop.wall_now();
  const Result<rpc::Value> health = co_await calls.ask_leader("ring.health", std::move(parameters));
  const WallTime ended = loop.wall_now();
  MENDFS_CO_TRY(StatusReport report, rpc::from_answer<StatusReport>(health));
  if (!report.verdict) co_return Error{ErrorCode::Unavailable, "the metaserver gave no status: another version?"};

  const ClockLook clock{begun, ended, report.time_ns};
  std::vector<Task<Dataserver>> questions;
  questions.reserve(report.slots.size());
  for (Dataserver& server : report.slots) questions.push_back(refreshed(loop, &calls, std::move(server), clock));
  report.slots = co_await all_of(loop, std::move(questions));

  std::vector<rpc::Value> none;
  auto group = rpc::from_answer<GroupStatus>(co_await calls.ask_leader("meta.status", std::move(none)));
  if (group.ok()) report.group = std::move(*group);
  co_return report;
}

void refresh(Dataserver& server, const DataserverStatus& now) {
  StoreFigures store = server.figures();
  store.blocks = now.blocks;
  store.blocks_mended = now.blocks_mended;
  store.free_bytes = now.free_bytes;
  store.total_bytes = now.total_bytes;
  server.store = store;
  if (now.identity.directory) {
    server.directory = now.identity.directory;
    server.unit = now.identity.unit;
  }
  server.own = {now.blocks_found_damaged, now.blocks_not_mended, now.uptime_seconds, now.ranges};
  server.blocked.reset();
  if (now.writes_blocked == 0) return;
  const auto blocked_ms = static_cast<std::uint64_t>(now.blocked_seconds.value_or(0) * 1000);
  server.blocked = {now.writes_blocked, now.blocked_on.value_or(0), blocked_ms};
}

nlohmann::ordered_json json_of_report(const StatusReport& report, rpc::LargeIntegers large) {
  nlohmann::ordered_json json{{"state", report.is_well() ? "ok" : "degraded"}};
  json.update(rpc::to_json(rpc::to_value(report), large));
  return json;
}

}  // namespace mendfs::answers
