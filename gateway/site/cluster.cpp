#include "gateway/site/cluster.h"

#include <chrono>
#include <utility>

#include "protocol/common/fields.h"
#include "rpc/client.h"

namespace mendfs::gateway {
namespace {

/// Dataservers seldom move.
constexpr Duration kAddressesKept = std::chrono::seconds(1);
/// The leader counts the files that cannot be read for so long, which must be less than kAnswerWaitMax.
constexpr int kCountWaitSeconds = 1;

}  // namespace

Task<Result<rpc::Value>> Cluster::ask_at(Address server, std::string method, std::vector<rpc::Value> parameters) {
  co_return co_await rpc::call(network_, std::move(server), std::move(method), std::move(parameters),
                               loop_.now() + kAnswerWaitMax);
}

Task<Result<rpc::Value>> Cluster::ask_metaserver(std::string method, std::vector<rpc::Value> parameters,
                                                 Duration wait_max) {
  co_return co_await metaservers_.call(std::move(method), std::move(parameters), wait_max);
}

Task<Result<protocol::UserTable>> Cluster::users(std::string known_edition, std::string url, std::string s3_url) {
  std::vector<rpc::Value> parameters{rpc::Value(std::move(known_edition))};
  parameters.emplace_back(std::move(url));
  parameters.emplace_back(std::move(s3_url));
  MENDFS_CO_TRY(const rpc::Value answer,
                co_await metaservers_.call(protocol::UserTable::kMethod, std::move(parameters), kAnswerWaitMax));
  const rpc::Bytes* packed = answer.get<rpc::Bytes>();
  if (packed == nullptr) co_return Error{ErrorCode::Malformed, "the metaserver's answer is no table of users"};
  co_return unpack<protocol::UserTable>(packed->bytes);
}

Task<Result<answers::StatusReport>> Cluster::status() {
  answers::StatusCalls calls;
  calls.ask_leader = [this](std::string method, std::vector<rpc::Value> parameters) {
    return ask_metaserver(std::move(method), std::move(parameters));
  };
  calls.ask_dataserver = [this](Address server, std::string method) {
    return ask_at(std::move(server), std::move(method));
  };
  return answers::gather_status(loop_, std::move(calls), kCountWaitSeconds);
}

Task<Result<std::vector<Address>>> Cluster::dataservers() {
  if (!dataservers_.empty() && loop_.now() - told_ < kAddressesKept) co_return dataservers_;
  const auto told = rpc::from_answer<answers::ClusterStatus>(co_await ask_metaserver("ring.status"));
  if (!told && !dataservers_.empty()) co_return dataservers_;
  if (!told) co_return told.error();
  std::vector<Address> found;
  for (const answers::Dataserver& slot : told->slots) {
    // Those that have left for good are not listed, and nobody gets their numbers.
    Result<Address> address = parse_address(slot.address);
    if (!address || slot.slot < found.size()) continue;
    found.resize(slot.slot);
    found.push_back(std::move(*address));
  }
  dataservers_ = found;
  told_ = loop_.now();
  co_return found;
}

Task<Result<rpc::Value>> Cluster::ask(std::uint32_t slot, std::string method, std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(const std::vector<Address> servers, co_await dataservers());
  if (slot >= servers.size() || servers[slot].port == 0)
    co_return Error{ErrorCode::NotFound, "there is no such server"};
  co_return co_await ask_at(servers[slot], std::move(method), std::move(parameters));
}

}  // namespace mendfs::gateway
