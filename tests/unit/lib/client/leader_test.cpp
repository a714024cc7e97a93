// A mount follows the metaserver that leads.
#include <catch2/catch.hpp>

#include "client/base/ledger.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

/// What is promised to programs when a leader dies or hangs.
constexpr Duration kNewLeaderMax = 2s;

/// Three metaservers. The first leads, and the mount knows only the last one's address.
struct Group {
  Group() {
    cluster.start_group(3);
    Options options;
    options.metaservers = {cluster.metaserver_address(2)};
    filesystem = cluster.mount(options);
    make("a");
    cluster.world.run_for(1s);
  }
  InodeNumber make(const std::string& name) {
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = name;
    request.mode = S_IFREG | 0644;
    const auto made = cluster.run(filesystem->make(request));
    REQUIRE(made);
    return made->inode;
  }
  /// Makes a file; `meanwhile` happens just after.
  Duration time_of_make(const std::string& name) {
    const Time begun = cluster.world.now();
    make(name);
    return cluster.world.now() - begun;
  }

  FakeCluster cluster{3};
  std::unique_ptr<Filesystem> filesystem;
};

TEST_CASE("a mount fails at once if the leader runs an earlier release, even one that waits", "[client][leader]") {
  const bool waits = GENERATE(false, true);
  FakeCluster cluster{3};
  cluster.names.level = kPromisedLevel - 1;
  Options options;
  options.metaservers = {cluster.metaserver_address()};
  std::vector<std::uint64_t> memory(1024);
  Ledger ledger(memory);
  Env& env = cluster.client().env();
  Filesystem filesystem(env.loop, env.network, env.random, env.log, options);

  const Result<void> mounted = cluster.run(filesystem.mount(ledger, waits), 2s);
  REQUIRE(mounted.code() == ErrorCode::NotSupported);
  CHECK_THAT(mounted.error().message, Catch::Contains("127.0.0.1:1111 runs a version of mendfs before 2.0.0") &&
                                          Catch::Contains("upgrade all servers first"));
  CHECK(cluster.names.sessions.empty());
}

TEST_CASE("a mount that knows one member finds the leader, and names all", "[client][leader]") {
  Group group;
  const auto named = group.cluster.run(group.filesystem->get_xattr(kRootInode, "system.mendfs.metaserver"));
  REQUIRE(named);
  CHECK(*named == "127.0.0.1:1111,127.0.0.1:1112,127.0.0.1:1113");
}

TEST_CASE("when the leader dies, changes go to the next one", "[client][leader]") {
  Group group;
  group.cluster.metaserver(0).kill();
  group.cluster.world.after(700ms, [&] { group.cluster.elect(1); });
  const Duration waited = group.time_of_make("b");
  CHECK(waited >= 700ms);
  CHECK(waited < 900ms);
}

TEST_CASE("a leader that hangs is left when another one leads", "[client][leader]") {
  Group group;
  group.cluster.hanging = {0};
  group.cluster.world.after(500ms, [&] { group.cluster.elect(1); });
  CHECK(group.time_of_make("b") < 800ms);
  // It knows nothing of that when it goes on.
  group.cluster.hanging.clear();
  CHECK(group.time_of_make("c") < 10ms);
}

TEST_CASE("a change whose answer died with the leader is made once", "[client][leader]") {
  Group group;
  const InodeNumber inode = group.make("b");
  group.cluster.names.setattr_delay = 5s;
  group.cluster.world.after(100ms, [&] {
    group.cluster.names.setattr_delay = 0s;
    group.cluster.metaserver(0).kill();
    group.cluster.elect(2);
  });
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.mode = 0600;
  const Time begun = group.cluster.world.now();
  REQUIRE(group.cluster.run(group.filesystem->set_attributes(request)));
  CHECK(group.cluster.world.now() - begun < kNewLeaderMax);
  CHECK(group.cluster.names.setattrs == 1);
}

TEST_CASE("without a leader changes wait, and go on by themselves", "[client][leader]") {
  Group group;
  group.cluster.names.leader = 99;
  group.cluster.world.after(60s, [&] { group.cluster.elect(1); });
  const Duration waited = group.time_of_make("b");
  CHECK(waited >= 60s);
  CHECK(waited < 60s + 200ms);
}

TEST_CASE("a slow answer is waited for", "[client][leader]") {
  Group group;
  const InodeNumber inode = group.make("b");
  group.cluster.names.setattr_delay = 5s;
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.mode = 0600;
  REQUIRE(group.cluster.run(group.filesystem->set_attributes(request)));
  CHECK(group.cluster.names.setattrs == 1);
  CHECK(group.cluster.names.epoch == 1);
}

}  // namespace
}  // namespace mendfs::client
