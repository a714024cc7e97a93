// With a write minimum of one, one dataserver at a time may die or hang, whatever else is going on: programs that write
// wait for less than 5 s.
#include <fmt/core.h>
#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim::goes_on_test {
namespace {

/// What is promised to programs.
constexpr Duration kWaitMax = 5s;
constexpr Cluster::Redundancy kOneIsEnough{.copy_count = 2, .write_min = 1};

/// Writes to each dataserver and syncs that, again and again; every fourth time into a new file.
class Writing {
 public:
  Writing(Env& env, client::Options mount, std::uint32_t columns)
      : env_(env), mount_(std::move(mount)), columns_(columns) {
    scope_.spawn(live(this));
  }
  Writing(const Writing&) = delete;
  Writing& operator=(const Writing&) = delete;
  ~Writing() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  int rounds() const { return rounds_; }
  const std::string& failure() const { return failure_; }

 private:
  static Task<void> live(Writing* self) {
    self->filesystem_ = co_await mount_patiently(self->env_, self->mount_);
    while (self->failure_.empty()) {
      const Result<void> written = co_await self->write();
      if (!written.ok()) self->failure_ = written.error().message;
      if (written.ok()) ++self->rounds_;
      co_await sleep_for(self->env_.loop, 10ms);
    }
  }

  Task<Result<void>> write() {
    if (rounds_ % 4 == 0) MENDFS_CO_TRY_VOID(co_await make());
    const std::string bytes(columns_ * kBlockSizeDefault, static_cast<char>('a' + rounds_ % 26));
    client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    const Result<std::uint32_t> written = co_await filesystem_->write(handle_, std::move(prepared));
    if (!written.ok()) co_return written.error();
    co_return co_await filesystem_->fsync(handle_, false);
  }

  Task<Result<void>> make() {
    if (handle_ != 0) filesystem_->release(std::exchange(handle_, 0));
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = std::to_string(rounds_);
    request.mode = S_IFREG | 0644;
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> made = co_await filesystem_->create(std::move(request), flags);
    if (!made.ok()) co_return made.error();
    handle_ = made->handle;
    co_return Result<void>();
  }

  Env& env_;
  client::Options mount_;
  const std::uint32_t columns_;
  std::unique_ptr<client::Filesystem> filesystem_;
  client::HandleId handle_ = 0;
  int rounds_ = 0;
  std::string failure_;
  Scope scope_;
};

struct Scenario {
  Scenario(std::uint64_t seed, std::uint32_t server_count, std::size_t member_count = 1)
      : world(seed), cluster(world, server_count, member_count, kOneIsEnough), machine(cluster.new_client()) {
    cluster.start_all();
    client::Options mount = cluster.mount_options(machine);
    machine.start([&](Env& env) {
      auto started = std::make_shared<Writing>(env, std::move(mount), server_count);
      program = started;
      return started;
    });
    REQUIRE(world.run_until([&] { return rounds() > 3; }, 60s));
    settle();
  }

  int rounds() const { return program.lock()->rounds(); }
  void settle() {
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
    world.run_for(world.random().below(1000) * 1ms);
  }
  void stop(Slot slot, bool is_killed) {
    if (is_killed) {
      cluster.data(slot).kill();
    } else {
      cluster.data(slot).loop().set_paused(true);
    }
  }
  void start(Slot slot) {
    cluster.data(slot).loop().set_paused(false);
    if (!cluster.data(slot).alive()) cluster.start(cluster.data(slot));
  }
  void restart_meta() {
    cluster.meta().kill();
    cluster.start(cluster.meta());
  }
  /// The longest time without a synced write until things have gone well for a while.
  Duration longest_wait(Duration watched = 12s) {
    Duration longest{};
    for (const Time end = world.now() + watched; world.now() < end || longest > watched;) {
      const Time begun = world.now();
      const int before = rounds();
      const bool goes_on = world.run_until([&] { return rounds() > before; }, 60s);
      longest = std::max(longest, world.now() - begun);
      if (!goes_on) break;
    }
    CHECK(program.lock()->failure() == "");
    return longest;
  }

  SimWorld world;
  Cluster cluster;
  SimProcess& machine;
  std::weak_ptr<Writing> program;
};

/// The longest waits of all seeds, so that one run shows all that is wrong.
void report(const char* what, std::vector<Duration> waits) {
  std::sort(waits.begin(), waits.end());
  INFO(what << ": median " << waits[waits.size() / 2] / 1ms << " ms, longest " << waits.back() / 1ms << " ms");
  if (std::getenv("MENDFS_SIM_TIMES") != nullptr)
    fmt::print("{}: median {} ms, longest {} ms\n", what, waits[waits.size() / 2] / 1ms, waits.back() / 1ms);
  CHECK(waits.back() < kWaitMax);
}

constexpr std::uint64_t kSeeds = 4;

}  // namespace

