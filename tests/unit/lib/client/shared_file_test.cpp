// A file that is open here while another mount changes it.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

/// What another mount has appended and told, as far as the metaserver sees it.
void grow_elsewhere(FakeNamespace& names, InodeNumber inode, std::uint64_t size) {
  names.inodes[inode].size = size;
  ++names.inodes[inode].change;
  ++names.log_index;
  names.changed_elsewhere.push_back(inode);
}

}  // namespace

TEST_CASE("fallocate cuts nothing off that another mount has appended", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const protocol::Attributes& known = mount.cluster.names.inodes[file.attributes.inode];
  mount.write(file.handle, 0, pattern(1000, 1));
  mount.flush(file.handle);
  grow_elsewhere(mount.cluster.names, file.attributes.inode, 10'000);
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(file.handle, AllocateMode::Extend, 0, 2000)));
  CHECK(known.size == 10'000);
  CHECK(known.cuts.number() == 0);
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(file.handle, AllocateMode::Extend, 0, 12'000)));
  CHECK(known.size == 12'000);
}

TEST_CASE("a read beyond a new end is answered when the kernel knows that end", "[client]") {
  Mounted mount;
  const Opened file = mount.create("f");
  mount.write(file.handle, 0, pattern(3000, 1));
  mount.flush(file.handle);
  protocol::SetAttributesRequest cut;
  cut.inode = file.attributes.inode;
  cut.size = 0;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(cut)));
  const auto read_takes = [&] {
    const Time begun = mount.cluster.world.now();
    CHECK(mount.read(file.handle, 0, 3000).empty());
    return mount.cluster.world.now() - begun;
  };
  CHECK(read_takes() >= std::chrono::milliseconds(4));
  CHECK(read_takes() < std::chrono::milliseconds(4));
}

TEST_CASE("fallocate makes a file longer that another mount has cut", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  protocol::Attributes& known = mount.cluster.names.inodes[file.attributes.inode];
  mount.write(file.handle, 0, pattern(1000, 1));
  mount.flush(file.handle);
  known.cuts.add({known.cuts.number() + 1, 0});
  known.size = 0;
  ++known.change;
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(file.handle, AllocateMode::Extend, 0, 2000)));
  CHECK(known.size == 2000);
  CHECK((mount.read(file.handle, 0, 3000) == std::vector<std::byte>(2000)));
}

TEST_CASE("the kernel has forgotten what another mount made wrong before it is told that a file is open", "[client]") {
  FakeCluster cluster(3);
  std::vector<std::string> told;
  Hooks hooks;
  hooks.forget_attributes = [&told](InodeNumber, const std::function<void()>& when_done) {
    told.emplace_back("forget");
    when_done();
  };
  hooks.finish_forgetting = [&told](InodeNumber) { told.emplace_back("finish"); };
  const std::unique_ptr<Filesystem> filesystem = cluster.mount({}, hooks);
  FakeNamespace& names = cluster.names;
  names.tells_changes = true;
  cluster.world.run_for(2s);  // until the feed of changes is heard
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = "a";
  request.mode = S_IFREG | 0644;
  const Result<Opened> made = cluster.run(filesystem->create(request, kReadWrite));
  REQUIRE(made);
  const InodeNumber inode = made->attributes.inode;
  const auto given = cluster.run(filesystem->get_attributes(inode));
  REQUIRE(given);
  REQUIRE(filesystem->may_keep(*given) > 0s);
  const auto open = [&] {
    told.clear();
    const Result<Opened> opened = cluster.run(filesystem->open(inode, OpenFlags{}));
    REQUIRE(opened);
    return opened->attributes;
  };
  open();
  CHECK(told == std::vector<std::string>{"finish"});
  // Not heard yet.
  names.inodes[inode].size = 5000;
  ++names.inodes[inode].change;
  ++names.log_index;
  const protocol::Attributes grown = open();
  CHECK(told == std::vector<std::string>{"forget", "finish"});
  // The feed tells of it now: the kernel may be taking in the answer, and would ignore it if told to forget.
  CHECK(filesystem->may_keep(grown) == 0s);
  told.clear();
  ++names.log_index;
  names.changed_elsewhere.push_back(inode);
  cluster.world.run_for(200ms);
  CHECK(told.empty());
  CHECK(names.changed_elsewhere.empty());
}

TEST_CASE("an append goes behind what another mount has appended", "[client]") {
  FakeCluster cluster(3);
  std::uint32_t pages_forgotten = 0;
  Hooks hooks;
  hooks.invalidate = [&pages_forgotten](InodeNumber) { ++pages_forgotten; };
  const std::unique_ptr<Filesystem> filesystem = cluster.mount({}, hooks);
  FakeNamespace& names = cluster.names;
  names.tells_changes = true;
  cluster.world.run_for(2s);  // until the feed of changes is heard
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = "a";
  request.mode = S_IFREG | 0644;
  const Result<Opened> file = cluster.run(filesystem->create(request, kReadWrite));
  REQUIRE(file);
  const InodeNumber inode = file->attributes.inode;
  // The kernel appends where it last saw the end.
  const auto append = [&](std::uint64_t offset) {
    PreparedWrite bytes = prepare_write(offset, Buffer::copy_of(pattern(700, 1)), block_size_of(file->handle));
    REQUIRE(cluster.run(filesystem->write(file->handle, std::move(bytes), {.append = true})));
    REQUIRE(cluster.run(filesystem->fsync(file->handle, true)));
  };
  append(0);
  CHECK(names.inodes[inode].size == 700);
  grow_elsewhere(names, inode, 5000);
  cluster.world.run_for(100ms);
  CHECK(pages_forgotten == 0);
  const std::uint32_t calls = names.calls;
  append(700);
  CHECK(names.inodes[inode].size == 5700);
  CHECK(pages_forgotten == 1);
  const std::uint32_t calls_after_change = names.calls - calls;
  append(5700);
  CHECK(names.inodes[inode].size == 6400);
  CHECK(pages_forgotten == 1);
  // Whoever writes alone does not ask for the end.
  CHECK(names.calls - calls == 2 * calls_after_change - 1);
}

TEST_CASE("a deleted file has nothing to tell", "[client]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(1000, 1));
  names.inodes.erase(file.attributes.inode);
  mount.cluster.world.run_for(2s);
  SECTION("nobody asks for ever") {
    const std::uint32_t calls = names.calls;
    mount.cluster.world.run_for(10 * timing::kSessionRenew);
    CHECK(names.calls <= calls + 11);
  }
  SECTION("an unmount does not wait for it") {
    const Time before = mount.cluster.world.now();
    mount.cluster.run(mount.filesystem->unmount(before + timing::kUnmountDrain));
    CHECK(mount.cluster.world.now() < before + 1s);
  }
  SECTION("a sync ends, though the metaserver has restarted") {
    mount.cluster.metaserver().kill();
    mount.cluster.world.run_for(100ms);
    ++names.epoch;
    mount.cluster.start_metaserver();
    mount.cluster.world.run_for(5s);
    CHECK(mount.cluster.run(mount.filesystem->sync_all()));
  }
}

TEST_CASE("a read at the old end gives what another mount has appended", "[client]") {
  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  names.tells_changes = true;
  mount.cluster.world.run_for(2s);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(1000, 1));
  mount.flush(file.handle);
  grow_elsewhere(names, file.attributes.inode, 1500);
  mount.cluster.world.run_for(100ms);
  CHECK(mount.read(file.handle, 1000, 1000).size() == 500);
}

}  // namespace mendfs::client
