// The metaserver's machine loses power during a truncate.
#include <catch2/catch.hpp>

#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim::lost_truncate_test {

TEST_CASE("a truncate cuts bytes off whenever the metaserver loses power", "[lost]") {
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
