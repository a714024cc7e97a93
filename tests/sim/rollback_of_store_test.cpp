// The disk of a dataserver is rolled back to a snapshot that was made while it ran.
#include <catch2/catch.hpp>

#include "metaserver/group/restore.h"
#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim::rollback_of_store_test {

TEST_CASE_METHOD(LayeredFiles, "a store that is rolled back fetches what it lacks", "[rolled_back]") {
  const bool reboots = GENERATE(false, true);
  const Slot slot = GENERATE(0u, 1u);
  world.run_for(6s);
  const SimProcess::Backup snapshot = cluster.data(slot).back_up();
  change("base", 0, std::string(kSize, 'n'));
  // New files lie in new rings from here on.
  human.add({{0, Cluster::Seat::kLargeDisk}});
  world.run_for(10s);
  for (const char* name : {"first", "second", "third"}) {
    filesystem->release(make(name));
    change(name, 0, base);
  }
  world.run_for(6s);

  cluster.data(slot).kill();
  cluster.data(slot).put_back(snapshot);
  if (reboots) cluster.data(slot).disk().power_cut();
  cluster.start(cluster.data(slot));
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  for (const char* name : {"base", "first", "second", "third"}) {
    const protocol::Attributes file = attributes(name);
    for (BlockIndex block = 0; block < kSize / kBlockSizeDefault; ++block) {
      const auto version_on = [&](Slot holder) {
        return cluster.store(holder)->find(file.data(), {block, file.layout.slot_count, 1})->at(0).version;
      };
      const std::vector<Slot> both = holders(name, block);
      CHECK(version_on(both.at(0)) == version_on(both.at(1)));
    }
  }
}

TEST_CASE_METHOD(LayeredFiles, "fsync reaches a store that was rolled back without a reboot", "[rolled_back]") {
  world.run_for(6s);
  const Slot slot = holders("base", 0).at(GENERATE(0u, 1u));
  const SimProcess::Backup snapshot = cluster.data(slot).back_up();
  // The mount learns of a position that the old copy will not reach again.
  for (int i = 0; i < 20; ++i) change("base", 0, std::string(20 * kSize, 'n'));
  world.run_for(6s);
  cluster.data(slot).kill();
  cluster.data(slot).put_back(snapshot);
  cluster.start(cluster.data(slot));
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  world.run_for(6s);

  const client::HandleId handle = open(*filesystem, "base", true);
  const store::Position before = cluster.store(slot)->position();
  write_at(*filesystem, handle, 0, std::string(kBlock, 'w'));
  REQUIRE(world.run_until([&] { return cluster.store(slot)->position() > before; }, 2s));
  const store::Position written = cluster.store(slot)->position();
  REQUIRE(cluster.store(slot)->durable() < written);
  sync_and_close(*filesystem, handle);
  CHECK(cluster.store(slot)->durable() >= written);
}

TEST_CASE_METHOD(LayeredFiles, "fsync fails for a lost write whose term a rollback has hidden", "[rolled_back]") {
  world.run_for(6s);
  SimProcess& primary = cluster.data(holders("base", 0).at(0));
  SimProcess& other = cluster.data(holders("base", 0).at(1));
  const SimProcess::Backup snapshot = other.back_up();
  primary.kill();
  cluster.start(primary);
  world.run_for(10s);
  const SimProcess::Backup synced = primary.back_up();
  const client::HandleId handle = open(*filesystem, "base", true);
  write_at(*filesystem, handle, 0, std::string(kBlock, 'w'));
  REQUIRE(run(world, filesystem->flush(handle)).ok());
  primary.kill();
  other.kill();
  // Its power cut takes all that it had not synced.
  primary.put_back(synced);
  primary.disk().power_cut();
  other.put_back(snapshot);
  other.disk().power_cut();
  // Either may be the first to catch up.
  cluster.start(GENERATE(false, true) ? primary : other);
  world.run_for(GENERATE(0ms, 300ms, 2000ms));
  cluster.start_all();
  CHECK(run(world, filesystem->fsync(handle, true)).code() == ErrorCode::Io);
}

