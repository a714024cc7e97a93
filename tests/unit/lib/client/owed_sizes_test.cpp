// New files whose sizes are reported after their close, together or when the metaserver asks.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

struct NewFiles : Mounted {
  NewFiles() { names.lets_owe = names.tells_changes = true; }

  InodeNumber make(const std::string& name, std::uint64_t offset = 0) {
    const Opened file = create(name);
    write(file.handle, offset, pattern(100, 1));
    flush(file.handle);
    filesystem->release(file.handle);
    return file.attributes.inode;
  }
  void pass_time() { cluster.world.run_for(2 * timing::kUnmarkAfter); }
  FakeNamespace& names = cluster.names;
};

TEST_CASE("closing a new file waits for no report, and many are reported together", "[client]") {
  NewFiles mount;
  for (int i = 0; i < 3; ++i) {
    const InodeNumber inode = mount.make("file" + std::to_string(i));
    CHECK(mount.cluster.run(mount.filesystem->get_attributes(inode))->size == 100);
  }
  CHECK(mount.names.settles.empty());
  mount.pass_time();
  CHECK(mount.names.settles.size() == 3);
  CHECK(mount.names.many == 1);
  CHECK(mount.names.marks.empty());
  for (const auto& [inode, attributes] : mount.names.inodes) CHECK(attributes.size == 100);
  mount.cluster.world.run_for(5s);
  CHECK(mount.names.settles.size() == 3);
}

TEST_CASE("an overwrite that fails takes nothing of a size that is owed since a close", "[client]") {
  NewFiles mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(8000, 1));
  mount.flush(file.handle);
  REQUIRE(mount.names.settles.empty());
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Io, "the block is lost"};
  mount.write(file.handle, 100, pattern(100, 2));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::Io);
  CHECK((mount.read(file.handle, 0, 8000) == pattern(8000, 1)));
}

TEST_CASE("a new file is reported at once when the metaserver asks for it", "[client]") {
  NewFiles mount;
  const auto is_reported = [&] { return !mount.names.settles.empty(); };
  SECTION("open") {
    const Opened file = mount.create("a");
    mount.write(file.handle, 0, pattern(100, 1));
    mount.names.recalls = {{file.attributes.inode, protocol::Right::Size}};
    REQUIRE(mount.cluster.world.run_until(is_reported, 500ms));
    CHECK(mount.names.marks.size() == 1);
    // Others know of it now.
    mount.write(file.handle, 100, pattern(100, 2));
    mount.flush(file.handle);
    CHECK(mount.names.inodes.at(file.attributes.inode).size == 200);
  }
  SECTION("closed") {
    mount.names.recalls = {{mount.make("a"), protocol::Right::Size}};
    REQUIRE(mount.cluster.world.run_until(is_reported, 500ms));
  }
  SECTION("unknown") {
    mount.names.recalls = {{77, protocol::Right::Size}};
    CHECK(mount.cluster.world.run_until([&] { return mount.names.unmarks == 1; }, 500ms));
  }
}

TEST_CASE("what is not found again in the data is reported with the close", "[client]") {
  NewFiles mount;
  SECTION("a hole") { mount.make("a", 1u << 20); }
  SECTION("times that were set before") {
    const Opened file = mount.create("a");
    mount.write(file.handle, 0, pattern(100, 1));
    protocol::SetAttributesRequest request;
    request.inode = file.attributes.inode;
    request.mtime = protocol::TimeChange{false, 5};
    REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(request)));
    CHECK(mount.names.settles.empty());
    mount.flush(file.handle);
  }
  SECTION("times that are set after it") {
    protocol::SetAttributesRequest request;
    request.inode = mount.make("a");
    request.mtime = protocol::TimeChange{false, 5};
    REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(request)));
    CHECK(mount.names.inodes.at(request.inode).mtime == 5);
  }
  CHECK(mount.names.settles.size() == 1);
  mount.pass_time();
  CHECK(mount.names.settles.size() == 1);
}

TEST_CASE("owed sizes are reported before the session ends, and after the metaserver has restarted", "[client]") {
  NewFiles mount;
  const InodeNumber inode = mount.make("a");
  SECTION("unmount") { mount.cluster.run(mount.filesystem->unmount(mount.cluster.world.now() + 5s)); }
  SECTION("restart") {
    mount.cluster.metaserver().kill();
    mount.cluster.world.run_for(100ms);
    ++mount.names.epoch;
    mount.cluster.start_metaserver();
    mount.cluster.world.run_for(5s);
  }
  CHECK(mount.names.inodes.at(inode).size == 100);
  CHECK(mount.names.marks.empty());
}

}  // namespace
}  // namespace mendfs::client
