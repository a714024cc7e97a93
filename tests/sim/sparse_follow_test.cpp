// A file follows `mend set` if there is space for its data, however long it is.
#include <catch2/catch.hpp>

#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {

TEST_CASE("a sparse file that is longer than the free space follows its folder", "[follow]") {
  constexpr std::uint64_t kLength = 200ULL << 30;
  SmallFiles files(1, 3);
  SimWorld& world = files.world;
  for (Slot slot = 0; slot < 3; ++slot) files.cluster.data(slot).disk().set_capacity(1ULL << 30);
  const client::HandleId handle = files.make("image");
  files.write(handle, 'a');
  const Buffer middle = Buffer::copy_of(bytes_of("middle"));
  REQUIRE(
      run(world, files.filesystem->write(handle, client::prepare_write(kLength / 2, middle, kBlockSizeDefault))).ok());
  protocol::SetAttributesRequest grow;
  grow.inode = run(world, files.filesystem->lookup(kRootInode, "image"))->inode;
  grow.size = kLength;
  REQUIRE(run(world, files.filesystem->set_attributes(grow)).ok());
  REQUIRE(run(world, files.filesystem->fsync(handle, false)).ok());
  files.filesystem->release(handle);
  world.run_for(3s);

  files.human.set_redundancy(3, kBlockSizeDefault);
  REQUIRE(world.run_until([&] { return !files.human.is_busy(); }, 60s));
  files.human.await_followers();
  REQUIRE(world.run_until([&] { return !files.human.is_busy(); }, 60s));

  const auto reader = files.mount(files.cluster.new_client());
  const Result<client::Opened> opened = run(world, reader->open_found(grow.inode, client::OpenFlags()));
  REQUIRE(opened.ok());
  CHECK(opened->attributes.layout.copy_count == 3);
  CHECK(opened->attributes.size == kLength);
  CHECK(text_of(run(world, reader->read(opened->handle, kLength / 2, 6))->view()) == "middle");
  CHECK(files.read("image") == std::string(SmallFiles::kSize, 'a'));
}

}  // namespace mendfs::sim
