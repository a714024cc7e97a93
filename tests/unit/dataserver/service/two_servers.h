// Two dataservers in a simulated world, and the test in the metaserver's place.
#pragma once

#include <catch2/catch.hpp>

#include "dataserver/service/data_server.h"
#include "protocol/control/control_call.h"
#include "rpc/client.h"
#include "tests/sim/cluster/hosted.h"
#include "tests/sim/world/world.h"
#include "tests/unit/layouts.h"

namespace mendfs::dataserver::test {

using namespace std::chrono_literals;
using Host = sim::Hosted<DataServer>;

inline const ClusterId kCluster{1, 2};
constexpr Slot kSlots = 2;

class TwoServers {
 public:
  const AtLevel level{kLevel};  // which the heartbeats tell
  const ChosenSettings settings{kSlots};
  const Layout layout = test_layout(kSlots);
  const rpc::Value block_data = rpc::Bytes{std::string(settings.block_size, 'q')};
  sim::SimWorld world{1};
  Env& env = world.process("meta").env();

  ~TwoServers() {
    for (Slot slot = 0; slot < kSlots; ++slot) process(slot).kill();
  }

  static Address address(Slot slot) { return {"data" + std::to_string(slot), 1}; }
  sim::SimProcess& process(Slot slot) { return world.process(address(slot).host); }
  Time soon() const { return env.loop.now() + 5s; }

  DataServerOptions options(Slot slot) const {
    DataServerOptions given;
    given.index = slot;
    given.addresses = {address(0), address(1)};
    return given;
  }
  std::shared_ptr<Host> start(DataServerOptions given) {
    std::shared_ptr<Host> host;
    process(given.index).start([&](Env& own) { return host = std::make_shared<Host>(own, given); });
    world.run_until([&] { return host->serving() || !host->ended().empty(); });
    return host;
  }
  void start_all() {
    for (Slot slot = 0; slot < kSlots; ++slot) REQUIRE(start(options(slot))->serving());
  }

  protocol::HeartbeatRequest heartbeat(Slot slot) const {
    protocol::HeartbeatRequest request;
    request.cluster = kCluster;
    request.ring = 1;
    request.slot = slot;
    for (Slot other = 0; other < kSlots; ++other) request.addresses.push_back(to_string(address(other)));
    request.metaserver = "meta:1";
    request.epoch = 1;
    request.lists = first_lists(1, {0, 1}, kSlots, kSlots);
    return request;
  }
  Result<protocol::HeartbeatReply> beat(const protocol::HeartbeatRequest& request) {
    return sim::run(
        world, protocol::call_control<protocol::HeartbeatRequest>(env.network, address(request.slot), request, soon()));
  }
  /// Adopts the server and gives it a term and leave to write, as a metaserver does; answers the last reply.
  protocol::HeartbeatReply make_ready(Slot slot, std::uint64_t term = 1) {
    protocol::HeartbeatRequest request = heartbeat(slot);
    protocol::HeartbeatReply reply = beat(request).value();
    request.confirmed_generation = reply.identity.generation;
    request.complete_at_birth = true;
    request.term_for = reply.start_id;
    request.term_granted = term;
    request.heard_start = reply.start_id;
    reply = beat(request).value();
    CHECK(reply.term_synced == term);
    request.term_confirmed = true;
    request.confirmed_term = term;
    request.complete_at_birth = false;
    request.heard_clock = reply.clock;
    return beat(request).value();
  }
  void make_all_ready() {
    for (Slot slot = 0; slot < kSlots; ++slot) (void)make_ready(slot);
    world.run_for(1s);  // connections and handshakes
  }

  Result<rpc::Value> call(Slot slot, const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return sim::run(world, rpc::call(env.network, address(slot), method, std::move(parameters), soon()));
  }
  rpc::Struct call_struct(Slot slot, const std::string& method, std::vector<rpc::Value> parameters = {}) {
    Result<rpc::Value> answer = call(slot, method, std::move(parameters));
    INFO(method << ": " << (answer.ok() ? "" : answer.error().message));
    REQUIRE(answer.ok());
    return std::get<rpc::Struct>(answer->any());
  }
  rpc::Array call_array(Slot slot, const std::string& method, std::vector<rpc::Value> parameters = {}) {
    Result<rpc::Value> answer = call(slot, method, std::move(parameters));
    REQUIRE(answer.ok());
    return std::get<rpc::Array>(answer->any());
  }

  /// The tests number blocks as round robin does: the even ones are in the first column. Returns the block that has the
  /// same place in `layout`.
  int block_at(int place) const { return static_cast<int>(run_in(layout, static_cast<BlockIndex>(place), 1).first); }
  /// Returns what block.put must be told of a new file. In the original layout, the start column is enough.
  rpc::Value new_file() const {
    if (!settings.is_installed) return 0;
    return rpc::Struct{{"ring", std::to_string(layout.ring)}, {"start", layout.start},
                       {"slot_count", layout.slot_count},     {"block_size", layout.block_size},
                       {"copy_count", layout.copy_count},     {"stripe_blocks", layout.stripe_blocks}};
  }
  /// Writes a block of inode 7 through its primary.
  rpc::Struct put(int place) {
    return call_struct(static_cast<Slot>(place) % kSlots, "block.put", {7, block_at(place), block_data, new_file()});
  }
};

}  // namespace mendfs::dataserver::test
