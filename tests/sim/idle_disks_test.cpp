// A disk that stores nothing gets no request, and the dataservers still know when metadata is older than their data
// (docs/internals/protocol.md, "Terms and adoption").
#include <algorithm>
#include <catch2/catch.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "tests/members.h"
#include "tests/sim/cluster/frozen_files.h"

namespace mendfs::sim::idle_disks_test {

/// The dataservers have saved all that the last write made them save.
struct IdleDisks : FrozenFiles {
  static constexpr Duration kRest = 3 * timing::kToldSaveEvery;

  IdleDisks() { world.run_for(kRest); }

  void put(const std::string& path, std::uint32_t mode, const std::string& bytes = "") {
    REQUIRE(run(world, make_path(*filesystem, path, mode, bytes)).ok());
  }
  /// Returns the metadata of this moment. It is old afterwards, and the dataservers have heard so.
  SimProcess::Backup make_metadata_old() {
    SimProcess::Backup backup = cluster.meta().back_up();
    for (const char* path : {"/newer", "/newer/still", "/newest"}) put(path, S_IFDIR | 0755);
    world.run_for(kRest);
    return backup;
  }
  /// Cuts the power of all hosts, and starts them with this metadata.
  bool is_refused(const SimProcess::Backup& backup) {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).power_cut();
    cluster.meta().power_cut();
    cluster.meta().put_back(backup);
    cluster.start_all();
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
    return is_read_only();
  }
  bool is_read_only() {
    return rpc::text(*ask("ring.status", {}).get<rpc::Struct>(), "read_only").starts_with("metadata older than data");
  }
  void record_operations() {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).disk().record_operations(true);
  }
};

TEST_CASE_METHOD(IdleDisks, "changes of metadata make no request of a data disk, but for its rescue copy",
                 "[idle_disks]") {
  const auto requests = std::make_shared<std::vector<std::string>>();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    cluster.data(slot).disk().set_fault([requests](DiskOperation, const std::string& name) {
      if (!name.starts_with("metadata/")) requests->push_back(name);
      return std::optional<Error>();
    });
  }
  const std::uint64_t heard = cluster.store(0)->superblock().metadata_index;
  for (int round = 0; round < 12; ++round) {
    const std::string folder = "/folder" + std::to_string(round);
    put(folder, S_IFDIR | 0755);
    sync_and_close(*filesystem, make("empty"));
    REQUIRE(run(world, rename_path(*filesystem, "/empty", folder + "/renamed")).ok());
    REQUIRE(run(world, list_tree(*filesystem, kRootInode)).ok());
    protocol::SetAttributesRequest chmod;
    chmod.inode = find("/base")->inode;
    chmod.mode = round % 2 == 0 ? 0600 : 0644;
    REQUIRE(run(world, filesystem->set_attributes(chmod)).ok());
    put(folder + "/link", S_IFLNK | 0777, "renamed");
    put(folder + "/inner", S_IFDIR | 0755);
    REQUIRE(run(world, remove_path(*filesystem, folder + "/link")).ok());
    REQUIRE(run(world, remove_path(*filesystem, folder + "/inner")).ok());
    world.run_for(5s);
  }
  CHECK(cluster.store(0)->superblock().metadata_index > heard);
  CHECK(*requests == std::vector<std::string>());
}

TEST_CASE_METHOD(IdleDisks, "old metadata is refused after a power cut that follows a write", "[idle_disks]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  const SimProcess::Backup backup = make_metadata_old();
  record_operations();
  SECTION("to a file that is open") {
    write_at(*filesystem, handle, 0, "newer");
    REQUIRE(run(world, filesystem->fsync(handle, false)).ok());
  }
  SECTION("to a new file") { put("/new", S_IFREG | 0644, base); }
  SECTION("of a truncate") {
    truncate("base", 1);
    world.run_for(100ms);
  }
  SECTION("of a deletion") {
    filesystem->release(handle);
    std::vector<store::Position> ends;
    ends.reserve(cluster.slot_count());
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) ends.push_back(cluster.store(slot)->position());
    remove("base");
    // A new leader begins once half of the dataservers answer, and those need not include the first one that wrote.
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      REQUIRE(world.run_until([&] { return cluster.store(slot)->position() > ends[slot]; }, 60s));
  }
  std::size_t written = 0;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    const std::vector<std::string> operations = cluster.data(slot).disk().take_operations();
    const auto write = std::ranges::find_if(operations, [](const auto& line) { return line.starts_with("write seg"); });
    if (write == operations.end()) continue;
    ++written;
    CHECK(std::ranges::find(operations, "sync_directory .") < write);
  }
  CHECK(written > 0);
  CHECK(is_refused(backup));
}

