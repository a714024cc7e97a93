// What the servers of the filesystem say of themselves, as scripts/status shows it. Loop thread only.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "answers/status_report.h"
#include "base/error.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "gateway/site/replies.h"
#include "protocol/meta/metaservers.h"
#include "protocol/meta/users.h"
#include "rpc/answer.h"
#include "rpc/value.h"

namespace mendfs::gateway {

/// As long as scripts/status waits.
constexpr Duration kAnswerWaitMax = std::chrono::seconds(2);

/// Integers beyond 32 bits, which XML-RPC carries as text, become numbers again. So does a name or an ID that looks
/// like one. For a struct with such names, use rpc::to_json(rpc::to_value(answer)).
template <class T>
Json json_of_answer(const T& answer) {
  return rpc::to_json(rpc::to_value(answer), rpc::LargeIntegers::AsNumbers);
}

class Cluster {
 public:
  Cluster(Loop& loop, Network& network, std::vector<Address> metaservers)
      : loop_(loop), network_(network), metaservers_(loop, network, std::move(metaservers)) {}

  /// The one that leads.
  const Address& metaserver() const { return metaservers_.leader(); }
  /// For KnownAccounts. The URLs are this gateway's, for `mend share`.
  Task<Result<protocol::UserTable>> users(std::string known_edition, std::string url, std::string s3_url);
  Task<Result<answers::StatusReport>> status();

  /// The addresses of the dataservers, by slot. One that has left may leave a gap with port 0.
  Task<Result<std::vector<Address>>> dataservers();
  /// Asks the dataserver itself. An error: it is away.
  Task<Result<rpc::Value>> ask(std::uint32_t slot, std::string method, std::vector<rpc::Value> parameters = {});
  /// The server at this address, whoever that is.
  Task<Result<rpc::Value>> ask_at(Address server, std::string method, std::vector<rpc::Value> parameters = {});
  Task<Result<rpc::Value>> ask_metaserver(std::string method, std::vector<rpc::Value> parameters = {},
                                          Duration wait_max = kAnswerWaitMax);

 private:
  Loop& loop_;
  Network& network_;
  protocol::Metaservers metaservers_;
  std::vector<Address> dataservers_;  // as the metaserver has told them last
  Time told_{0};
};

}  // namespace mendfs::gateway
