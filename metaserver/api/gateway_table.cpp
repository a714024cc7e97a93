#include "metaserver/api/gateway_table.h"

#include <chrono>
#include <limits>
#include <utility>

#include "env/future.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

constexpr Duration kGatewaysCallWithin = protocol::kUserTableAskEvery + std::chrono::seconds(2);
constexpr Duration kLookForGatewayEvery = std::chrono::milliseconds(100);
constexpr std::size_t kGatewayUrlSizeMax = 1024;

/// The higher, the better for a link.
int rank_of_url(const std::string& url) {
  if (url.empty()) return 0;
  for (const char* loopback : {"//127.", "//localhost:", "//[::1]"})
    if (url.contains(loopback)) return 1;
  return url.starts_with("https:") ? 3 : 2;
}

}  // namespace

void GatewayTable::HeardUrl::hear(std::string url, Time now) {
  if (url.size() > kGatewayUrlSizeMax || rank_of_url(url) < rank_of_url(at(now))) return;
  text = std::move(url);
  until = now + kGatewaysCallWithin;
}

void GatewayTable::add_to(rpc::MethodTable& methods) {
  methods.add({protocol::UserTable::kMethod, "6:s,6:sss",
               "For gateways: all users and shares, unless the caller has this edition.",
               [this](std::vector<rpc::Value> parameters) { return tell(std::move(parameters)); }});
}

Task<Result<Outcome>> GatewayTable::change(Command::Body command) {
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(command));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  co_await sleep_until(leading_.loop, told_at_ + protocol::kUserTableLease);
  co_return outcome;
}

Result<protocol::ShareClock> GatewayTable::clock() {
  MENDFS_TRY(const RunningTime time, leading_.names.running_time());
  MENDFS_TRY(const AcceptedLoss loss, leading_.names.accepted_loss());
  // Old metadata is read-only until its loss is accepted.
  const std::uint64_t first_epoch = leading_.read_only.is_on() ? std::numeric_limits<std::uint64_t>::max() : loss.epoch;
  return protocol::ShareClock{leading_.loop.wall_now(), time.ran, first_epoch};
}

Task<void> GatewayTable::until_gateways_are_known() {
  while (url().empty() && leading_.loop.now() < begun_ + kGatewaysCallWithin)
    co_await sleep_for(leading_.loop, kLookForGatewayEvery);
}

Task<Result<rpc::Value>> GatewayTable::tell(std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(const std::string edition, rpc::as_text(parameters, 0, "edition"));
  MENDFS_CO_TRY(protocol::UserTable table, leading_.names.users(edition));
  MENDFS_CO_TRY(table.clock, clock());
  told_at_ = leading_.loop.now();
  if (parameters.size() > 1) {
    MENDFS_CO_TRY(std::string main, rpc::as_text(parameters, 1, "url"));
    MENDFS_CO_TRY(std::string s3, rpc::as_text(parameters, 2, "s3_url"));
    url_.hear(std::move(main), told_at_);
    s3_url_.hear(std::move(s3), told_at_);
  }
  co_return rpc::Value(rpc::Bytes{pack(table)});
}

}  // namespace mendfs::metaserver
