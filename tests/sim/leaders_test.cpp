// Three metaservers, of which one after the other is killed, stopped or cut off while it leads: a mount goes on, soon.
#include <sys/stat.h>

#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/seeds/meta_operator.h"

namespace mendfs::sim::leaders_test {
namespace {

/// What is promised to programs.
constexpr Duration kNewLeaderMax = 2s;

/// Makes one file after the other, and notes when each was done.
class Making {
 public:
  Making(Env& env, client::Options mount) : env_(env), mount_(std::move(mount)) { scope_.spawn(live(this)); }
  Making(const Making&) = delete;
  Making& operator=(const Making&) = delete;
  ~Making() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  std::size_t made_count() const { return made_count_; }
  const std::string& failure() const { return failure_; }

 private:
  static Task<void> live(Making* self) {
    self->filesystem_ = co_await mount_patiently(self->env_, self->mount_);
    for (;;) {
      protocol::MakeRequest request;
      request.parent = kRootInode;
      request.name = std::to_string(self->made_count_);
      request.mode = S_IFDIR | 0755;
      const Result<protocol::Attributes> made = co_await self->filesystem_->make(std::move(request));
      if (!made.ok()) self->failure_ = made.error().message;
      if (!made.ok()) co_return;
      ++self->made_count_;
      co_await sleep_for(self->env_.loop, 10ms);
    }
  }

  Env& env_;
  client::Options mount_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::size_t made_count_ = 0;
  std::string failure_;
  Scope scope_;
};

struct Scenario {
  explicit Scenario(std::uint64_t seed) : world(seed), cluster(world, 3, 3), machine(cluster.new_client()) {
    cluster.start_all();
    client::Options mount = cluster.mount_options(machine);
    machine.start([&](Env& env) {
      auto started = std::make_shared<Making>(env, std::move(mount));
      program = started;
      return started;
    });
    REQUIRE(world.run_until([&] { return program.lock()->made_count() > 10; }, 60s));
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
  /// The member that serves; there is one.
  SimProcess& leader() {
    protocol::Metaservers group(machine.env().loop, machine.env().network, cluster.meta_addresses());
    REQUIRE(run(world, group.find_leader(world.now() + 10s)) == protocol::Search::Found);
    return cluster.meta(static_cast<std::size_t>(group.leader().port - cluster.meta_address().port));
  }
  /// Until two more changes are done: the answer to the first one may have been on its way.
  Duration time_of_change() {
    const Time begun = world.now();
    const std::size_t before = program.lock()->made_count();
    REQUIRE(world.run_until([&] { return program.lock()->made_count() > before + 1; }, 60s));
    return world.now() - begun;
  }

  SimWorld world;
  Cluster cluster;
  SimProcess& machine;
  std::weak_ptr<Making> program;
};

}  // namespace

TEST_CASE("whatever happens to the leader, a mount waits less than 2 s", "[leaders]") {
  std::vector<Duration> waits;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Scenario scenario(seed);
    for (const char* trouble : {"killed", "stopped", "cut off", "killed"}) {
      SimProcess& leader = scenario.leader();
      if (trouble == std::string("killed")) {
        leader.kill();
      } else if (trouble == std::string("stopped")) {
        leader.loop().set_paused(true);
      } else {
        for (const auto& other : scenario.world.processes())
          if (other.get() != &leader) scenario.world.network().block_both_ways(leader.id(), other->id());
      }
      waits.push_back(scenario.time_of_change());
      INFO("seed " << seed << ", the leader was " << trouble);
      CHECK(waits.back() < kNewLeaderMax);
      leader.loop().set_paused(false);
      scenario.world.network().heal_all();
      scenario.cluster.start_all();
      scenario.world.run_for(5s);
    }
    CHECK(scenario.program.lock()->failure() == "");
  }
  std::sort(waits.begin(), waits.end());
  CHECK(waits[waits.size() / 2] < 1s);
}

TEST_CASE("a mount that dies with the leader holds up an append for less than 5 s", "[leaders]") {
  Scenario scenario(GENERATE(1u, 2u, 3u));
  SimWorld& world = scenario.world;
  SimProcess& machine = scenario.cluster.new_client();
  const auto mount = run(world, mount_patiently(machine.env(), scenario.cluster.mount_options(machine)));
  const InodeNumber log = *run(world, make_path(*mount, "/log", S_IFREG | 0644, "first"));
  const client::HandleId handle = run(world, mount->open_found(log, {.write = true}))->handle;
  scenario.leader().kill();
  scenario.machine.kill();
  const Time begun = world.now();
  client::PreparedWrite more = client::prepare_write(0, Buffer::copy_of(bytes_of(",second")), kBlockSizeDefault);
  const bool is_written = run(world, mount->write(handle, std::move(more), {.append = true})).ok();
  REQUIRE(is_written);
  CHECK(*run(world, content_of_inode(*mount, log)) == "first,second");
  CHECK(world.now() - begun < 5s);
}

TEST_CASE("the faults take no wiped metaserver for a member before it has caught up", "[leaders]") {
  SimWorld world;
  Cluster cluster(world, 2, 3);
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.all_metaservers_vote(); }, 60s));
  SimProcess& wiped = cluster.meta(2);
  wiped.kill();
  wiped.wipe();
  for (const std::size_t other : {0U, 1U}) world.network().block_both_ways(wiped.id(), cluster.meta(other).id());
  cluster.start(wiped);
  world.run_for(30s);
  CHECK_FALSE(cluster.all_metaservers_vote());
  world.network().heal_all();
  CHECK(world.run_until([&] { return cluster.all_metaservers_vote(); }, 60s));
}

TEST_CASE("a new leader grants locks after the lapse of a session that never made its claim", "[leaders]") {
  Scenario scenario(GENERATE(1u, 2u, 3u));
  SimWorld& world = scenario.world;
  Cluster& cluster = scenario.cluster;
  MetaOperator human(cluster);
  for (const std::size_t member : {1U, 2U}) {
    run(world, human.until_membership_is(member, false));
    cluster.meta(member).kill();
    cluster.meta(member).wipe();
  }
  scenario.machine.kill();
  // Only a metaserver that starts alone waits for claims.
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
  for (const std::size_t member : {1U, 2U}) {
    cluster.start(cluster.meta(member));
    run(world, human.until_membership_is(member, true));
  }
  REQUIRE(world.run_until([&] { return cluster.all_metaservers_vote(); }, 60s));
  SimProcess& leader = cluster.meta();
  const auto has_lapsed = [&] { return leader.log().contains("a session has lapsed"); };
  REQUIRE_FALSE(has_lapsed());
  REQUIRE(world.run_until(has_lapsed, 60s));
  leader.kill();

  SimProcess& machine = cluster.new_client();
  client::Options options = cluster.mount_options(machine);
  options.metaservers = cluster.meta_addresses();
  const auto mount = run(world, mount_patiently(machine.env(), std::move(options)));
  client::LockWish wish;
  wish.inode = kRootInode;
  wish.lock.owner.kind = protocol::LockKind::Flock;
  wish.lock.type = protocol::LockType::Exclusive;
  const Result<client::LockOutcome> locked = run(world, mount->lock(wish), 60s);
  REQUIRE(locked.ok());
  CHECK(*locked == client::LockOutcome::Granted);
}

}  // namespace mendfs::sim::leaders_test
