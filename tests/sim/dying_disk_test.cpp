// The disk of one dataserver begins to fail. For programs, that server is away like any other.
#include <catch2/catch.hpp>
#include <cerrno>

#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {

TEST_CASE("a dying disk fails no write, fsync, truncate or read", "[dying_disk]") {
  enum class Failing { All, Writes, Syncs };
  const Failing failing = GENERATE(Failing::All, Failing::Writes, Failing::Syncs);
  const int error = GENERATE(EIO, EROFS);
  const int first_step = GENERATE(0, 1, 2, 3);
  CAPTURE(failing, error, first_step);
  SmallFiles files(1, 3);
  SimWorld& world = files.world;
  const client::HandleId handle = files.make("file");
  std::string expected(SmallFiles::kSize, 'a');
  files.write(handle, 'a');
  REQUIRE(run(world, files.filesystem->flush(handle)).ok());

  SimProcess& dying = files.cluster.data(1);
  dying.disk().set_fault([&](DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (failing == Failing::Writes && operation != DiskOperation::Write) return std::nullopt;
    if (failing == Failing::Syncs && operation != DiskOperation::Sync) return std::nullopt;
    return error_from_errno(error, "the disk");
  });
  world.after(15s, [&] {
    dying.kill();
    dying.disk().set_fault({});
    dying.wipe();
    files.cluster.start(dying);
  });

  const auto write = [&](std::uint64_t offset, std::size_t size) {
    expected.resize(std::max<std::size_t>(expected.size(), offset + size));
    expected.replace(offset, size, size, 'b');
    const Buffer bytes = Buffer::copy_of(bytes_of(std::string(size, 'b')));
    REQUIRE(run(world, files.filesystem->write(handle, client::prepare_write(offset, bytes, kBlockSizeDefault))).ok());
  };
  if (first_step == 0) write(0, SmallFiles::kSize);
  // Parts of blocks, for which each primary reads its disk.
  for (std::uint64_t block = 0; first_step == 1 && block < 3; ++block) write(block * kBlockSizeDefault + 7, 100);
  if (first_step == 2) CHECK(files.read("file") == expected);
  if (first_step == 3) {
    protocol::SetAttributesRequest cut;
    cut.inode = run(world, files.filesystem->lookup(kRootInode, "file"))->inode;
    cut.size = 3000;
    expected.resize(3000);
    CHECK(run(world, files.filesystem->set_attributes(cut)).ok());
  }
  const Result<void> synced = run(world, files.filesystem->fsync(handle, false));
  CHECK((synced.ok() ? "" : synced.error().message) == "");
  CHECK(files.read("file") == expected);
}

}  // namespace mendfs::sim
