#include <catch2/catch.hpp>

#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {

TEST_CASE("a renewal tells of the dataservers only when something about them has changed", "[ring]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  protocol::RenewRequest request;
  request.call.session = kSessionA;
  const auto slots_told = [&] {
    const protocol::RingInfo ring = cluster->call(request).reply.ring;
    request.digest = ring.digest;
    return ring.slots;
  };
  const std::vector<protocol::SlotInfo> before = slots_told();
  REQUIRE(before.size() > 1);
  cluster->world().run_for(2s);
  CHECK(slots_told().empty());

  // It restarts between two renewals.
  cluster->kill_node(1);
  cluster->start_node(1);
  cluster->world().run_for(3s);
  CHECK(slots_told().at(1).term > before[1].term);
  CHECK(slots_told().empty());

  cluster->kill_node(1);
  cluster->world().run_for(3s);
  CHECK_FALSE(slots_told().at(1).reachable);
  CHECK(slots_told().empty());
}

}  // namespace mendfs::metaserver