TEST_CASE_METHOD(IdleDisks, "old metadata is refused that lacks only what came with the last write", "[idle_disks]") {
  (void)make_metadata_old();
  SimProcess::Backup backup = cluster.meta().back_up();
  put("/first", S_IFREG | 0644, base);
  SECTION("the next heartbeat is saved") { world.run_for(timing::kHeartbeatEvery + 200ms); }
  SECTION("a later one is saved too, also without a metaserver") {
    world.run_for(2s);
    backup = cluster.meta().back_up();
    put("/second", S_IFREG | 0644, base);
    world.run_for(2s);
    cluster.meta().kill();
    world.run_for(timing::kToldSaveEvery);
  }
  CHECK(is_refused(backup));
}

TEST_CASE_METHOD(IdleDisks, "old metadata that has led is refused when a disk that knows more is back",
                 "[idle_disks]") {
  const SimProcess::Backup backup = make_metadata_old();
  cluster.data_host(0)->spawn(cluster.data_host(0)->server().stop());
  world.run_for(1s);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).power_cut();
  cluster.meta().power_cut();
  cluster.meta().put_back(backup);
  for (Slot slot = 1; slot < cluster.slot_count(); ++slot) cluster.start(cluster.data(slot));
  const auto start_meta = [&] {
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
  };
  start_meta();
  REQUIRE_FALSE(is_read_only());
  for (int i = 0; i < 20; ++i) ask("ns.set_redundancy", {"/", 0, 0, 0, 0, i % 2 == 0});
  world.run_for(1s);
  cluster.meta().kill();
  const bool is_back_first = GENERATE(false, true);
  if (is_back_first) cluster.start(cluster.data(0));
  start_meta();
  if (!is_back_first) cluster.start(cluster.data(0));
  world.run_for(10s);
  CHECK(is_read_only());
}

TEST_CASE_METHOD(IdleDisks, "old metadata is refused that would empty the trash sooner", "[idle_disks]") {
  const SimProcess::Backup backup = make_metadata_old();
  keep_trash(1h);
  world.run_for(kRest);
  CHECK(is_refused(backup));
}

TEST_CASE_METHOD(IdleDisks, "old metadata is refused after a shutdown of all hosts", "[idle_disks]") {
  const SimProcess::Backup backup = make_metadata_old();
  const bool is_shut_down = GENERATE(true, false);
  if (is_shut_down) cluster.data_host(0)->spawn(cluster.data_host(0)->server().stop());
  world.run_for(1s);
  // Otherwise no data is newer than it.
  CHECK(is_refused(backup) == is_shut_down);
}

TEST_CASE_METHOD(IdleDisks, "a disk that gets data saves its superblock once in 10 s", "[idle_disks]") {
  (void)make_metadata_old();
  record_operations();
  for (const Time end = world.now() + 60s; world.now() < end; world.run_for(200ms))
    put("/" + std::to_string(world.now().count()), S_IFREG | 0644, base);
  const auto saves = std::ranges::count(cluster.data(0).disk().take_operations(), "sync superblock.1.new");
  // One more comes before the first write.
  CHECK(saves >= 6);
  CHECK(saves <= 7);
}

TEST_CASE_METHOD(IdleDisks, "a write goes on if the superblock has no space", "[idle_disks]") {
  (void)make_metadata_old();
  cluster.data(0).disk().set_fault([](DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != DiskOperation::Write || !name.starts_with("superblock")) return std::nullopt;
    return Error{ErrorCode::NoSpace, "the disk is full"};
  });
  put("/new", S_IFREG | 0644, base);
  CHECK(cluster.data(0).log().contains("how far the metadata has come could not be saved"));
  cluster.data(0).disk().set_fault({});
  world.run_for(kRest);
  CHECK(store::load_superblock(cluster.data(0).disk())->metadata_index ==
        cluster.store(0)->superblock().metadata_index);
}

TEST_CASE_METHOD(IdleDisks, "the verdict names a disk that hangs in the save before a write", "[idle_disks]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  (void)make_metadata_old();
  cluster.data(1).disk().set_latency(60s, 60s);
  write_at(*filesystem, handle, 0, base);
  world.run_for(26s);
  const auto status = rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}));
  CHECK(cluster.store(1)->disk_times().oldest > 20s);
  CHECK_FALSE(status->verdict->is_well);
}

}  // namespace mendfs::sim::idle_disks_test
