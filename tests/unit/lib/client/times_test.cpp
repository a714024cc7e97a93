// Which times files get: those of one clock, never earlier ones, and the same before and after a report.
#include "protocol/meta/times.h"

#include <catch2/catch.hpp>

#include "client/session/metaserver_clock.h"
#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

struct Skewed : Mounted {
  explicit Skewed(Duration skew) {
    cluster.client().loop().set_clock_skew(skew);
    file = create("a");
  }
  protocol::Attributes seen() {
    const auto attributes = cluster.run(filesystem->get_attributes(file.attributes.inode));
    REQUIRE(attributes);
    return *attributes;
  }
  WallTime metaserver_now() { return cluster.metaserver().loop().wall_now(); }

  Opened file;
};

}  // namespace

TEST_CASE("the metaserver's clock is known to be between what its replies prove", "[client]") {
  MetaserverClock clock;
  CHECK_FALSE(clock.at(0s));
  clock.learn(1'000, 10ns, 30ns);
  CHECK(clock.at(30ns) == 1'000);
  CHECK(clock.at(50ns) == 1'020);
  clock.learn(2'000, 1'005ns, 1'100ns);  // slower: tells nothing new
  CHECK(clock.at(1'100ns) == 2'070);
  clock.learn(3'000, 1'999ns, 2'001ns);
  CHECK(clock.at(2'001ns) == 3'000);
  // It was set back.
  clock.learn(500, 3'000ns, 3'010ns);
  CHECK(clock.at(3'010ns) == 510);
}

TEST_CASE("a write gets its time from the metaserver's clock, whatever this machine's says", "[client]") {
  const Duration skew = GENERATE(Duration(20s), Duration(-20s));
  Skewed mount(skew);
  const WallTime before = mount.metaserver_now();
  mount.cluster.world.run_for(10ms);
  mount.write(mount.file.handle, 0, pattern(100, 1));
  const WallTime after = mount.metaserver_now();
  const protocol::Attributes written = mount.seen();
  CHECK(written.mtime > before);
  CHECK(written.mtime <= after);
  mount.flush(mount.file.handle);
  mount.cluster.world.run_for(1s);
  CHECK(mount.cluster.names.inodes.at(written.inode).mtime == written.mtime);
  CHECK(mount.cluster.names.inodes.at(written.inode).ctime == written.ctime);
  const protocol::Attributes closed = mount.seen();
  CHECK(closed.ctime == written.ctime);
  CHECK(closed.mtime == written.mtime);
}

TEST_CASE("when a file was read is told after a moment, once, and at the unmount", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(100, 1));
  mount.flush(file.handle);
  mount.filesystem->release(file.handle);
  mount.cluster.world.run_for(1s);
  const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(file.attributes.inode, OpenFlags{}));
  REQUIRE(opened);
  for (int i = 0; i < 5; ++i) mount.read(opened->handle, 0, 100);
  const auto seen = mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode));
  REQUIRE(seen);
  CHECK(seen->atime > seen->mtime);
  protocol::Attributes& known = mount.cluster.names.inodes.at(file.attributes.inode);
  SECTION("after a moment") {
    mount.cluster.world.run_for(timing::kReadTimesReport + 100ms);
    CHECK(known.atime == seen->atime);
    mount.read(opened->handle, 0, 100);
    mount.cluster.world.run_for(5s);
    CHECK(known.atime == seen->atime);
    CHECK(mount.cluster.names.reads_told == 1);
  }
  SECTION("at the unmount") {
    mount.filesystem->release(opened->handle);
    mount.cluster.run(mount.filesystem->unmount(mount.cluster.world.now() + 5s));
    CHECK(known.atime == seen->atime);
  }
  SECTION("unless utimes sets another time") {
    protocol::SetAttributesRequest utimes;
    utimes.inode = file.attributes.inode;
    utimes.atime = protocol::TimeChange{false, 77};
    REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(utimes)));
    mount.cluster.world.run_for(5s);
    CHECK(mount.cluster.names.reads_told == 0);
  }
}

TEST_CASE("a clock that is set back a little takes no time back", "[client]") {
  constexpr std::int64_t kSecond = 1'000'000'000;
  CHECK(protocol::time_of_change(100 * kSecond, 101 * kSecond) == 101 * kSecond);
  CHECK(protocol::time_of_change(100 * kSecond, 100 * kSecond) == 100 * kSecond);
  CHECK(protocol::time_of_change(100 * kSecond, 80 * kSecond) == 100 * kSecond + 1);
  CHECK(protocol::time_of_change(100 * kSecond, 10 * kSecond) == 10 * kSecond);  // it had been wrong
}

}  // namespace mendfs::client
