// What people wait for must not grow with the data, and no loop may wait for a disk. These tests count requests.
#include <catch2/catch.hpp>
#include <set>
#include <string>

#include "answers/cluster_status.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/frozen_files.h"

namespace mendfs::sim::hard_disks_test {

TEST_CASE_METHOD(FrozenFiles, "a new stripe set or a restart touches no old segment", "[hard_disks]") {
  // Each start begins a segment, and each segment gets a deletion.
  for (int round = 0; round < 12; ++round) {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
      cluster.start(cluster.data(slot));
      REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
    }
    REQUIRE(run(world, make_path(*filesystem, "/kept" + std::to_string(round), S_IFREG | 0644, base)).ok());
    REQUIRE(run(world, make_path(*filesystem, "/scratch", S_IFREG | 0644, "x")).ok());
    remove("scratch");
    world.run_for(10s);
  }
  const auto touched = std::make_shared<std::set<std::string>>();
  cluster.data(0).disk().set_fault([touched](DiskOperation, const std::string& name) {
    if (name.ends_with(".segment")) touched->insert(name);
    return std::optional<Error>();
  });
  REQUIRE(cluster.data(0).disk().list("segments")->size() >= 12);
  REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755, "")).ok());
  ask("ns.set_redundancy", {"/folder", 3, 0, 0});
  world.run_for(5s);
  SECTION("all stay up") {}
  SECTION("a partner restarts") { cluster.start(cluster.data(1)); }
  SECTION("a partner loses power") {
    cluster.data(1).power_cut();
    cluster.start(cluster.data(1));
  }
  REQUIRE(run(world, make_path(*filesystem, "/folder/new", S_IFREG | 0644, base)).ok());
  world.run_for(10s);
  CHECK(cluster.healthy());
  CHECK(!touched->empty());
  CHECK(touched->size() <= 3);
}

TEST_CASE_METHOD(FrozenFiles, "the verdict names a slow or hanging disk within 30 s, and no busy one", "[hard_disks]") {
  const auto [latency, headline] =
      GENERATE(table<Duration, std::string>({{15ms, "All is well"}, {600ms, ") is slow"}, {60s, ") hangs"}}));
  const auto verdict = [&] { return *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}))->verdict; };
  world.run_for(20s);
  cluster.data(1).disk().set_latency(latency, latency, Serving::InTurn);
  for (const Time end = world.now() + 26s; world.now() < end; world.run_for(500ms)) REQUIRE(content("base") == base);
  CHECK_THAT(verdict().headline, Catch::EndsWith(headline));
  cluster.data(1).disk().set_latency(1ms, 1ms);
  world.run_for(3min);
  CHECK(verdict().is_well);
}

TEST_CASE_METHOD(FrozenFiles, "a cold listing reads nothing on the metaserver's loop", "[hard_disks]") {
  constexpr std::size_t kNames = 600;
  REQUIRE(run(world, make_path(*filesystem, "/photos", S_IFDIR | 0755, "")).ok());
  for (std::size_t i = 0; i < kNames; ++i)
    REQUIRE(run(world, make_path(*filesystem, "/photos/" + std::to_string(i), S_IFREG | 0644, "")).ok());
  world.run_for(10s);
  REQUIRE(take("monday"));
  const InodeNumber folder = find(GENERATE("/photos", "/.snap/monday/photos"))->inode;
  (void)make_checkpoint();
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  const auto reader = mount(cluster.new_client());
  world.run_for(15s);  // the leader's jobs read what they need
  const SimKvFactory& stores = cluster.meta().kv();
  const std::uint64_t blocking_reads = stores.blocking_reads();
  const std::uint64_t loads = stores.loads();
  std::set<std::string> names;
  for (std::uint64_t cookie = 0;;) {
    const auto page = run(world, reader->read_directory(folder, cookie, 500));
    REQUIRE(page.ok());
    for (const protocol::Dentry& entry : page->entries) names.insert(entry.name);
    if (page->end) break;
    cookie = page->entries.back().cookie;
  }
  CHECK(names.size() == kNames);
  CHECK(stores.blocking_reads() == blocking_reads);
  CHECK(stores.loads() > loads);
}

}  // namespace mendfs::sim::hard_disks_test