TEST_CASE_METHOD(LayeredFiles, "fsync does not count on a store that may be an old copy", "[rolled_back]") {
  world.run_for(6s);
  const Slot slot = holders("base", 0).at(GENERATE(0u, 1u));
  const SimProcess::Backup snapshot = cluster.data(slot).back_up();
  change("base", 0, base);
  world.run_for(6s);
  const client::HandleId handle = open(*filesystem, "base", true);
  write_at(*filesystem, handle, 0, std::string(kBlock, 'w'));
  REQUIRE(run(world, filesystem->flush(handle)).ok());
  const protocol::Attributes file = attributes("base");
  const auto version = [&] {
    return cluster.store(slot)->find(file.data(), {0, file.layout.slot_count, 1})->at(0).version;
  };
  const Version written = version();

  // Only a heartbeat can tell it, and the others would pass one on.
  for (Slot any = 0; any < cluster.slot_count(); ++any)
    world.network().block_both_ways(cluster.meta().id(), cluster.data(any).id());
  cluster.data(slot).kill();
  cluster.data(slot).put_back(snapshot);
  cluster.start(cluster.data(slot));
  world.after(3s, [&] { world.network().heal_all(); });
  REQUIRE(run(world, filesystem->fsync(handle, true)).ok());
  CHECK(version() == written);
}

TEST_CASE_METHOD(LayeredFiles, "a start that the metaserver has not seen takes no write", "[rolled_back]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  const protocol::Attributes file = attributes("base");
  const std::vector<Slot> both = holders("base", 0);
  SimProcess& second = cluster.data(both[1]);
  world.run_for(6s);
  second.kill();
  const SimProcess::Backup copy = second.back_up();
  for (Slot any = 0; any < cluster.slot_count(); ++any)
    world.network().block_both_ways(cluster.meta().id(), cluster.data(any).id());
  cluster.start(second);
  write_at(*filesystem, handle, 0, std::string(kBlock, 'w'));
  world.run_for(4s);

  second.kill();
  second.put_back(copy);
  cluster.start(second);
  world.network().heal_all();
  sync_and_close(*filesystem, handle);
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  const auto version_on = [&](Slot holder) {
    return cluster.store(holder)->find(file.data(), {0, file.layout.slot_count, 1})->at(0).version;
  };
  CHECK(version_on(both[0]) == version_on(both[1]));
}

TEST_CASE_METHOD(LayeredFiles, "an old copy of a store brings back no lost write", "[rolled_back]") {
  const protocol::Attributes file = attributes("base");
  const std::vector<Slot> both = holders("base", 0);
  const auto version_on = [&](Slot holder) {
    return cluster.store(holder)->find(file.data(), {0, file.layout.slot_count, 1})->at(0).version;
  };
  SimProcess& primary = cluster.data(both[0]);
  SimProcess& writer = cluster.new_client();
  std::unique_ptr<client::Filesystem> dying = mount(writer);
  const client::HandleId handle = open(*dying, "base", true);
  world.run_for(6s);
  const SimProcess::Backup before = primary.back_up();
  world.network().block_both_ways(primary.id(), cluster.data(both[1]).id());
  world.network().block_both_ways(writer.id(), cluster.data(both[1]).id());
  write_at(*dying, handle, 0, std::string(kBlock, 'w'));
  world.run_for(500ms);
  REQUIRE(version_on(both[0]) > version_on(both[1]));
  writer.loop().set_paused(true);
  primary.kill();
  const SimProcess::Backup copy = primary.back_up();
  // As a power cut that takes all that is not synced.
  primary.power_cut();
  primary.put_back(before);
  cluster.start(cluster.data(both[1]));
  world.network().heal_all();
  cluster.start(primary);
  world.run_for(30s);
  REQUIRE(content("base") == base);

  primary.kill();
  primary.put_back(copy);
  cluster.start(primary);
  world.run_for(5s);
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  CHECK(content("base").substr(0, 4) == base.substr(0, 4));
  CHECK(version_on(both[0]) == version_on(both[1]));
}

TEST_CASE_METHOD(LayeredFiles, "an old copy of a store does not undo a truncate in a restore", "[rolled_back]") {
  SimProcess& server = cluster.data(0);
  world.run_for(6s);
  server.kill();
  const SimProcess::Backup copy = server.back_up();
  cluster.start(server);
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  truncate("base", 10);
  ask_folder(folder_request(folder_op::CreateSnapshot{"monday"}));
  world.run_for(6s);
  change("base", 0, "n");
  world.run_for(6s);
  // A dead writer's size is found with these cuts alone.
  CHECK(attributes("base").below.at(0).cuts.limit_for(0) == 10);

  cluster.meta().kill();
  cluster.meta().disk().put(metaserver::kRestoreName, "-\n");
  server.kill();
  server.put_back(copy);
  for (Slot other = 1; other < cluster.slot_count(); ++other)
    world.network().block_both_ways(server.id(), cluster.data(other).id());
  cluster.start_all();
  world.run_for(20s);
  world.network().heal_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  CHECK(attributes("base").size == 10);
}

}  // namespace mendfs::sim::rollback_of_store_test
