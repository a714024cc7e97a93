// A truncate that makes a file longer is not synced before it is answered. If the metaserver's machine loses power
// right after it, the next fsync says whether it is lost, whatever was set on the file in between. A
// truncate that makes a file shorter is never lost.
#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim::lost_truncate_test {
namespace {

constexpr std::uint64_t kSize = 4096;

/// Whether the truncate was lost.
bool lose_power_after_truncate(std::uint64_t seed) {
  SimWorld world(seed);
  Cluster cluster(world, 2);
  cluster.start_all();
  SimProcess& machine = cluster.new_client();
  const auto filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = "file";
  request.mode = S_IFREG | 0644;
  client::OpenFlags flags;
  flags.write = true;
  const Result<client::Opened> made = run(world, filesystem->create(std::move(request), flags));
  REQUIRE(made.ok());
  REQUIRE(run(world, filesystem->fsync(made->handle, false)).ok());

  protocol::SetAttributesRequest longer;
  longer.inode = made->attributes.inode;
  longer.size = kSize;
  REQUIRE(run(world, filesystem->set_attributes(std::move(longer))).ok());
  cluster.meta().power_cut();
  cluster.start(cluster.meta());
  protocol::SetAttributesRequest other_mode;
  other_mode.inode = made->attributes.inode;
  other_mode.mode = 0600;
  const Result<protocol::Attributes> now = run(world, filesystem->set_attributes(std::move(other_mode)));
  REQUIRE(now.ok());
  const bool is_lost = now->size != kSize;
  const Result<void> synced = run(world, filesystem->fsync(made->handle, false));
  CHECK(synced.code() == (is_lost ? ErrorCode::Io : ErrorCode::Ok));
  CHECK(run(world, filesystem->fsync(made->handle, false)).ok());
  return is_lost;
}

}  // namespace

TEST_CASE("an fsync says that a truncate was lost, though the file was changed since", "[lost]") {
  constexpr int kSeeds = 12;
  int lost = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    INFO("seed " << seed);
    if (lose_power_after_truncate(seed)) ++lost;
  }
  // Now and then the disk had kept it.
  CHECK(lost > 0);
  CHECK(lost < kSeeds);
}

TEST_CASE("a truncate cuts bytes off though the metaserver has lost the size that they gave the file", "[lost]") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    INFO("seed " << seed);
    SmallFiles files(seed, 2);
    const client::HandleId handle = files.make("file");
    REQUIRE(run(files.world, files.filesystem->fsync(handle, false)).ok());
    files.write(handle, 'a');
    protocol::SetAttributesRequest shorter;
    shorter.inode = run(files.world, files.filesystem->lookup(kRootInode, "file"))->inode;
    shorter.size = 100;
    std::optional<Result<protocol::Attributes>> cut;
    Scope scope;
    scope.spawn(detail::keep_result(files.filesystem->set_attributes(shorter), &cut));
    files.world.run_for(seed * 50us);
    files.cluster.meta().power_cut();
    files.cluster.start(files.cluster.meta());
    REQUIRE(files.world.run_until([&] { return cut.has_value(); }, 60s));
    REQUIRE(cut->ok());
    CHECK((*cut)->size == 100);
    REQUIRE(run(files.world, files.filesystem->flush(handle)).ok());
    CHECK(files.read("file").size() == 100);
  }
}

}  // namespace mendfs::sim::lost_truncate_test
