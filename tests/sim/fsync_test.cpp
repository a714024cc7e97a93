// What an fsync has returned for survives a power cut.
#include <catch2/catch.hpp>
#include <string>

#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim::fsync_test {

TEST_CASE_METHOD(LayeredFiles, "an fsync that sends the first write of a file waits for the disks", "[fsync]") {
  // This write brings the promises under which the first one to the next file goes to all holders at once.
  const client::HandleId earlier = make("earlier");
  write_at(*filesystem, earlier, 0, base);
  REQUIRE(run(world, filesystem->flush(earlier)).ok());
  const client::HandleId sized = make("sized");
  truncate("sized", kSize);
  write_at(*filesystem, sized, 0, base);
  sync_and_close(*filesystem, sized);
  sync_and_close(*filesystem, earlier);
  cut_power_of_dataservers();
  CHECK(content("sized") == base);
  CHECK(content("earlier") == base);
}

TEST_CASE_METHOD(LayeredFiles, "a closed file that a long power cut took replaces no other", "[fsync]") {
  const client::HandleId handle = make("new");
  write_at(*filesystem, handle, 0, base);
  REQUIRE(run(world, filesystem->flush(handle)).ok());
  filesystem->release(handle);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).power_cut();
  world.run_for(2min);
  cluster.start_all();
  world.run_for(1min);
  REQUIRE(content("new") != base);
  filesystem->release(open(*filesystem, "new", false));
  world.run_for(1min);
  protocol::RenameRequest rename;
  rename.parent = rename.new_parent = kRootInode;
  rename.name = "new";
  rename.new_name = "base";
  CHECK(run(world, filesystem->rename(rename)).code() == ErrorCode::Io);
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(LayeredFiles, "an fsync covers a chmod from just before the open", "[fsync]") {
  protocol::SetAttributesRequest request;
  request.inode = attributes("base").inode;
  for (std::uint32_t mode = 0600; mode < 0610; ++mode) {
    world.run_for(30s);
    request.mode = mode;
    REQUIRE(run(world, filesystem->set_attributes(request)).ok());
    sync_and_close(*filesystem, open(*filesystem, "base", false));
    cluster.meta().power_cut();
    cluster.start_all();
    world.run_for(30s);
    REQUIRE((attributes("base").mode & 0777) == mode);
  }
}

}  // namespace mendfs::sim::fsync_test
