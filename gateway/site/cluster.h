// What the servers of the filesystem say of themselves, as scripts/status shows it. Loop thread only.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/error.h"
#include "env/clock_sync.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "gateway/site/replies.h"
#include "protocol/meta/metaservers.h"
#include "protocol/meta/users.h"
#include "rpc/value.h"

namespace mendfs::gateway {

/// As long as scripts/status waits.
constexpr Duration kAnswerWaitMax = std::chrono::seconds(2);

class Cluster {
 public:
  Cluster(Loop& loop, Network& network, std::vector<Address> metaservers)
      : loop_(loop), network_(network), metaservers_(loop, network, std::move(metaservers)) {}

  /// The one that leads.
  const Address& metaserver() const { return metaservers_.leader(); }
  /// For KnownAccounts.
  Task<Result<protocol::UserTable>> users(std::string known_edition);
  /// ring.status of the metaserver, with what each dataserver says now and whether it "answers", "group" (meta.status),
  /// and "state": ok or degraded.
  Task<Result<Json>> status();
  /// The same, or {"state": "down", "error": ...}.
  Task<Json> status_or_down();

  /// The addresses of the dataservers, in the order of their slots.
  Task<Result<std::vector<Address>>> dataservers();
  /// Asks the dataserver itself. An error: it is away.
  Task<Result<Json>> ask(std::uint32_t slot, std::string method, std::vector<rpc::Value> parameters = {});
  /// The server at this address, whoever that is.
  Task<Result<Json>> ask_at(Address server, std::string method, std::vector<rpc::Value> parameters = {});
  Task<Result<Json>> ask_metaserver(std::string method, std::vector<rpc::Value> parameters = {},
                                    Duration wait_max = kAnswerWaitMax);

 private:
  Task<Json> refresh(Json slot, ClockLook metaserver);

  Loop& loop_;
  Network& network_;
  protocol::Metaservers metaservers_;
  std::vector<Address> dataservers_;  // as the metaserver has told them last
  Time told_{0};
};

}  // namespace mendfs::gateway
