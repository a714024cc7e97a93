// Dataservers are emptied: what mounts read meanwhile, and who waits for whom.
#include <algorithm>
#include <catch2/catch.hpp>

#include "block/placement.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {
namespace {

constexpr std::uint64_t kSize = SmallFiles::kSize;

struct Scenario : SmallFiles {
  using SmallFiles::SmallFiles;

  client::HandleId make_synced(const std::string& name, char content) {
    const client::HandleId handle = make(name);
    write(handle, content);
    REQUIRE(run(world, filesystem->fsync(handle, false)).ok());
    return handle;
  }
  void until_answered() {
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 60s));
  }
  bool leaves(Slot slot, Duration within) {
    const auto has_left = [&] {
      human.switch_off_left();
      return cluster.is_retired(slot);
    };
    return world.run_until(has_left, within);
  }
  void keep(std::uint32_t copies) {
    human.set_redundancy(copies, kBlockSizeDefault);
    until_answered();
    human.await_followers();
    until_answered();
  }
};

}  // namespace

TEST_CASE("a dataserver that has not heard that it has left gives no old bytes to a later open", "[drain]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    Scenario scenario(seed, 2, {.copy_count = 1, .write_min = 1});
    const client::HandleId handle = scenario.make_synced("file", 'a');
    const auto reader = scenario.mount(scenario.cluster.new_client());
    REQUIRE(scenario.read(*reader, "file") == std::string(kSize, 'a'));
    scenario.human.drain(1);
    // From the moment in which the other one has everything, only mounts reach it.
    const auto is_copied = [&] {
      const std::vector<Slot> complete = scenario.cluster.complete_holders().at(Range{1});
      return std::find(complete.begin(), complete.end(), 0U) != complete.end();
    };
    REQUIRE(scenario.world.run_until(is_copied, 60s));
    const auto has_left = [&] { return scenario.cluster.meta().log().contains("before=\"1 0\" now=\"0\""); };
    REQUIRE(scenario.world.run_until(has_left, 60s));
    for (SimProcess* other : {&scenario.cluster.meta(), &scenario.cluster.data(0)})
      scenario.world.network().block(other->id(), scenario.cluster.data(1).id());
    // This mount knows the new list at once.
    const auto before = std::exchange(scenario.filesystem, scenario.mount(scenario.cluster.new_client()));
    const Result<protocol::Attributes> found = run(scenario.world, scenario.filesystem->lookup(kRootInode, "file"));
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> opened = run(scenario.world, scenario.filesystem->open(found->inode, flags));
    scenario.write(opened->handle, 'b');
    REQUIRE(run(scenario.world, scenario.filesystem->flush(opened->handle)).ok());
    CHECK(scenario.read(*reader, "file") == std::string(kSize, 'b'));
    before->release(handle);
  }
}

TEST_CASE("nobody waits for a dataserver that is away when it is to be emptied", "[drain]") {
  Scenario scenario(1, 3);
  const client::HandleId handle = scenario.make_synced("file", 'a');
  SECTION("it was away before") {}
  SECTION("it stops answering while it is emptied, and is waited for until somebody says it again") {
    // More rings: the others cannot begin to copy all its ranges at once.
    for (const std::uint32_t block_size : {1024u, 2048u, kBlockSizeDefault}) {
      scenario.human.set_redundancy(2, block_size);
      scenario.until_answered();
      // A ring without a file would end.
      (void)scenario.make_synced("in " + std::to_string(block_size), 'c');
    }
    scenario.human.drain(1);
    scenario.until_answered();
    scenario.cluster.data(1).kill();
    CHECK_FALSE(scenario.leaves(1, 60s));
  }
  scenario.cluster.data(1).kill();
  // Also before the metaserver has noticed.
  scenario.world.run_for(GENERATE(0s, 2s));
  scenario.human.drain(1);
  scenario.write(handle, 'b');
  CHECK(run(scenario.world, scenario.filesystem->fsync(handle, false), 5s).ok());
  CHECK(scenario.leaves(1, 30s));
  CHECK(scenario.read("file") == std::string(kSize, 'b'));
}

TEST_CASE("nor does a new leader wait, whose first call to it is not over yet", "[drain]") {
  Scenario scenario(1, 3);
  Cluster& cluster = scenario.cluster;
  scenario.make_synced("file", 'a');
  cluster.retire(1);
  scenario.world.network().block_both_ways(cluster.meta().id(), cluster.data(1).id());
  cluster.start(cluster.meta());
  REQUIRE(scenario.world.run_until([&] { return cluster.meta_host()->serving(); }));
  scenario.human.drain(1);
  CHECK(scenario.world.run_until([&] { return cluster.lists().ranges_of(1).empty(); }, 60s));
}

