#include "metaserver/api/load_methods.h"

#include <algorithm>
#include <utility>

#include "env/future.h"
#include "metaserver/health/hosts.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/call_counts.h"
#include "rpc/client.h"

namespace mendfs::metaserver {
namespace {

/// A rate comes from two looks at the dataservers that are this far apart.
constexpr auto kLooksApartMin = std::chrono::seconds(1);
constexpr auto kLooksApartMax = std::chrono::seconds(5);

}  // namespace

void LoadMethods::add_to(rpc::MethodTable& methods) {
  methods.add_packed(protocol::LoadReport::kMethod, "For mounts and gateways: what their users have done lately.",
                     [this](std::string packed) { return hear(std::move(packed)); });
  methods.add({.name = "load.status",
               .signature = "S:",
               .help = "load.status(): who causes the load: mounts and users, the busiest first, and dataservers. Each "
                       "has a state (up; silent: it does not answer; unknown: no figures yet), and if it is up: "
                       "read_bytes_per_second, write_bytes_per_second, calls_per_second, wait_ms of a call, calls that "
                       "are waiting for a second or more, and a total. It takes a second. Example: "
                       "load.status()['users'][0]['uid'] -> 1000",
               .handler = [this](const std::vector<rpc::Value>&) { return status(); }});
}

/// The answer has no epoch, so the client learns nothing else from it.
Task<std::string> LoadMethods::hear(std::string packed) {
  Result<protocol::LoadReport> report = unpack<protocol::LoadReport>(packed);
  const Result<void> kept = report.ok() ? keep(std::move(*report)) : Result<void>(report.error());
  protocol::MetaReply reply;
  reply.code = kept.code();
  if (!kept.ok()) reply.message = kept.error().message;
  co_return pack(reply);
}

Result<void> LoadMethods::keep(protocol::LoadReport report) {
  const SessionId session = report.call.session;
  if (!sessions_.is_open(session)) return Error{ErrorCode::Refused, "this session has ended or never began"};
  const auto is_too_long = [](const protocol::UserLoad& load) {
    return load.user.account.size() > protocol::kLoadAccountSizeMax;
  };
  if (report.users.size() > protocol::kLoadUsersMax + 1 || std::ranges::any_of(report.users, is_too_long))
    return Error{ErrorCode::Malformed, "a report of the load has too many users, or a name that is too long"};
  if (heard_.size() > 2 * sessions_.open_count())
    std::erase_if(heard_, [this](const auto& entry) { return !sessions_.is_open(entry.first); });
  heard_[session] = {std::move(report), leading_.loop.now()};
  return {};
}

Task<std::optional<ServerCounts>> LoadMethods::ask(std::string address) {
  Result<Address> server = parse_address(address);
  if (!server.ok()) co_return std::nullopt;
  std::vector<rpc::Value> none;
  const Result<rpc::Value> answer =
      co_await rpc::call(leading_.env.network, std::move(*server), "node.calls", std::move(none),
                         leading_.loop.now() + timing::kHeartbeatTimeout);
  const Result<CallTable> calls = rpc::read_calls(answer);
  if (!calls.ok()) co_return std::nullopt;
  co_return ServerCounts{amounts_of_calls(*calls), leading_.loop.now()};
}

Task<Result<LoadMethods::Look>> LoadMethods::look() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  std::vector<Task<std::optional<ServerCounts>>> questions;
  for (Slot slot = 0; ring && slot < ring->slots.size(); ++slot)
    questions.push_back(ask(ring->cluster.addresses[slot]));
  const std::vector<std::optional<ServerCounts>> answers = co_await all_of(leading_.loop, std::move(questions));
  Look found;
  for (Slot slot = 0; slot < answers.size(); ++slot)
    if (const std::optional<ServerCounts>& answer = answers[slot]) found.counts[slot] = *answer;
  found.time = leading_.loop.now();
  co_return found;
}

/// Afterwards there are two looks, and the newer one is fresh.
Task<Result<void>> LoadMethods::renew_looks() {
  const Mutex::Lock turn = co_await turn_.lock();
  if (!newer_ || leading_.loop.now() > newer_->time + kLooksApartMax) {
    MENDFS_CO_TRY(Look first, co_await look());
    older_.reset();
    newer_ = std::move(first);
  }
  const Time due = newer_->time + kLooksApartMin;
  if (older_ && leading_.loop.now() < due) co_return Result<void>();
  co_await sleep_until(leading_.loop, due);
  MENDFS_CO_TRY(Look next, co_await look());
  older_ = std::exchange(newer_, std::move(next));
  co_return Result<void>();
}

/// Requires: renew_looks().
Result<std::vector<ServerLoad>> LoadMethods::servers() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  std::vector<ServerLoad> loads;
  if (!ring) return loads;
  const std::vector<std::string> hosts = host_names(*ring);
  const auto counts_in = [](const std::optional<Look>& look, Slot slot) -> std::optional<ServerCounts> {
    if (!look || !look->counts.contains(slot)) return std::nullopt;
    return look->counts.at(slot);
  };
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    if (ring->cluster.addresses[slot].empty()) continue;
    const SlotView& view = leading_.map.watch()->view(slot);
    loads.push_back({.slot = slot,
                     .address = ring->cluster.addresses[slot],
                     .host = hosts[slot],
                     .before = counts_in(older_, slot),
                     .now = counts_in(newer_, slot),
                     .waiting = view.reachable && view.last ? view.last->writes_blocked : 0});
  }
  return loads;
}

Task<Result<rpc::Value>> LoadMethods::status() {
  MENDFS_CO_TRY_VOID(co_await renew_looks());
  MENDFS_CO_TRY(const std::vector<ServerLoad> dataservers, servers());
  MENDFS_CO_TRY(std::vector<OpenSessionInfo> open, leading_.names.open_sessions());
  std::ranges::sort(open, std::less<>(), &OpenSessionInfo::client_name);
  std::vector<ClientLoad> clients;
  for (OpenSessionInfo& session : open) {
    ClientLoad& client = clients.emplace_back();
    client.session = session.session;
    client.name = std::move(session.client_name);
    const auto heard = heard_.find(session.session);
    if (heard == heard_.end()) continue;
    client.report = &heard->second.report;
    client.age = leading_.loop.now() - heard->second.time;
  }
  answers::LoadStatus answer = describe_load(clients, dataservers);
  answer.time_ns = leading_.loop.wall_now();
  co_return rpc::to_value(answer);
}

}  // namespace mendfs::metaserver
