// Servers that change their addresses, and a metaserver that cannot reach a dataserver: a mount goes on writing.
#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "metaserver/group/restore.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim::addresses_test {
namespace {

constexpr std::uint32_t kServers = 4;

/// Makes a file and syncs a change to each of its blocks, again and again: every dataserver is needed.
class Writing {
 public:
  Writing(Env& env, client::Options mount) : env_(env), mount_(std::move(mount)) { scope_.spawn(live(this)); }
  Writing(const Writing&) = delete;
  Writing& operator=(const Writing&) = delete;
  ~Writing() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  int rounds() const { return rounds_; }

 private:
  static Task<void> live(Writing* self) {
    self->filesystem_ = co_await mount_patiently(self->env_, self->mount_);
    for (;;) {
      const bool written = co_await self->write_file("file" + std::to_string(self->rounds_));
      if (written) ++self->rounds_;
      co_await sleep_for(self->env_.loop, 100ms);
    }
  }

  Task<bool> write_file(std::string name) {
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = std::move(name);
    request.mode = S_IFREG | 0644;
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> opened = co_await filesystem_->create(std::move(request), flags);
    if (!opened.ok()) co_return false;
    const std::string bytes(kServers * kBlockSizeDefault, 'x');
    client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    const Result<std::uint32_t> written = co_await filesystem_->write(opened->handle, std::move(prepared));
    const Result<void> synced = co_await filesystem_->fsync(opened->handle, false);
    filesystem_->release(opened->handle);
    co_return written.ok() && synced.ok();
  }

  Env& env_;
  client::Options mount_;
  std::unique_ptr<client::Filesystem> filesystem_;
  int rounds_ = 0;
  Scope scope_;
};

struct Scenario {
  explicit Scenario(std::size_t member_count = 1)
      : world(7), cluster(world, kServers, member_count), machine(cluster.new_client()) {
    cluster.start_all();
    client::Options mount = cluster.mount_options(machine);
    machine.start([&](Env& env) {
      auto started = std::make_shared<Writing>(env, std::move(mount));
      program = started;
      return started;
    });
    REQUIRE(goes_on(60s));
  }
  bool goes_on(Duration limit) {
    const int before = program.lock()->rounds();
    return world.run_until([&] { return program.lock()->rounds() > before + 3; }, limit);
  }

  SimWorld world;
  Cluster cluster;
  SimProcess& machine;
  std::weak_ptr<Writing> program;
};

}  // namespace

TEST_CASE("a metaserver that cannot reach a dataserver grants it writes through another one", "[addresses]") {
  Scenario scenario;
  scenario.world.network().block_both_ways(scenario.cluster.meta().id(), scenario.cluster.data(1).id());
  scenario.world.run_for(30s);
  CHECK(scenario.goes_on(2s));
  scenario.world.network().heal_all();
  scenario.world.run_for(30s);
  CHECK(scenario.goes_on(2s));
}

TEST_CASE("a dataserver that starts at another address is found", "[addresses]") {
  Scenario scenario;
  scenario.cluster.data(1).kill();
  scenario.cluster.move_data(1);
  scenario.cluster.start(scenario.cluster.data(1));
  CHECK(scenario.goes_on(20s));
}

TEST_CASE("a metaserver that starts at another address is found", "[addresses]") {
  Scenario scenario;
  scenario.cluster.meta().kill();
  scenario.cluster.move_meta();
  scenario.cluster.start(scenario.cluster.meta());
  CHECK(scenario.goes_on(30s));
}

TEST_CASE("dataservers that all have other addresses are found by a metaserver that waits for them", "[addresses]") {
  const auto [member_count, restores] = GENERATE(std::pair(1, false), std::pair(1, true), std::pair(3, false));
  Scenario scenario(member_count);
  Cluster& cluster = scenario.cluster;
  for (int member = 0; member < member_count; ++member) cluster.meta(member).kill();
  if (restores) cluster.meta().disk().put(metaserver::kRestoreName, "-\n");
  for (Slot slot = 0; slot < kServers; ++slot) {
    cluster.data(slot).kill();
    cluster.move_data(slot);
  }
  cluster.start_all();
  CHECK(scenario.goes_on(60s));
}

TEST_CASE("a restore goes on once an empty dataserver is at the address that it names", "[addresses]") {
  Scenario scenario;
  Cluster& cluster = scenario.cluster;
  cluster.meta().kill();
  cluster.meta().disk().put(metaserver::kRestoreName, "-\n");
  cluster.data(1).kill();
  cluster.data(1).wipe();
  cluster.move_data(1);
  cluster.start_all();
  cluster.world().run_for(20s);
  REQUIRE_FALSE(cluster.meta_host()->serving());
  Operator human(cluster);
  human.tell_address(1, 0s);
  CHECK(cluster.world().run_until([&] { return cluster.healthy(); }, 120s));
}

}  // namespace mendfs::sim::addresses_test
