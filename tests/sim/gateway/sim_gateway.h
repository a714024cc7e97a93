// The product's gateway before a simulated cluster, from the bytes of a connection to those of the answer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "gateway/service/gateway.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/gateway/requests.h"
#include "tests/sim/gateway/scripted_client.h"

namespace mendfs::sim {

class SimGateway final : private ByteNetwork {
 public:
  /// Three dataservers that are well, and no files.
  explicit SimGateway(std::uint64_t seed);

  /// Those that the seeds name.
  void make_files();
  /// All that the client hears until the connection ends.
  std::string talk(const Connection& connection);
  /// What goes wrong with this connection; empty: nothing. Dataservers that it takes out are taken in again.
  std::string flaw_with(const Connection& connection);

 private:
  Result<std::unique_ptr<Listener>> listen(const Address& address, std::size_t count_max,
                                           ByteHandler& handler) override;
  std::unique_ptr<gateway::Gateway> start(SimProcess& process, gateway::GatewayOptions options);

  SimWorld world_;
  Cluster cluster_;
  SimProcess& open_process_;
  SimProcess& guarded_process_;
  SimThreads threads_;
  std::map<std::uint16_t, ByteHandler*> handlers_;
  std::unique_ptr<gateway::Gateway> open_;
  std::unique_ptr<gateway::Gateway> guarded_;
};

}  // namespace mendfs::sim
