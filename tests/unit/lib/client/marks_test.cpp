// When the metaserver hears that a file is not written any more.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

/// Files that were made and closed, and not written.
struct Unwritten : Mounted {
  explicit Unwritten(int count) {
    std::vector<Opened> made;
    for (int i = 0; i < count; ++i) made.push_back(create("file" + std::to_string(i)));
    for (const Opened& file : made) {
      flush(file.handle);
      filesystem->release(file.handle);
    }
  }
  InodeNumber create_and_close(const std::string& name) {
    const Opened file = create(name);
    flush(file.handle);
    filesystem->release(file.handle);
    return file.attributes.inode;
  }
  Opened open_again(InodeNumber inode) {
    Result<Opened> opened = cluster.run(filesystem->open(inode, kReadWrite));
    REQUIRE(opened);
    return *opened;
  }
  FakeNamespace& names = cluster.names;
};

TEST_CASE("the marks of files that were not written go together, a moment after they were closed", "[client]") {
  Unwritten mount(300);
  CHECK(mount.names.marks.size() == 300);
  mount.cluster.world.run_for(2 * timing::kUnmarkAfter);
  CHECK(mount.names.marks.empty());
  CHECK(mount.names.unmarks == 2);
  CHECK(mount.names.settles.empty());
}

TEST_CASE("a file that is opened for writing again keeps its mark", "[client]") {
  Unwritten mount(1);
  const InodeNumber inode = mount.names.inodes.begin()->first;
  Opened again;
  SECTION("before it goes") { again = mount.open_again(inode); }
  SECTION("after it went") {
    mount.cluster.world.run_for(2 * timing::kUnmarkAfter);
    CHECK(mount.names.marks.empty());
    again = mount.open_again(inode);
  }
  SECTION("while it goes") {
    mount.cluster.world.run_until([&] { return mount.names.unmarks > 0; }, 1s);
    again = mount.open_again(inode);
  }
  mount.cluster.world.run_for(5s);
  CHECK(mount.names.marks.size() == 1);
  mount.write(again.handle, 0, pattern(100, 1));
  mount.flush(again.handle);
  CHECK(mount.names.marks.empty());
  mount.filesystem->release(again.handle);
  mount.create_and_close("other");
  mount.cluster.world.run_for(2 * timing::kUnmarkAfter);
  CHECK(mount.names.marks.empty());
}

TEST_CASE("marks that are to go do so when the metaserver restarts and before the session ends", "[client]") {
  Unwritten mount(3);
  SECTION("restart") {
    mount.cluster.metaserver().kill();
    mount.cluster.world.run_for(100ms);
    ++mount.names.epoch;
    mount.cluster.start_metaserver();
    mount.cluster.world.run_for(5s);
  }
  SECTION("unmount") { mount.cluster.run(mount.filesystem->unmount(mount.cluster.world.now() + 5s)); }
  CHECK(mount.names.marks.empty());
}

TEST_CASE("what is closed and not delivered yet is marked again when the metaserver has lost the mark", "[client]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  mount.write(file.handle, 0, pattern(100, 1));
  mount.filesystem->release(file.handle);
  mount.cluster.world.run_for(100ms);
  mount.cluster.metaserver().kill();
  names.marks.clear();
  ++names.epoch;
  mount.cluster.start_metaserver();
  mount.cluster.world.run_for(5s);
  CHECK(names.marks.size() == 1);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  mount.cluster.world.run_for(5s);
  CHECK(mount.filesystem->counters().bytes_queued == 0);
  CHECK(names.marks.empty());
}

}  // namespace
}  // namespace mendfs::client