TEST_CASE("writes go on without one dataserver, and without the next one when that is back", "[goes_on]") {
  for (const bool is_killed : {true, false}) {
    std::vector<Duration> waits;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
      Scenario scenario(seed, static_cast<std::uint32_t>(2 + seed % 3));
      for (Slot slot = 0; slot < scenario.cluster.slot_count(); ++slot) {
        scenario.stop(slot, is_killed);
        waits.push_back(scenario.longest_wait());
        scenario.start(slot);
        waits.push_back(scenario.longest_wait());
        scenario.settle();
      }
    }
    report(is_killed ? "killed" : "stopped", waits);
  }
}

TEST_CASE("writes go on if a dataserver stops around a restart of the metaserver", "[goes_on]") {
  for (const bool is_killed : {true, false}) {
    for (const auto when : {-1500ms, -100ms, 0ms, 100ms, 1500ms}) {
      std::vector<Duration> waits;
      for (std::uint64_t seed = 1; seed <= kSeeds / 2; ++seed) {
        Scenario scenario(seed, static_cast<std::uint32_t>(2 + seed % 3));
        if (when > 0ms) scenario.restart_meta();
        if (when > 0ms) scenario.world.run_for(when);
        scenario.stop(1, is_killed);
        if (when <= 0ms) scenario.world.run_for(-when);
        if (when <= 0ms) scenario.restart_meta();
        waits.push_back(scenario.longest_wait());
      }
      report(fmt::format("{} {} ms after the restart", is_killed ? "killed" : "stopped", when / 1ms).c_str(), waits);
    }
  }
}

TEST_CASE("writes go on if a dataserver stops while another one is emptied", "[goes_on]") {
  for (const bool is_killed : {true, false}) {
    std::vector<Duration> waits;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
      Scenario scenario(seed, 4);
      Operator human(scenario.cluster);
      human.drain(0);
      scenario.world.run_for(scenario.world.random().below(3000) * 1ms);
      // That one, or one that gets or gives its copies.
      scenario.stop(static_cast<Slot>(seed % 4), is_killed);
      waits.push_back(scenario.longest_wait());
    }
    report(is_killed ? "killed while one is emptied" : "stopped while one is emptied", waits);
  }
}

TEST_CASE("a metaserver that has stood still decides as quickly as before", "[goes_on]") {
  Scenario scenario(1, 3);
  scenario.cluster.meta().loop().set_paused(true);
  scenario.world.run_for(2s);
  scenario.cluster.meta().loop().set_paused(false);
  scenario.world.run_for(5s);
  for (Slot round = 0; round < 9; ++round) {
    const Slot slot = round % 3;
    const Time killed = scenario.world.now();
    scenario.stop(slot, true);
    REQUIRE(scenario.world.run_until([&] { return scenario.cluster.lists().ranges_of(slot).empty(); }, 10s));
    // It is silent 3 s after its last answer, and the metaserver looks four times a second.
    CHECK((scenario.world.now() - killed) / 1ms < 3300);
    scenario.start(slot);
    scenario.world.run_for(3s);
    scenario.settle();
  }
}

TEST_CASE("a dataserver that is being taken off its lists gets no new lease for reads", "[goes_on]") {
  SimWorld world(1);
  Cluster cluster(world, 3, 3, kOneIsEnough);
  cluster.start_all();
  SimProcess& machine = cluster.new_client();
  const auto filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  world.run_for(5s);
  const std::uint64_t first_list = cluster.lists().newest();
  for (std::size_t member = 0; member < 3; ++member) cluster.meta(member).disk().set_latency(7s, 7s);
  cluster.data(1).loop().set_paused(true);
  world.run_for(6s);
  cluster.data(1).loop().set_paused(false);
  // It answers the calls that were on their way. These give no lease, as they name an old reading of its clock.
  world.run_for(500ms);
  int calls = 0;
  world.network().set_delivery_hook([&](ProcessId from, ProcessId to) {
    for (std::size_t member = 0; member < 3; ++member)
      if (from == cluster.meta(member).id() && to == cluster.data(1).id()) ++calls;
  });
  world.run_for(2s);
  world.network().set_delivery_hook({});
  REQUIRE(cluster.lists().newest() == first_list);
  CHECK(calls == 0);
  for (std::size_t member = 0; member < 3; ++member) cluster.meta(member).disk().set_latency(1ms, 1ms);
  REQUIRE(world.run_until([&] { return cluster.lists().newest() > first_list; }, 30s));
  world.run_for(2s);
  CHECK(world.run_until([&] { return cluster.healthy(); }, 60s));
}

}  // namespace mendfs::sim::goes_on_test