TEST_CASE("nor does anybody wait for a dead dataserver whose last answer is still on its way", "[drain]") {
  Scenario scenario(1, 3);
  Cluster& cluster = scenario.cluster;
  scenario.make_synced("file", 'a');
  // An answer is then on its way at one of these moments at least.
  scenario.world.network().clog(cluster.data(1).id(), cluster.meta().id(), 800ms);
  scenario.world.run_for(GENERATE(3000ms, 3500ms));
  cluster.data(1).power_cut();
  cluster.retire(1);
  scenario.human.drain(1);
  // The others then wait for what it had, until it is given up.
  for (const Slot slot : {0U, 2U}) cluster.data(slot).power_cut();
  cluster.start_all();
  REQUIRE(scenario.world.run_until([&] { return cluster.lists().ranges_of(1).empty() && cluster.healthy(); }, 120s));
  CHECK(scenario.read("file") == std::string(kSize, 'a'));
}

TEST_CASE("a dataserver may leave once no file has as many copies as there are dataservers", "[drain]") {
  Scenario scenario(1, 4);
  scenario.keep(4);
  const client::HandleId handle = scenario.make_synced("file", 'a');
  // It cannot follow while it is open for writing.
  scenario.human.set_redundancy(3, kBlockSizeDefault);
  scenario.until_answered();
  scenario.human.drain(2);
  CHECK_FALSE(scenario.leaves(2, 30s));
  scenario.filesystem->release(handle);
  scenario.keep(3);
  scenario.human.drain(2);
  REQUIRE(scenario.leaves(2, 60s));
  REQUIRE(scenario.world.run_until([&] { return scenario.cluster.healthy(); }, 60s));
  CHECK(scenario.read("file") == std::string(kSize, 'a'));
  // And four copies can be had again.
  scenario.human.add();
  scenario.until_answered();
  scenario.keep(4);
  CHECK(scenario.human.kept()->copies == 4);
  CHECK(scenario.read("file") == std::string(kSize, 'a'));
}

TEST_CASE("a damaged write that was never acknowledged takes nothing from the other copies", "[drain]") {
  const std::size_t place = GENERATE(0, 1);
  Scenario scenario(1, 3);
  scenario.make_synced("file", 'a');
  const protocol::Attributes file = *run(scenario.world, scenario.filesystem->lookup(kRootInode, "file"));
  const auto holders = [&] { return scenario.cluster.lists().find(range_of(0, file.layout))->slots(); };
  const BlockRun written{0, 3, 1};
  const BlockRun unwritten{30, 3, 1};
  const Slot damaged = holders().at(place);
  store::BlockStore& store = *scenario.cluster.store(damaged);
  std::vector<Run> stray = run(scenario.world, store.fetch(file.data(), written))->runs;
  stray.at(0).header.version.count += 100;
  for (const BlockRun& block : {written, unwritten}) {
    stray[0].header.blocks = block;
    REQUIRE(store.append(stray, store::SpaceUse::Copies).ok());
    REQUIRE(run(scenario.world, store.damage(file.data(), block, store::DamageMode::Flip, 1)).ok());
  }
  scenario.human.drain(damaged);
  REQUIRE(scenario.leaves(damaged, 60s));
  for (const Slot slot : holders()) {
    CHECK(scenario.cluster.store(slot)->find(file.data(), written)->front().state == store::BlockState::Data);
    CHECK(scenario.cluster.store(slot)->find(file.data(), unwritten)->front().state == store::BlockState::Absent);
  }
  CHECK(scenario.read("file") == std::string(kSize, 'a'));
}

TEST_CASE("a dataserver that is away for a moment during a move keeps its place", "[drain]") {
  Scenario scenario(1, 3);
  Cluster& cluster = scenario.cluster;
  scenario.make_synced("file", 'a');
  const protocol::Attributes file = *run(scenario.world, scenario.filesystem->lookup(kRootInode, "file"));
  const auto holders = [&] { return cluster.lists().find(range_of(0, file.layout))->slots(); };
  const Slot damaged = holders().at(0);
  const Slot good = holders().at(1);
  scenario.human.drain(damaged);
  REQUIRE(scenario.world.run_until([&] { return holders().size() == 3; }));
  cluster.data(good).kill();
  scenario.world.network().block_both_ways(cluster.data(damaged).id(), cluster.data(holders().back()).id());
  scenario.world.run_for(20s);
  CHECK(std::ranges::count(holders(), good) == 1);
  cluster.data(damaged).kill();
  cluster.data(damaged).wipe();
  scenario.world.network().heal_all();
  cluster.start_all();
  REQUIRE(scenario.leaves(damaged, 120s));
  CHECK(scenario.read("file") == std::string(kSize, 'a'));
}

}  // namespace mendfs::sim
