// Dataservers that lose their index, and what the cluster does meanwhile.
#include <algorithm>
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "dataserver/store/store_parts.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/frozen_files.h"

namespace mendfs::sim::lost_index_test {
namespace {

/// Each store has "base" in its oldest segment, and a hole in the numbers of the others.
struct CompactedStores : FrozenFiles {
  CompactedStores() {
    for (const std::string name : {"scratch", "later", "last"}) {
      // Each start begins a segment.
      for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
        cluster.start(cluster.data(slot));
        REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
      }
      REQUIRE(run(world, make_path(*filesystem, "/" + name, S_IFREG | 0644, base)).ok());
      world.run_for(10s);
    }
    remove("scratch");
    const auto is_compacted = [&] { return !cluster.data(0).disk().content(store::segment_file_name(2)); };
    REQUIRE(world.run_until(is_compacted, 120s));
    world.run_for(10s);
  }
  void lose_index(Slot slot, bool keeps_inventory) {
    SimProcess& process = cluster.data(slot);
    process.kill();
    REQUIRE(process.kv().destroy(store::kIndexName).ok());
    if (!keeps_inventory) REQUIRE(process.disk().remove_now("inventory").ok());
  }
  void start_all_and_heal() {
    cluster.start_all();
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
};

}  // namespace

TEST_CASE_METHOD(CompactedStores, "a segment that is lost with the index is fetched again", "[lost_index]") {
  const auto blocks = [&] { return cluster.data_host(0)->server().store()->space()->block_count; };
  const std::uint64_t before = blocks();
  lose_index(0, GENERATE(false, true));
  REQUIRE(cluster.data(0).disk().remove_now(store::segment_file_name(1)).ok());
  start_all_and_heal();
  CHECK(blocks() == before);
  cluster.data(1).kill();
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(CompactedStores, "the newest segment is lost with the index, and no leader knows of it",
                 "[lost_index]") {
  const auto slot = static_cast<Slot>(GENERATE(0, 1));
  const auto blocks = [&] { return cluster.data_host(slot)->server().store()->space()->block_count; };
  SimDisk& disk = cluster.data(slot).disk();
  const std::vector<std::string> old_files = disk.file_names();
  cluster.start(cluster.data(slot));
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  REQUIRE(run(world, make_path(*filesystem, "/newest", S_IFREG | 0644, base)).ok());
  world.run_for(10s);
  const std::uint64_t before = blocks();
  cluster.meta().kill();
  lose_index(slot, true);
  const std::size_t file_count = disk.file_names().size();
  for (const std::string& name : disk.file_names())
    if (name.ends_with(".segment") && std::ranges::count(old_files, name) == 0) REQUIRE(disk.remove_now(name).ok());
  REQUIRE(disk.file_names().size() < file_count);
  start_all_and_heal();
  CHECK(blocks() == before);
}

TEST_CASE_METHOD(CompactedStores, "all replicas lose their index, and no file", "[lost_index]") {
  const bool keeps_inventory = GENERATE(false, true);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) lose_index(slot, keeps_inventory);
  start_all_and_heal();
  CHECK(cluster.data(0).log().contains("cannot tell whether segments are missing") == !keeps_inventory);
  for (const char* name : {"base", "later", "last"}) CHECK(content(name) == base);
  change("base", 0, "new");
}

TEST_CASE_METHOD(CompactedStores, "a replica loses its index while the other one has a damaged block", "[lost_index]") {
  const bool was_hole = GENERATE(false, true);
  if (was_hole) {
    truncate("base", 0);
    truncate("base", kSize);
    base.assign(kSize, '\0');
  }
  const std::vector<Slot> slots = holders("base", 0);
  const std::string newer(kBlock, 'N');
  std::string expected = with(base, 0, newer);
  SECTION("that write was acknowledged") { change("base", 0, newer); }
  SECTION("that write never reached it, which it cannot know") {
    SimProcess& machine = cluster.new_client();
    const auto writer = mount(machine);
    const client::HandleId handle = open(*writer, "base", true);
    write_at(*writer, handle, 3 * kBlock, base.substr(3 * kBlock, kBlock));
    world.run_for(3s);
    cluster.data(slots[1]).loop().set_paused(true);
    write_at(*writer, handle, 0, newer);
    world.run_for(1s);
    machine.kill();
    cluster.data(slots[1]).kill();
    // The primary would send it from its memory.
    cluster.start(cluster.data(slots[0]));
    world.run_for(1s);
    expected = was_hole ? kUnreadable : base;
  }
  damage_top("base", 0, slots[0], store::DamageMode::Flip);
  lose_index(slots[1], true);
  start_all_and_heal();
  CHECK(content("base") == expected);
}

TEST_CASE_METHOD(CompactedStores, "the others serve while a dataserver builds its index", "[lost_index]") {
  lose_index(0, true);
  cluster.data(0).disk().set_latency(10s, 10s);
  cluster.start_all();
  world.run_for(30s);
  CHECK(content("base") == base);
  REQUIRE(cluster.data_host(0)->server().store() == nullptr);
  const answers::ClusterStatus status = *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}));
  CHECK_THAT(status.verdict->headline, Catch::Contains("is starting"));
  CHECK(cluster.meta().log().contains("the store is being opened"));
  cluster.data(0).disk().set_latency(1ms, 1ms);
  CHECK(world.run_until([&] { return cluster.healthy(); }, 60s));
}

// specification/faults.md: "An fsync that fails although the bytes are there: [...] The last replica that is up to date
// loses its index, and leaves the placement group before the mount has asked what it kept."
TEST_CASE("an fsync fails once if the only holder has lost its index and left unasked", "[lost_index]") {
  const bool loses_index = GENERATE(false, true);
  const bool is_asked = GENERATE(false, true);
  CAPTURE(loses_index, is_asked);
  SmallFiles files(1, 2, {.copy_count = 1, .write_min = 1});
  SimWorld& world = files.world;
  SimProcess& machine = files.cluster.new_client();
  files.filesystem = files.mount(machine);
  const client::HandleId handle = files.make("file");
  const auto sync = [&] { return run(world, files.filesystem->fsync(handle, false)); };
  files.write(handle, 'a');
  REQUIRE(run(world, files.filesystem->flush(handle)).ok());

  SimProcess& holder = files.cluster.data(1);
  if (!is_asked) world.network().block_both_ways(machine.id(), holder.id());
  holder.kill();
  if (loses_index) REQUIRE(holder.kv().destroy(store::kIndexName).ok());
  files.cluster.start(holder);
  REQUIRE(world.run_until([&] { return files.cluster.healthy(); }, 60s));
  if (is_asked) CHECK(sync().ok());
  files.human.drain(1);
  REQUIRE(world.run_until([&] { return files.cluster.lists().ranges_of(1).empty(); }, 60s));

  if (loses_index && !is_asked) CHECK(sync().code() == ErrorCode::Io);
  CHECK(sync().ok());
  CHECK(files.read("file") == std::string(SmallFiles::kSize, 'a'));
}

}  // namespace mendfs::sim::lost_index_test
