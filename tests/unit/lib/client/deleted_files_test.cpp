// What a mount still has to do for a file that it has deleted.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

TEST_CASE("nothing of a file that was deleted and cut to nothing waits for a server that is away", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.cluster.server(1).kill();
  mount.cluster.world.run_for(100ms);
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.write_task(file.handle, 0, pattern(100'000, 1)), &written));
  mount.cluster.world.run_for(100ms);
  scope.cancel_all();
  CHECK(mount.filesystem->counters().bytes_queued > 0);
  std::optional<Result<void>> synced;  // begins before the file goes
  scope.spawn(sim::detail::keep_result(mount.filesystem->sync_all(), &synced));
  protocol::RemoveRequest removal;
  removal.parent = kRootInode;
  removal.name = "a";
  REQUIRE(mount.cluster.run(mount.filesystem->remove(removal)));
  mount.cluster.names.inodes[file.attributes.inode].link_count = 0;
  protocol::SetAttributesRequest cut;
  cut.inode = file.attributes.inode;
  cut.size = 0;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(cut)));
  mount.filesystem->release(file.handle);
  CHECK(mount.cluster.run(mount.filesystem->sync_all()));
  mount.cluster.world.run_for(1s);
  REQUIRE(synced.has_value());
  CHECK(synced->ok());
  mount.cluster.world.run_for(2 * timing::kWriteResendAfter);
  CHECK(mount.filesystem->counters().bytes_queued == 0);
}

}  // namespace
}  // namespace mendfs::client
