#include <catch2/catch.hpp>

#include "tests/members.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver::upgrade_test {

constexpr Level kTrialLevel = kLevel + 1;

/// No release before this one runs beside it. So the programs of these tests know the trial level, and this release
/// plays the part of their predecessor.
struct AtTrialLevel {
  ProgramLevels levels{.newest = kTrialLevel};
  WithLevels with_levels{levels};
};

Release last_release() { return {kLevel, kLevel, "last"}; }
Release next_release() { return {kTrialLevel, kTrialLevel + 1, "next"}; }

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

TEST_CASE_METHOD(AtTrialLevel, "a new filesystem gets the newest level that its leader and its dataservers know",
                 "[upgrade]") {
  Cluster cluster(2);
  SECTION("beside the last release") {
    const auto made = make_filesystem(cluster, {last_release(), own_release()}, own_release());
    CHECK((made.ok() && made.meta.level == kLevel));
  }
  SECTION("beside the next release") {
    const auto made = make_filesystem(cluster, {next_release(), own_release()}, next_release());
    CHECK((made.ok() && made.meta.level == kTrialLevel));
  }
  SECTION("none, if they have no level in common") {
    const auto made = make_filesystem(cluster, {last_release(), next_release()}, own_release());
    CHECK_THAT(made.meta.message, Catch::Contains("2223 runs version next, which needs format version"));
    CHECK(cluster.store(0)->identity.blank);
  }
}

TEST_CASE("a mount of an earlier release is told to install the newer version", "[upgrade]") {
  Cluster cluster(2);
  const auto refused = make_filesystem(cluster, {own_release(), own_release()}, Release{17, 18, "1.1.0"});
  CHECK(refused.meta.code == ErrorCode::Refused);
  CHECK_THAT(refused.meta.message, Catch::Contains("install the newer version"));
  CHECK(cluster.store(0)->identity.blank);
}

Task<void> finish_by_force(Cluster* cluster, std::optional<rpc::Struct>* answer) {
  std::vector<rpc::Value> parameters(1, rpc::Value(true));
  const Result<rpc::Value> done =
      co_await rpc::call(cluster->world().process("client").env().network, Cluster::meta_address(), "upgrade.finish",
                         std::move(parameters), cluster->world().now() + 60s);
  *answer = done.ok() ? *done->get<rpc::Struct>() : rpc::Struct();
}

TEST_CASE_METHOD(AtTrialLevel, "a forced finish names an old mount as shut out only when its fence holds",
                 "[upgrade]") {
  Cluster cluster(2);
  REQUIRE(make_filesystem(cluster, {last_release(), last_release()}, last_release()).ok());
  for (std::size_t i = 0; i < 2; ++i) cluster.store(i)->identity.release = own_release();
  std::optional<rpc::Struct> answer;
  Scope scope;
  const auto await_answer = [&] {
    REQUIRE(cluster.world().run_until([&] { return answer.has_value(); }, 60s));
    return std::exchange(answer, std::nullopt).value_or(rpc::Struct());
  };
  scope.spawn(finish_by_force(&cluster, &answer));
  cluster.world().run_for(5s);
  SECTION("a dataserver does not hear of it") {
    cluster.kill_node(1);
    CHECK(rpc::list(await_answer(), "shut_out") == rpc::Array{"h:1:/mnt"});
    CHECK(cluster.server().fence_enforced(1));
  }
  SECTION("the metaserver stands still, and so the lease is longer") {
    cluster.meta().loop().set_paused(true);
    cluster.world().run_for(12s);
    cluster.meta().loop().set_paused(false);
    const rpc::Struct early = await_answer();
    CHECK(rpc::list(early, "shut_out").empty());
    CHECK(rpc::list(early, "not_fenced") == rpc::Array{"h:1:/mnt"});
    CHECK_FALSE(rpc::flag(early, "is_fenced"));
    scope.spawn(finish_by_force(&cluster, &answer));
    CHECK(rpc::flag(await_answer(), "is_fenced"));
    CHECK(cluster.node(0).fences.size() == 1);
  }
}

}  // namespace mendfs::metaserver::upgrade_test
