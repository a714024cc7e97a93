#include "mend/cluster/status.h"

#include <memory>
#include <utility>
#include <vector>

#include "cli/known_metaservers.h"
#include "env/clock_sync.h"
#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/meta_text.h"
#include "mend/cluster/status_text.h"

namespace mendfs::mend {
namespace {

/// For a new count of the files that cannot be read.
constexpr int kCountWaitSeconds = 5;

Task<void> refresh_slot(Servers* servers, rpc::Struct* slot, ClockLook metaserver) {
  const Result<Address> address = parse_address(text(*slot, "address"));
  if (!address.ok()) co_return;
  ClockLook clock{.begun = servers->loop().wall_now()};
  const auto answer = co_await servers->glance_at(*address, "node.status");
  clock.ended = servers->loop().wall_now();
  const rpc::Struct* now = answer.ok() ? answer->get<rpc::Struct>() : nullptr;
  if (now == nullptr) co_return;
  refresh(*slot, *now);
  clock.shown = static_cast<WallTime>(number(*now, "time_ns"));
  if (clock.shown != 0 && metaserver.shown != 0) (*slot)["clock_lead_ms"] = clock_lead_ms(clock, metaserver);
}

Task<Unit> refresh_if_up(Servers* servers, rpc::Value* slot, ClockLook metaserver) {
  auto* members = std::get_if<rpc::Struct>(&slot->any());
  if (members != nullptr && text(*members, "state") != "down") co_await refresh_slot(servers, members, metaserver);
  co_return Unit{};
}

/// So a host that has joined learns of later metaservers without a mount.
void remember_group(const rpc::Struct& group) {
  std::vector<Address> members;
  for (const rpc::Struct& member : structs(group, "members"))
    if (Result<Address> address = parse_address(text(member, "address")); address.ok())
      members.push_back(std::move(*address));
  cli::remember_metaservers(members);
}

Task<Result<rpc::Struct>> ask_status(Servers* servers) {
  std::vector<rpc::Value> parameters{kCountWaitSeconds};
  ClockLook clock{.begun = servers->loop().wall_now()};
  MENDFS_CO_TRY(rpc::Value answer, co_await servers->ask("ring.health", std::move(parameters)));
  clock.ended = servers->loop().wall_now();
  auto* status = std::get_if<rpc::Struct>(&answer.any());
  if (status == nullptr || part_of(*status, "verdict").empty())
    co_return Error{ErrorCode::Unavailable, "the metaserver gave no status: another version?"};
  clock.shown = static_cast<WallTime>(number(*status, "time_ns"));
  if (auto* slots = std::get_if<rpc::Array>(&(*status)["slots"].any())) {
    std::vector<Task<Unit>> refreshes;
    for (rpc::Value& slot : *slots) refreshes.push_back(refresh_if_up(servers, &slot, clock));
    co_await all_of(servers->loop(), std::move(refreshes));
  }
  if (Result<rpc::Value> group = co_await servers->ask("meta.status"); group.ok())
    (*status)["group"] = std::move(*group);
  remember_group(part_of(*status, "group"));
  // Otherwise the verdict is reason enough to restart no host.
  if (trouble_in(*status).empty()) {
    if (Result<rpc::Value> upgrade = co_await servers->ask("upgrade.status"); upgrade.ok())
      (*status)["upgrade"] = std::move(*upgrade);
  }
  co_return std::move(*status);
}

/// Any metaserver knows who of them is missing, also if none leads.
Task<Outcome> show_why_down(Servers* servers, Error error, bool as_json) {
  const auto group = co_await servers->ask("meta.status");
  const rpc::Struct* members = group.ok() ? group->get<rpc::Struct>() : nullptr;
  const std::string page =
      members == nullptr ? "No metaserver answers\n" : "No metaserver serves\n" + describe_followers(*members);
  Outcome outcome{kExitNoAnswer, page, error.message};
  if (!as_json) co_return outcome;
  nlohmann::ordered_json json{{"state", "down"}, {"error", error.message}};
  if (members != nullptr) json["group"] = to_json(*group);
  outcome.output = print(json);
  co_return outcome;
}

Task<Outcome> show_status(Servers* servers, bool as_json) {
  auto status = co_await ask_status(servers);
  if (status.code() == ErrorCode::NotSupported || status.code() == ErrorCode::NotPermitted) {
    const char* page = status.code() == ErrorCode::NotSupported ? "The metaserver is of an older version\n"
                                                                : "This user cannot ask the leading metaserver\n";
    const nlohmann::ordered_json json{{"state", "unknown"}, {"error", status.error().message}};
    co_return Outcome{kExitNoAnswer, as_json ? print(json) : page, status.error().message};
  }
  if (!status.ok()) co_return co_await show_why_down(servers, status.error(), as_json);
  const std::string trouble = trouble_in(*status);
  const int exit_code = trouble.empty() ? kExitDone : kExitNotWell;
  if (!as_json) co_return Outcome{exit_code, describe(servers->metaserver(), *status), trouble};
  nlohmann::ordered_json json{{"state", trouble.empty() ? "ok" : "degraded"}};
  json.update(to_json(std::move(*status)));
  co_return Outcome{exit_code, print(json), trouble};
}

}  // namespace

void refresh(rpc::Struct& slot, const rpc::Struct& now) {
  for (const char* name : {"blocks", "blocks_mended", "free_bytes", "total_bytes"})
    if (now.contains(name)) slot[name] = now.at(name);
  for (const char* name : {"writes_blocked", "blocked_on", "blocked_ms"}) slot.erase(name);
  if (number(now, "writes_blocked") == 0) return;
  slot["writes_blocked"] = now.at("writes_blocked");
  slot["blocked_on"] = number(now, "blocked_on");
  const auto seconds = now.find("blocked_seconds");
  const double* blocked = seconds == now.end() ? nullptr : seconds->second.get<double>();
  slot["blocked_ms"] = static_cast<std::int64_t>((blocked == nullptr ? 0 : *blocked) * 1000);
}

void add_status(CLI::App& group, Choice& choice) {
  auto as_json = std::make_shared<bool>(false);
  CLI::App& app = add_command(group, "status",
                              "Says in its first line whether all is well, then what to do. Shows each metaserver, and "
                              "the dataservers by host (up, rebuilding with blocks left, rate and time left, down), "
                              "their disks, blocks mended, writes that wait and on whom, mounts.",
                              choice);
  app.add_flag("--json", *as_json, "Print JSON");
  app.footer(
      "Exit code: 0 all is well; 1 degraded (files cannot be read, a disk is full, copies lack or share a host,\n"
      "a server is down); "
      "2 down (no metaserver answers), or the metaserver is of an older version.");
  app.callback(
      [as_json, &choice] { choice.run = [as_json](Servers& servers) { return show_status(&servers, *as_json); }; });
}

}  // namespace mendfs::mend
