// A truncate to nothing leaves a version in the trash: a frozen copy. The numbers: as in layers_test.cpp.
#include <catch2/catch.hpp>
#include <string>

#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim {

TEST_CASE_METHOD(LayeredFiles, "a file that is overwritten leaves one version a minute", "[versions]") {
  const auto overwrite = [&](const std::string& bytes) {
    truncate("base", 0);
    change("base", 0, bytes);
  };
  SECTION("not without a trash") {
    overwrite("new");
    CHECK(attributes("base").data() == attributes("base").inode);
    keep_trash(1h);
    truncate("base", 1);
    CHECK(versions("base").empty());
  }
  SECTION("with one") {
    keep_trash(1h);
    overwrite("first");
    overwrite("second");
    world.run_for(61s);
    overwrite("third");
    const std::vector<protocol::TrashEntry> kept = versions("base");
    REQUIRE(kept.size() == 2);
    CHECK(kept[0].reason == protocol::TrashReason::Truncated);
    CHECK(content(kept[0].inode) == "second");
    CHECK(content(kept[1].inode) == base);
    CHECK(content("base") == "third");

    ask_folder(folder_request(folder_op::RestoreVersion{2}, "base"));
    change("base", 10, "again");
    CHECK(is_merged("base"));
    CHECK(content("base") == with(base, 10, "again"));
  }
}

TEST_CASE_METHOD(LayeredFiles, "the end of a version does not make a restore take the file for deleted", "[versions]") {
  keep_trash(20s);
  std::string checkpoint = make_checkpoint();
  truncate("base", 0);
  const std::string now = GENERATE("", "new");
  if (!now.empty()) change("base", 0, now);
  if (GENERATE(false, true)) checkpoint = make_checkpoint();
  const InodeNumber inode = attributes("base").inode;
  REQUIRE(world.run_until([&] { return !stored().contains(inode); }, 120s));
  restore(checkpoint);
  CHECK(content("base") == now);
  CHECK(versions("base").empty());
}

TEST_CASE_METHOD(LayeredFiles, "1, 2: a writer on another mount goes on in the new top, and loses nothing",
                 "[versions]") {
  keep_trash(1h);
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  // The metaserver does not hear of these bytes.
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  write_at(*writer, handle, kSize, std::string(2 * kBlock, 'U'));
  world.run_for(200ms);
  truncate("base", 0);
  write_at(*writer, handle, 0, "later");
  world.run_for(3s);
  world.network().heal_all();
  REQUIRE(run(world, writer->fsync(handle, false)).ok());
  CHECK(content("base") == "later");
  cut_power_of_dataservers();
  CHECK(content(versions("base").at(0).inode) == base + std::string(2 * kBlock, 'U'));
}

TEST_CASE_METHOD(LayeredFiles, "the frozen copy of an open file is settled only when all holders are there",
                 "[versions]") {
  keep_trash(1h);
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  write_at(*writer, handle, kSize, std::string(3 * kBlock, 'U'));
  world.run_for(200ms);
  cluster.data(1).kill();
  Scope scope;
  std::optional<Result<protocol::Attributes>> truncated;
  scope.spawn(detail::keep_result(truncating("base", 0), &truncated));
  world.run_for(4s);
  CHECK(versions("base").at(0).size == kSize);
  const protocol::FolderRequest restoring = folder_request(folder_op::RestoreVersion{1}, "base");
  CHECK(run(world, filesystem->ask_folder(restoring)).code() == ErrorCode::Busy);
  cluster.start_all();
  world.run_for(5s);
  CHECK(versions("base").at(0).size == kSize + 3 * kBlock);
  CHECK(content(versions("base").at(0).inode) == base + std::string(3 * kBlock, 'U'));
}

TEST_CASE_METHOD(LayeredFiles, "1: what another mount writes right after a truncate is not in the version",
                 "[versions]") {
  keep_trash(1h);
  const auto writer = mount(cluster.new_client());
  const client::HandleId handle = open(*writer, "base", true);
  write_at(*writer, handle, 0, "a");
  REQUIRE(run(world, writer->fsync(handle, false)).ok());
  world.run_for(std::chrono::milliseconds(GENERATE(0, 300, 600)));
  const protocol::Attributes before = attributes("base");
  truncate("base", 0);
  for (Slot slot = 0; slot < 3; ++slot) CHECK(cluster.store(slot)->cuts(before.data())->cuts.is_sealed());
  write_at(*writer, handle, 0, "later");
  REQUIRE(run(world, writer->fsync(handle, true)).ok());
  world.run_for(3s);
  CHECK(content("base") == "later");
  CHECK(content(versions("base").at(0).inode) == base);
}

TEST_CASE_METHOD(LayeredFiles, "a version has no zeros for a write that its truncate has overtaken", "[versions]") {
  keep_trash(1h);
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  const bool arrives = GENERATE(false, true);
  for (Slot slot = 0; slot < 3 && !arrives; ++slot)
    world.network().block_both_ways(machine.id(), cluster.data(slot).id());
  write_at(*writer, handle, kSize, "more");
  protocol::SetAttributesRequest request;
  request.inode = attributes("base").inode;
  request.size = 0;
  REQUIRE(run(world, writer->set_attributes(request, handle)).ok());
  world.run_for(3s);
  world.network().heal_all();
  write_at(*writer, handle, kSize + 4, "end");
  sync_and_close(*writer, handle);
  CHECK(content("base") == std::string(kSize + 4, '\0') + "end");
  const std::string version = content(versions("base").at(0).inode);
  CHECK(version == (arrives ? base + "more" : base));
}

}  // namespace mendfs::sim
