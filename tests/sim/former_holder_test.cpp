// One copy of a block is damaged, and others take the place of the dataserver with the good one while it is away.
#include <catch2/catch.hpp>

#include "dataserver/rebuild/hand_over.h"
#include "dataserver/store/store_parts.h"
#include "tests/sim/cluster/small_files.h"
#include "tests/sim/seeds/disk_watch.h"

namespace mendfs::sim {
namespace {

constexpr Slot kAway = 1;

struct Stranded : SmallFiles {
  explicit Stranded(std::uint32_t write_min = 2)
      : SmallFiles(1, 3, {.copy_count = 2, .write_min = write_min, .replace_after = 20s}), handle(make("file")) {
    write(handle, 'a');
    REQUIRE(run(world, filesystem->fsync(handle, false)).ok());
    file = *run(world, filesystem->lookup(kRootInode, "file"));
    while (!cluster.lists().find(range_of(block.first, file.layout))->has(kAway)) ++block.first;
  }

  store::BlockStore& store_of(Slot slot) { return *cluster.data_host(slot)->server().store(); }
  std::vector<Slot> holders() { return cluster.lists().find(range_of(block.first, file.layout))->slots(); }
  void damage_other_copy() {
    for (const Slot slot : holders())
      if (slot != kAway)
        REQUIRE(run(world, store_of(slot).damage(file.data(), block, store::DamageMode::Flip, 1)).ok());
  }
  ErrorCode read_code() {
    const auto reader = mount(cluster.new_client());
    const client::HandleId opened = run(world, reader->open_found(file.inode, client::OpenFlags()))->handle;
    return run(world, reader->read(opened, 0, kSize)).code();
  }

  client::HandleId handle;
  protocol::Attributes file;
  BlockRun block{0, 3, 1};
};

}  // namespace

TEST_CASE("a former holder frees nothing before the holders have its good copy", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  cluster.data(kAway).kill();
  scenario.damage_other_copy();
  scenario.world.run_for(2s);
  SECTION("it stays away") {}
  SECTION("it is drained") { scenario.human.drain(kAway); }
  SECTION("it is drained, and the metaserver restarts") {
    scenario.human.drain(kAway);
    scenario.world.run_for(20s);
    cluster.start(cluster.meta());
  }
  scenario.world.run_for(40s);
  REQUIRE(scenario.read_code() == ErrorCode::Io);

  cluster.start(cluster.data(kAway));
  scenario.world.run_for(20s);
  for (const Slot slot : scenario.holders()) {
    const auto copy = run(scenario.world, scenario.store_of(slot).read(scenario.file.data(), scenario.block,
                                                                       store::ReadWhat::VerifiedDigests));
    CHECK(copy->front().state == protocol::BlockState::Data);
  }
  CHECK(scenario.read("file") == std::string(SmallFiles::kSize, 'a'));
  // And then it does free them.
  CHECK(scenario.world.run_until([&] { return scenario.human.switch_off_left(); }, 60s));
}

TEST_CASE("an old copy of a dataserver that has left hands over and frees what it has", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  const SimProcess::Backup backup = cluster.data(kAway).back_up();
  const auto is_empty = [&] { return scenario.store_of(kAway).superblock().ranges.empty(); };
  scenario.human.drain(kAway);
  scenario.world.run_for(30s);
  REQUIRE(is_empty());
  REQUIRE(cluster.data(kAway).log().contains("can be stopped"));

  cluster.data(kAway).kill();
  cluster.data(kAway).put_back(backup);
  cluster.start(cluster.data(kAway));
  scenario.world.run_for(20s);
  CHECK(is_empty());
  CHECK(cluster.data(kAway).log().contains("until it has handed over what it holds"));
}

TEST_CASE("the older copy of a holder that was away does not stand in for a damaged one", "[former_holder]") {
  Stranded scenario(1);
  scenario.cluster.data(kAway).kill();
  scenario.write(scenario.handle, 'b');
  REQUIRE(run(scenario.world, scenario.filesystem->fsync(scenario.handle, false)).ok());
  scenario.damage_other_copy();
  SECTION("it comes back into its lists") {}
  SECTION("others have taken its place") { scenario.world.run_for(60s); }
  scenario.cluster.start(scenario.cluster.data(kAway));
  REQUIRE(scenario.world.run_until([&] { return scenario.cluster.healthy(); }, 120s));
  scenario.world.run_for(10s);
  CHECK(scenario.read_code() == ErrorCode::Io);
}

TEST_CASE("a replica that is back and finds no source says so, and waits for the operator", "[former_holder]") {
  Stranded scenario(1);
  Cluster& cluster = scenario.cluster;
  const Range range = range_of(scenario.block.first, scenario.file.layout);
  cluster.data(kAway).kill();
  scenario.world.run_for(5s);
  REQUIRE(scenario.holders().size() == 1);
  SimProcess& source = cluster.data(scenario.holders().front());
  cluster.start(cluster.data(kAway));
  REQUIRE(scenario.world.run_until([&] { return scenario.holders().size() == 2; }, 60s));
  source.kill();
  source.wipe();
  cluster.start(source);
  scenario.world.run_for(60s);
  REQUIRE(scenario.store_of(kAway).superblock().range_state(range)->returned);

  const HolderTable lists = cluster.lists();
  for (const auto& [each, list] : lists.lists())
    scenario.human.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(each)));
  REQUIRE(scenario.world.run_until([&] { return cluster.healthy(); }, 120s));
  for (const Slot slot : scenario.holders())
    CHECK(scenario.store_of(slot).find(scenario.file.data(), scenario.block)->front().state ==
          protocol::BlockState::Data);
  scenario.write(scenario.handle, 'c');
  REQUIRE(run(scenario.world, scenario.filesystem->fsync(scenario.handle, false)).ok());
  CHECK(scenario.read("file") == std::string(SmallFiles::kSize, 'c'));
}

