#include <catch2/catch.hpp>

#include "rpc/members.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver::upgrade_test {

Release last_release() { return {kLevel - 1, kLevel - 1, "last"}; }
Release next_release() { return {kLevel, kLevel + 1, "next"}; }

/// Of two dataservers.
Called<protocol::OpenSessionRequest> make_filesystem(Cluster& cluster, const std::vector<Release>& dataservers,
                                                     const Release& mount) {
  for (std::size_t i = 0; i < dataservers.size(); ++i) cluster.store(i)->identity.release = dataservers[i];
  cluster.start_nodes();
  REQUIRE(cluster.start_server().ok());
  protocol::OpenSessionRequest request;
  request.level = mount.newest;
  request.release = mount;
  request.call.session = kSessionA;
  request.addresses = cluster.addresses();
  request.client_name = "h:1:/mnt";
  return cluster.call(request);
}

TEST_CASE("a new filesystem gets the newest level that its leader and its dataservers know", "[upgrade]") {
  Cluster cluster(2);
  SECTION("beside the last release") {
    const auto made = make_filesystem(cluster, {last_release(), own_release()}, own_release());
    CHECK((made.ok() && made.meta.level == kLevel - 1));
  }
  SECTION("beside the next release") {
    const auto made = make_filesystem(cluster, {next_release(), own_release()}, next_release());
    CHECK((made.ok() && made.meta.level == kLevel));
  }
  SECTION("none, if they have no level in common") {
    const auto made = make_filesystem(cluster, {last_release(), next_release()}, own_release());
    CHECK_THAT(made.meta.message, Catch::Contains("2223 runs version next, which needs level"));
    CHECK(cluster.store(0)->identity.blank);
  }
}

}  // namespace mendfs::metaserver::upgrade_test
