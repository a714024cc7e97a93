// A restore has taken the end of the metaserver's log, and other changes get the numbers of the lost ones.
#include <catch2/catch.hpp>

#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;
using protocol::Attributes;

struct Fixture : Mounted {
  Fixture() {
    create("old");
    create("lost");
    names.tells_changes = true;
    cluster.world.run_for(2s);  // until the feed of changes is heard
  }
  Result<Attributes> look_up(const std::string& name) { return cluster.run(filesystem->lookup(kRootInode, name)); }
  bool is_kept(const std::string& name) {
    const std::uint32_t calls = names.calls;
    (void)look_up(name);
    return names.calls == calls;
  }
  /// The creation of "lost" is undone, and that of "new" has its number.
  void lose_the_end() {
    const Attributes lost = names.inodes.at(names.names.at("lost"));
    names.inodes.erase(lost.inode);
    names.names.erase("lost");
    Attributes made = lost;
    made.inode = names.next_inode++;
    names.inodes[made.inode] = made;
    names.names["new"] = made.inode;
    ++names.epoch;
  }
  FakeNamespace& names = cluster.names;
};

TEST_CASE("names of a lost change are not kept, and those of the change with its number are seen", "[client]") {
  Fixture f;
  // As of entries that will be lost.
  REQUIRE(f.look_up("lost"));
  REQUIRE(f.cluster.run(f.filesystem->read_directory(kRootInode, 0, 100)));
  REQUIRE(f.is_kept("lost"));
  REQUIRE(f.is_kept("new"));
  const InodeNumber lost = f.names.names.at("lost");
  f.cluster.metaserver().kill();
  f.cluster.world.run_for(100ms);  // until the mount has noticed
  f.lose_the_end();
  f.cluster.start_metaserver();
  SECTION("asked while the feed has not spoken yet") {}
  SECTION("asked after the feed has") { f.cluster.world.run_for(5s); }
  CHECK(f.look_up("lost").code() == ErrorCode::NotFound);
  const Result<Attributes> made = f.look_up("new");
  REQUIRE(made);
  CHECK(made->inode == f.names.names.at("new"));
  CHECK(f.filesystem->may_keep_name(kRootInode, "lost", lost) == Duration::zero());
  CHECK(f.cluster.run(f.filesystem->get_attributes(lost)).code() == ErrorCode::StaleHandle);
  f.cluster.world.run_for(5s);
  REQUIRE(f.look_up("new"));
  CHECK(f.is_kept("new"));
}

TEST_CASE("what was asked before the restore is asked again after it", "[client]") {
  Fixture f;
  const InodeNumber lost = f.names.names.at("lost");
  f.names.lookup_delay = 3s;
  std::optional<Result<Attributes>> late;
  Scope scope;
  scope.spawn(sim::detail::keep_result(f.filesystem->lookup(kRootInode, "lost"), &late));
  f.cluster.world.run_for(500ms);
  f.lose_the_end();
  f.names.lookup_delay = 0s;
  REQUIRE(f.cluster.world.run_until([&] { return late.has_value(); }, 10s));
  CHECK(late->code() == ErrorCode::NotFound);
  CHECK(f.filesystem->may_keep_name(kRootInode, "lost", lost) == Duration::zero());
  CHECK(f.look_up("lost").code() == ErrorCode::NotFound);
}

TEST_CASE("a close does not wait for a size that was reported, and a restore gets it again", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  FakeNamespace& names = mount.cluster.names;
  const InodeNumber inode = file.attributes.inode;
  REQUIRE(mount.cluster.world.run_until([&] { return names.inodes.at(inode).size == 4000; }, 5s));
  mount.cluster.world.run_for(10ms);
  mount.cluster.metaserver().kill();
  names.inodes.at(inode).size = 0;
  ++names.epoch;
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle), 1s).ok());
  mount.cluster.start_metaserver();
  CHECK(mount.cluster.world.run_until([&] { return names.inodes.at(inode).size == 4000; }, 10s));
}

TEST_CASE("a metaserver that never knows what has changed is asked again and again, but not without a pause",
          "[client]") {
  Fixture f;
  f.names.forgets_changes = true;
  f.names.changes_asked = 0;
  f.cluster.world.run_for(1s);
  CHECK(f.names.changes_asked > 10);
  CHECK(f.names.changes_asked < 100);
}

}  // namespace
}  // namespace mendfs::client