TEST_CASE("old copies of all replicas wait for the operator, and then keep their last writes", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  const std::vector<Slot> both = scenario.holders();
  const bool is_primary_newer = GENERATE(false, true);
  SimProcess& older = cluster.data(both.at(is_primary_newer ? 1 : 0));
  SimProcess& newer = cluster.data(both.at(is_primary_newer ? 0 : 1));
  scenario.world.run_for(6s);
  const SimProcess::Backup older_copy = older.back_up();
  scenario.write(scenario.handle, 'b');
  REQUIRE(run(scenario.world, scenario.filesystem->fsync(scenario.handle, false)).ok());
  const SimProcess::Backup newer_copy = newer.back_up();
  const auto version_on = [&](Slot slot) {
    return scenario.store_of(slot).find(scenario.file.data(), scenario.block)->front().version;
  };
  const Version written = version_on(both[0]);
  for (SimProcess* server : {&older, &newer}) {
    cluster.start(*server);
    scenario.world.run_for(10s);
  }

  older.kill();
  newer.kill();
  older.put_back(older_copy);
  newer.put_back(newer_copy);
  cluster.start_all();
  scenario.world.run_for(60s);
  REQUIRE(!cluster.healthy());
  const Range range = range_of(scenario.block.first, scenario.file.layout);
  REQUIRE(scenario.store_of(both.at(is_primary_newer ? 0 : 1)).watermark(range) < written);
  const HolderTable lists = cluster.lists();
  for (const auto& [each, list] : lists.lists())
    scenario.human.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(each)));
  REQUIRE(scenario.world.run_until([&] { return cluster.healthy(); }, 120s));
  for (const Slot slot : both) CHECK(version_on(slot) == written);
}

TEST_CASE("the right directories keep their last writes if they turn up one at a time", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  std::vector<Slot> both = scenario.holders();
  if (GENERATE(false, true)) std::swap(both[0], both[1]);
  const auto give_up = [&] {
    scenario.world.run_for(10s);
    const HolderTable lists = cluster.lists();
    for (const auto& [range, list] : lists.lists())
      scenario.human.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(range)));
    scenario.world.run_for(30s);
  };
  std::vector<SimProcess::Backup> right;
  for (const Slot slot : both) {
    cluster.data(slot).kill();
    right.push_back(cluster.data(slot).back_up());
    cluster.data(slot).wipe();
  }
  cluster.start_all();
  give_up();
  REQUIRE(scenario.read_code() == ErrorCode::Io);

  const auto turn_up = [&](std::size_t i) {
    cluster.data(both[i]).kill();
    cluster.data(both[i]).put_back(right[i]);
    cluster.start(cluster.data(both[i]));
    give_up();
  };
  turn_up(0);
  SECTION("the other one follows") { turn_up(1); }
  SECTION("a scrub gives the blocks to the other replica") {
    for (const Slot slot : both) scenario.human.scrub(slot);
    scenario.world.run_for(30s);
    cluster.data(both[0]).kill();
  }
  CHECK(scenario.read("file") == std::string(SmallFiles::kSize, 'a'));
}

TEST_CASE("an old copy catches up where it can, although one of its ranges has no source", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  scenario.world.run_for(6s);
  const SimProcess::Backup copy = cluster.data(0).back_up();
  cluster.start(cluster.data(0));
  scenario.world.run_for(10s);
  scenario.write(scenario.handle, 'b');
  REQUIRE(run(scenario.world, scenario.filesystem->fsync(scenario.handle, false)).ok());
  cluster.data(kAway).kill();
  cluster.data(0).kill();
  cluster.data(0).put_back(copy);
  cluster.start(cluster.data(0));
  scenario.world.run_for(15s);
  CHECK(std::ranges::any_of(scenario.store_of(0).superblock().ranges, &store::RangeState::complete));
}

TEST_CASE("a drain ends although the other replica is an old copy and the primary", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  const std::vector<Slot> both = scenario.holders();
  SimProcess& primary = cluster.data(both.at(0));
  const SimProcess::Backup copy = primary.back_up();
  cluster.start(primary);
  scenario.world.run_for(10s);
  primary.kill();
  primary.put_back(copy);
  scenario.human.drain(both.at(1));
  cluster.start(primary);
  CHECK(scenario.world.run_until([&] { return scenario.human.switch_off_left(); }, 5min));
  CHECK(scenario.read("file") == std::string(SmallFiles::kSize, 'a'));
}

