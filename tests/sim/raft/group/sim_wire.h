// The network as one process of a simulated group has it. Its connections promise less than real ones: each frame takes
// its own way through the group, so it may be lost, doubled or overtaken, as metaserver/raft/message.h allows.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "env/network.h"
#include "tests/sim/raft/group/sim_group.h"

namespace mendfs::sim {

class SimWire final : public Network {
 public:
  SimWire(SimGroup& group, Host host, Loop& loop) : group_(group), host_(host), loop_(loop) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address, ConnectionHandler& handler) override;
  /// Members have one request: who the other one is.
  Task<Result<std::string>> post(Address server, std::string target, std::string body, Time deadline) override;
  Task<Result<std::shared_ptr<FrameStream>>> connect(Address server, Time deadline) override;

  /// A frame arrives. Returns its connection if that is a new one, which somebody has to serve.
  std::shared_ptr<FrameStream> deliver(Host from, std::string header);

 private:
  class Stream;
  SimGroup& group_;
  Host host_;
  Loop& loop_;
  std::map<Host, std::shared_ptr<Stream>> streams_;  // the newest with each
};

}  // namespace mendfs::sim
