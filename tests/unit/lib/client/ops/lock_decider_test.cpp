// When a mount grants locks by itself. With other mounts and a real metaserver: tests/sim/delegations_test.cpp.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {

TEST_CASE("a mount stops granting locks before its lease ends, though it still hears of changes", "[delegations]") {
  using namespace std::chrono_literals;
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  names.tells_changes = true;
  names.renews = false;
  const Time lease_end = mount.cluster.world.now() + timing::kSessionLease;
  mount.cluster.world.run_for(2s);
  const Opened file = mount.create("a");
  LockWish wish;
  wish.handle = file.handle;
  wish.inode = file.attributes.inode;
  const auto asks = [&] {
    const Time begun = mount.cluster.world.now();
    REQUIRE(mount.cluster.run(mount.filesystem->lock(wish)));
    return mount.cluster.world.now() > begun;
  };
  CHECK(asks());
  while (mount.cluster.world.now() < lease_end - 2s) {
    CHECK_FALSE(asks());
    mount.cluster.world.run_for(500ms);
  }
  mount.cluster.world.run_for(500ms);
  (void)asks();
  mount.cluster.world.run_for(lease_end - 500ms - mount.cluster.world.now());
  CHECK(asks());
  CHECK(asks());
}

}  // namespace mendfs::client