TEST_CASE("a former holder gives back a range that was declared lost while it was away", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  cluster.data(kAway).kill();
  scenario.world.run_for(2s);
  SECTION("it stays away") {}
  SECTION("it is drained") { scenario.human.drain(kAway); }
  scenario.world.run_for(60s);
  for (const Slot slot : scenario.holders()) {
    cluster.data(slot).kill();
    cluster.data(slot).wipe();
    cluster.start(cluster.data(slot));
  }
  scenario.world.run_for(10s);
  const HolderTable lists = cluster.lists();
  for (const auto& [range, list] : lists.lists())
    scenario.human.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(range)));
  scenario.world.run_for(10s);
  const auto read_block = [&] {
    const auto reader = scenario.mount(cluster.new_client());
    const client::HandleId opened =
        run(scenario.world, reader->open_found(scenario.file.inode, client::OpenFlags()))->handle;
    const Result<Buffer> bytes = run(scenario.world, reader->read(opened, scenario.block.first * kBlockSizeDefault, 1));
    return std::string(bytes.ok() ? text_of(*bytes) : to_string(bytes.code()));
  };
  REQUIRE(read_block() == to_string(ErrorCode::Io));

  cluster.start(cluster.data(kAway));
  // Long enough for ranges to move to a dataserver that holds none.
  scenario.world.run_for(5min);
  CHECK(cluster.data(kAway).log().contains("keeps the last copy"));
  CHECK(!cluster.data(kAway).log().contains("has left its filesystem for good and can be stopped"));
  CHECK(read_block() == to_string(ErrorCode::Io));
  cluster.data(kAway).disk().put(rebuild::kGiveBackName, "");
  scenario.world.run_for(20s);
  CHECK(!cluster.data(kAway).disk().content(rebuild::kGiveBackName));
  cluster.data(kAway).kill();
  CHECK(read_block() == "a");
}

TEST_CASE("a drained server keeps its copy if the only replica has started on a damaged log", "[former_holder]") {
  Stranded scenario;
  Cluster& cluster = scenario.cluster;
  // So all of the first file is in the half of the log that gets damaged.
  for (const char* name : {"second", "third"}) scenario.write(scenario.make(name), 'b');
  scenario.world.run_for(6s);
  cluster.data(kAway).kill();
  scenario.world.run_for(2s);
  scenario.world.network().block_both_ways(cluster.data(0).id(), cluster.data(2).id());
  scenario.human.drain(kAway);
  REQUIRE(scenario.world.run_until([&] { return std::ranges::count(scenario.holders(), kAway) == 0; }, 60s));
  SimProcess& last = cluster.data(scenario.holders().front());
  last.kill();
  for (const std::string& name : last.disk().file_names())
    if (name.ends_with(".segment"))
      for (std::uint64_t at = 0; at < last.disk().written_size(name) / 2; at += 16)
        (void)last.disk().flip_bit(name, at, 0);
  last.kv().corrupt(store::kIndexName);
  scenario.world.network().heal_all();
  cluster.start_all();
  scenario.world.run_for(10s);
  const Range range = range_of(scenario.block.first, scenario.file.layout);
  scenario.human.ask_once("ring.declare_lost", rpc::Value(static_cast<std::uint32_t>(range)));
  scenario.world.run_for(2min);
  REQUIRE(scenario.read_code() == ErrorCode::Io);
  CHECK(cluster.data(kAway).log().contains("keeps the last copy"));
  cluster.data(kAway).disk().put(rebuild::kGiveBackName, "");
  scenario.world.run_for(1min);
  CHECK(scenario.read("file") == std::string(SmallFiles::kSize, 'a'));
}

TEST_CASE("the oracle knows of a good copy whose dataserver went down before the damage", "[former_holder]") {
  Stranded scenario;
  Journal journal;
  const DiskWatch watch(scenario.cluster, journal);
  scenario.world.run_for(1s);
  scenario.cluster.data(kAway).kill();
  journal.damaged.insert(range_of(scenario.block.first, scenario.file.layout));
  scenario.world.run_for(60s);
  CHECK(journal.was_good_copy_away(journal.damaged, scenario.world.now()));
  scenario.cluster.start(scenario.cluster.data(kAway));
  scenario.world.run_for(60s);
  CHECK(!journal.was_good_copy_away(journal.damaged, scenario.world.now()));
}

TEST_CASE("the faults take no cluster for healthy whose replica has just been replaced", "[former_holder]") {
  Stranded scenario;
  for (const auto& other : scenario.world.processes())
    scenario.world.network().block_both_ways(scenario.cluster.data(kAway).id(), other->id());
  scenario.human.drain(kAway);
  REQUIRE(scenario.world.run_until([&] { return std::ranges::count(scenario.holders(), kAway) == 0; }, 60s));
  CHECK(!scenario.cluster.healthy());
}

}  // namespace mendfs::sim
