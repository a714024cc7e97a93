// When the metaserver is told of sizes and times.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;
using protocol::Attributes;

TEST_CASE("closing a written file costs one call", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(5000, 1));
  mount.cluster.world.run_for(100ms);
  const std::uint32_t before = mount.cluster.names.calls;
  mount.flush(file.handle);
  mount.flush(file.handle);
  mount.filesystem->release(file.handle);
  mount.cluster.world.run_for(100ms);
  CHECK(mount.cluster.names.calls == before + 1);
}

TEST_CASE("an fsync does not wait for the metaserver where a write moved a file's time by less than a tick",
          "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  FakeNamespace& names = mount.cluster.names;
  const auto told_time = [&] { return names.inodes.at(file.attributes.inode).mtime; };
  const auto time = [&] {
    const auto seen = mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode));
    REQUIRE(seen);
    return seen->mtime;
  };
  const auto write_and_sync = [&] {
    mount.write(file.handle, 0, pattern(4096, 1));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  };
  for (int i = 0; i < 2; ++i) write_and_sync();
  mount.cluster.world.run_for(100ms);
  write_and_sync();
  CHECK(told_time() == time());

  const std::int64_t first = told_time();
  const auto told = [&] { return names.settles.size(); };
  const std::size_t before = told();
  std::uint32_t untold = 0;
  while (time() - first < std::chrono::nanoseconds(timing::kTimesTick).count()) {
    CHECK(told() == before);
    CHECK(told_time() == first);
    write_and_sync();
    ++untold;
  }
  CHECK(untold > 1);
  CHECK(told() > before);
  CHECK(told_time() == time());

  SECTION("what was not told is told soon") {
    write_and_sync();
    CHECK(told_time() < time());
    mount.cluster.world.run_for(2 * timing::kTimesReport);
    CHECK(told_time() == time());
  }
  SECTION("a time that was set is told at once") {
    mount.write(file.handle, 0, pattern(4096, 1));
    protocol::SetAttributesRequest set;
    set.inode = file.attributes.inode;
    set.mtime = {false, time() + 1};
    REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(std::move(set))));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
    CHECK(told_time() == time());
  }
}

TEST_CASE("a size that a restore has taken is told again", "[client]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  const Opened file = mount.create("a");
  const Attributes early = names.inodes[file.attributes.inode];
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  REQUIRE(names.inodes[file.attributes.inode].size == 4000);
  names.inodes[file.attributes.inode] = early;
  ++names.epoch;
  SECTION("by an fsync, once the mount has heard of the new epoch") {
    REQUIRE(mount.cluster.run(mount.filesystem->statfs()));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  }
  SECTION("with the size of the next write") {
    mount.write(file.handle, 0, pattern(10, 2));
    mount.flush(file.handle);
  }
  SECTION("when the restart is noticed") { mount.cluster.world.run_for(6s); }
  CHECK(names.inodes[file.attributes.inode].size == 4000);
}

TEST_CASE("sizes are told at most a second late while a file is written", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.cluster.world.run_for(1100ms);
  CHECK(mount.cluster.names.inodes[file.attributes.inode].size == 4000);
  CHECK(mount.cluster.names.marks.size() == 1);
}

TEST_CASE("a time set by hand is not moved by writes made before it", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  protocol::SetAttributesRequest times;
  times.inode = file.attributes.inode;
  times.mtime = protocol::TimeChange{false, 12345};
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(times)));
  mount.flush(file.handle);
  CHECK(mount.cluster.names.inodes[file.attributes.inode].mtime == 12345);
  mount.write(file.handle, 0, pattern(10, 1));
  mount.flush(file.handle);
  CHECK(mount.cluster.names.inodes[file.attributes.inode].mtime > 12345);
}

}  // namespace
}  // namespace mendfs::client
