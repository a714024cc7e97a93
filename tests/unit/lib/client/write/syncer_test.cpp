// What flush, fsync and rename promise.
#include <array>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;
using protocol::Attributes;

/// A term after that of all writes here: what was not synced before it, no dataserver has any more.
constexpr std::uint64_t kAfter = 2;

TEST_CASE("machines that restart one after the other lose nothing of what fsync is asked for later", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  for (Slot slot = 0; slot < 2; ++slot) {
    mount.cluster.server(slot).kill();
    mount.cluster.stores[slot].boot = {20, slot};
    mount.cluster.world.run_for(1s);
    mount.cluster.start_server(slot);
    mount.cluster.world.run_for(3s);
    CHECK(mount.cluster.stores[slot].synced == mount.cluster.stores[slot].position);
  }
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok());
}

TEST_CASE("a write that cannot be delivered is reported once on each handle", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const auto other = mount.cluster.run(mount.filesystem->open(file.attributes.inode, kReadWrite));
  REQUIRE(other);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).ok());
  CHECK(mount.cluster.run(mount.filesystem->fsync(other->handle, false)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->fsync(other->handle, false)).ok());
}

TEST_CASE("sync_all fails for a write that was given up", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const auto sync_all = [&] { return mount.cluster.run(mount.filesystem->sync_all()).code(); };
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  SECTION("each time while the file is open") {
    CHECK(sync_all() == ErrorCode::NoSpace);
    CHECK(sync_all() == ErrorCode::NoSpace);
    CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).code() == ErrorCode::NoSpace);
  }
  SECTION("once if the mount has forgotten the file") {
    mount.filesystem->release(file.handle);
    mount.cluster.world.run_for(120s);
    CHECK(sync_all() == ErrorCode::NoSpace);
    CHECK(sync_all() == ErrorCode::Ok);
  }
}

TEST_CASE("fsync reports a lost write although another call has done so", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(8192, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(file.handle, 4096, pattern(4096, 2));
  mount.cluster.world.run_for(30s);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  SECTION("a close, as when a child exits") {
    CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  }
  SECTION("a punch, whose result programs ignore") {
    CHECK(mount.cluster.run(mount.filesystem->allocate(file.handle, AllocateMode::PunchHole, 0, 4096)).code() ==
          ErrorCode::NoSpace);
  }
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).ok());
}

TEST_CASE("an fsync that is cancelled leaves the loss for the next one", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.cluster.world.run_for(30s);
  for (FakeStore& store : mount.cluster.stores) store.hangs = true;
  {
    std::optional<Result<void>> result;
    Scope scope;
    scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, false), &result));
    mount.cluster.world.run_for(1s);
    REQUIRE_FALSE(result);
  }
  for (FakeStore& store : mount.cluster.stores) store.hangs = false;
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).ok());
}

TEST_CASE("where each write is followed by an fsync, the write itself is made durable", "[client]") {
  Mounted mount(2);
  // A mount that hears of no changes must assume that others have written the file.
  mount.cluster.names.tells_changes = true;
  mount.cluster.world.run_for(2s);
  const Opened file = mount.create("a");
  const auto syncs = [&] { return mount.cluster.stores[0].syncs + mount.cluster.stores[1].syncs; };
  const auto write_and_sync = [&] {
    mount.write(file.handle, 0, pattern(4096, 1));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
    for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced == store.position);
  };
  write_and_sync();
  CHECK_FALSE(mount.cluster.stores[0].writes.back().durable);
  const std::uint32_t before = syncs();
  for (int i = 0; i < 3; ++i) write_and_sync();
  CHECK(mount.cluster.stores[0].writes.back().durable);
  CHECK(syncs() == before);

  // A second write without an fsync between them: no more.
  mount.write(file.handle, 0, pattern(4096, 2));
  mount.cluster.world.run_for(100ms);
  mount.write(file.handle, 0, pattern(4096, 3));
  mount.cluster.world.run_for(100ms);
  CHECK_FALSE(mount.cluster.stores[0].writes.back().durable);
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced == store.position);
  write_and_sync();
  CHECK(syncs() > before);
}

TEST_CASE("an fsync does not count on a disk that was emptied since the write", "[client]") {
  Mounted mount(3);
  const Opened file = mount.create("a");
  for (int i = 0; i < 3; ++i) {
    mount.write(file.handle, 0, pattern(4096, 1));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  }
  FakeStore& store = mount.cluster.stores[1];
  mount.write(file.handle, 0, pattern(4096, 2));
  mount.cluster.world.run_for(100ms);
  CHECK(store.writes.back().durable);
  mount.cluster.server(1).kill();
  store.generation = {3, 3};
  store.is_complete = false;
  mount.cluster.start_server(1);
  mount.cluster.world.run_for(2s);
  std::optional<Result<void>> synced;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, false), &synced));
  mount.cluster.world.run_for(10s);
  CHECK_FALSE(synced);
  store.is_complete = true;
  REQUIRE(mount.cluster.world.run_until([&] { return synced.has_value(); }));
  CHECK(synced->ok());
}

TEST_CASE("an fsync finds nothing lost that came back while it waited for another server", "[client]") {
  Mounted mount(4);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(20'000, 1));
  mount.flush(file.handle);
  mount.cluster.server(1).kill();
  mount.cluster.stores[1].boot = {20, 1};
  mount.cluster.stores[3].hangs = true;
  std::optional<Result<void>> synced;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, false), &synced));
  mount.cluster.start_server(1);
  mount.cluster.world.run_for(3s);
  CHECK_FALSE(synced);
  mount.cluster.stores[3].hangs = false;
  REQUIRE(mount.cluster.world.run_until([&] { return synced.has_value(); }));
  CHECK(synced->ok());
}

TEST_CASE("an fsync asks the metaserver nothing about changes that it has answered", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  protocol::SetAttributesRequest mode;
  mode.inode = file.attributes.inode;
  mode.mode = 0600;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(mode)));
  const std::uint32_t calls = mount.cluster.names.calls;
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).ok());
  CHECK(mount.cluster.run(mount.filesystem->sync_all()).ok());
  CHECK(mount.cluster.names.calls == calls);
}

TEST_CASE("an fsync stores a time that waits for the report of the size", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  protocol::SetAttributesRequest times;
  times.inode = file.attributes.inode;
  times.mtime.emplace().time = 1234;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(times)));
  FakeNamespace& names = mount.cluster.names;
  REQUIRE(names.inodes.at(times.inode).mtime != 1234);
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).ok());
  CHECK(names.inodes.at(times.inode).mtime == 1234);
}

/// A file that is durable and then written again, so that times which are set go with its next report.
struct RewrittenFile {
  RewrittenFile() {
    REQUIRE(mount.cluster.run(mount.filesystem->sync_all()));
    mount.write(file.handle, 0, pattern(4000, 1));
  }

  void set(void (*fill)(protocol::SetAttributesRequest&)) {
    protocol::SetAttributesRequest request;
    request.inode = file.attributes.inode;
    fill(request);
    REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(request)));
  }
  Result<void> fsync() { return mount.cluster.run(mount.filesystem->fsync(file.handle, false)); }
  const Attributes& stored() const { return names.inodes.at(file.attributes.inode); }

  Mounted mount;
  FakeNamespace& names = mount.cluster.names;
  Opened file = mount.create("a");
};

TEST_CASE_METHOD(RewrittenFile, "an fsync stores an atime that was set before a truncate", "[client]") {
  set([](protocol::SetAttributesRequest& request) { request.atime.emplace().time = 1234; });
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, true)));
  mount.write(file.handle, 0, pattern(4000, 2));
  set([](protocol::SetAttributesRequest& request) { request.atime.emplace().time = 5678; });
  set([](protocol::SetAttributesRequest& request) {
    request.size = 4000;
    request.mtime.emplace().now = true;
  });
  REQUIRE(fsync().ok());
  CHECK(stored().atime == 5678);
}

TEST_CASE("fsync makes data and metadata durable, and asks nobody twice", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced == store.position);
  CHECK(mount.cluster.names.inodes.at(file.attributes.inode).size == 4000);
  const std::uint32_t calls = mount.cluster.names.calls;
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  CHECK(mount.cluster.names.calls == calls);
}

TEST_CASE("fsync is for what closed handles wrote too", "[client]") {
  Mounted mount;
  const Opened first = mount.create("a");
  mount.write(first.handle, 0, pattern(4000, 1));
  mount.flush(first.handle);
  mount.filesystem->release(first.handle);
  mount.cluster.world.run_for(2s);
  const auto second = mount.cluster.run(mount.filesystem->open(first.attributes.inode, OpenFlags{}));
  REQUIRE(second);
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(second->handle, false)));
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced == store.position);
}

TEST_CASE("a file that takes another one's place is durable on one server before it does", "[client]") {
  for (const bool replaces : {false, true}) {
    CAPTURE(replaces);
    Mounted mount(2);
    if (replaces) mount.filesystem->release(mount.create("target").handle);
    const Opened file = mount.create("new");
    mount.write(file.handle, 0, pattern(4000, 1));
    mount.flush(file.handle);
    mount.filesystem->release(file.handle);
    protocol::RenameRequest rename;
    rename.parent = rename.new_parent = kRootInode;
    rename.name = "new";
    rename.new_name = "target";
    REQUIRE(mount.cluster.run(mount.filesystem->rename(rename)));
    CHECK(mount.cluster.names.names.at("target") == file.attributes.inode);
    std::vector<FakeStore>& stores = mount.cluster.stores;
    const bool is_synced = stores[0].synced == stores[0].position || stores[1].synced == stores[1].position;
    CHECK(is_synced == replaces);
  }
}

TEST_CASE("so is a file that is still open, and whose bytes are only queued", "[client]") {
  Mounted mount(2);
  mount.filesystem->release(mount.create("target").handle);
  const Opened file = mount.create("new");
  mount.write(file.handle, 0, pattern(4000, 1));
  protocol::RenameRequest rename;
  rename.parent = rename.new_parent = kRootInode;
  rename.name = "new";
  rename.new_name = "target";
  REQUIRE(mount.cluster.run(mount.filesystem->rename(rename)));
  const auto is_synced = [](const FakeStore& store) { return store.position > 0 && store.synced == store.position; };
  CHECK(std::ranges::any_of(mount.cluster.stores, is_synced));
}

TEST_CASE("a file whose bytes all holders have lost takes no other one's place", "[client]") {
  Mounted mount(2);
  const Opened target = mount.create("target");
  const Opened file = mount.create("new");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  mount.cluster.stores[0].boot = {9, 9};
  bool is_lost = false;
  SECTION("one holder has them") {}
  SECTION("none has") {
    mount.cluster.stores[1].boot = {10, 10};
    for (FakeStore& store : mount.cluster.stores) store.lost_below = kAfter;
    is_lost = true;
  }
  protocol::RenameRequest rename;
  rename.parent = rename.new_parent = kRootInode;
  rename.name = "new";
  rename.new_name = "target";
  CHECK(mount.cluster.run(mount.filesystem->rename(rename)).ok() == !is_lost);
  CHECK(mount.cluster.names.names.at("target") == (is_lost ? target : file).attributes.inode);
  if (!is_lost) return;
  // That is no answer to an fsync, and not to the next rename either.
  CHECK_FALSE(mount.cluster.run(mount.filesystem->rename(rename)).ok());
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).code() == ErrorCode::Io);
}

TEST_CASE("fsync survives one holder's restart and fails when all have lost the bytes", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  mount.cluster.stores[0].boot = {9, 9};
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok());
  for (const unsigned seed : {2u, 3u}) {  // after one alone the fsync would be expected, and the write be durable
    mount.write(file.handle, 0, pattern(4000, seed));
    mount.flush(file.handle);
  }
  mount.cluster.stores[0].boot = {10, 10};
  mount.cluster.stores[1].boot = {11, 11};
  for (FakeStore& store : mount.cluster.stores) store.lost_below = kAfter;
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).code() == ErrorCode::Io);
}

TEST_CASE("bytes that all holders have lost are reported once on each handle that writes", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  const auto other = mount.cluster.run(mount.filesystem->open(file.attributes.inode, kReadWrite));
  REQUIRE(other);
  for (const unsigned seed : {2u, 3u}) {
    mount.write(other->handle, 0, pattern(4000, seed));
    mount.flush(other->handle);
  }
  mount.cluster.stores[0].boot = {10, 10};
  mount.cluster.stores[1].boot = {11, 11};
  for (FakeStore& store : mount.cluster.stores) store.lost_below = kAfter;
  const auto sync = [&](HandleId handle) { return mount.cluster.run(mount.filesystem->fsync(handle, true)); };
  CHECK(sync(file.handle).code() == ErrorCode::Io);
  CHECK(sync(file.handle).ok());
  CHECK(sync(other->handle).code() == ErrorCode::Io);
  CHECK(sync(other->handle).ok());
}

TEST_CASE("bytes are lost if the only server that had kept them was emptied before another one caught up", "[client]") {
  Mounted mount(2);
  std::vector<FakeStore>& stores = mount.cluster.stores;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  stores[1].boot = {20, 1};
  stores[1].is_complete = false;
  std::optional<Result<void>> synced;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, true), &synced));
  mount.cluster.world.run_for(2s);
  CHECK_FALSE(synced);
  bool is_emptied = false;
  SECTION("it was not") {}
  SECTION("it was") { is_emptied = true; }
  if (is_emptied) stores[0].generation = {3, 3};
  for (FakeStore& store : stores) store.lost_below = kAfter;
  stores[1].is_complete = true;
  REQUIRE(mount.cluster.world.run_until([&] { return synced.has_value(); }));
  CHECK(synced->ok() == !is_emptied);
}

TEST_CASE("a waiting fsync fails if the only server that had synced is rolled back", "[client]") {
  const bool is_rolled_back = GENERATE(false, true);
  Mounted mount(2);
  std::vector<FakeStore>& stores = mount.cluster.stores;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  stores[1].boot = {20, 1};
  stores[1].is_complete = false;
  std::optional<Result<void>> synced;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, true), &synced));
  mount.cluster.world.run_for(2s);
  REQUIRE_FALSE(synced);
  stores[0].earlier = {{stores[0].boot, is_rolled_back ? 0 : stores[0].position}};
  stores[0].boot = {20, 0};
  for (FakeStore& store : stores) store.lost_below = kAfter;
  stores[1].is_complete = true;
  REQUIRE(mount.cluster.world.run_until([&] { return synced.has_value(); }));
  CHECK(synced->code() == (is_rolled_back ? ErrorCode::Io : ErrorCode::Ok));
}

TEST_CASE("bytes are not lost if one server had got them back before the other one restarted", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  // The mount has heard of none of that.
  for (Slot slot = 0; slot < 2; ++slot) mount.cluster.stores[slot].boot = {20, slot};
  SECTION("and that one knows it") {}
  SECTION("and only one of them knows it") { mount.cluster.stores[0].lost_below = kAfter; }
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok());
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok());
}

TEST_CASE("machines that restart at the same time may have lost the bytes, and fsync says so", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  for (Slot slot = 0; slot < 2; ++slot) {
    mount.cluster.server(slot).kill();
    mount.cluster.stores[slot].boot = {20, slot};
    mount.cluster.stores[slot].lost_below = kAfter;
  }
  mount.cluster.world.run_for(1s);
  for (Slot slot = 0; slot < 2; ++slot) mount.cluster.start_server(slot);
  // They have exchanged what is left, which is nothing, and so have caught up.
  mount.cluster.world.run_for(5s);
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).code() == ErrorCode::Io);
}

TEST_CASE("fsync finds bytes that were on the devices before all holders restarted", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  std::vector<FakeStore>& stores = mount.cluster.stores;
  for (Slot slot = 0; slot < 2; ++slot) {
    stores[slot].earlier = {{stores[slot].boot, stores[slot].position}, {{5, 5}, UINT64_MAX}};
    stores[slot].boot = {20, slot};
    stores[slot].lost_below = kAfter;
  }
  SECTION("on both") { CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok()); }
  SECTION("on one of them, from which the other one has caught up") {
    stores[1].earlier.front().kept_until -= 1;
    CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).ok());
  }
  SECTION("but not all of them, on neither") {
    for (FakeStore& store : stores) store.earlier.front().kept_until -= 1;
    CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).code() == ErrorCode::Io);
  }
  SECTION("but that was another store of this server") {
    for (FakeStore& store : stores) store.generation = {3, 3};
    CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, true)).code() == ErrorCode::Io);
  }
}

TEST_CASE("all fsyncs that wait for the same lost bytes fail", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) {
    store.boot = {20, 1};
    store.lost_below = kAfter;
    store.is_complete = false;
  }
  std::vector<std::optional<Result<void>>> results(3);
  Scope scope;
  for (auto& result : results) {
    scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(file.handle, true), &result));
    mount.cluster.world.run_for(700ms);
  }
  for (FakeStore& store : mount.cluster.stores) store.is_complete = true;
  mount.cluster.world.run_for(10s);
  for (const auto& result : results) CHECK(result.value().code() == ErrorCode::Io);
}

TEST_CASE("descriptors that wait for the same lost bytes each hear of it once", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  const auto other = mount.cluster.run(mount.filesystem->open(file.attributes.inode, kReadWrite));
  REQUIRE(other);
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) {
    store.boot = {20, 1};
    store.lost_below = kAfter;
    store.is_complete = false;
  }
  const std::array handles{file.handle, other->handle};
  std::array<std::optional<Result<void>>, 2> results;
  Scope scope;
  for (std::size_t i = 0; i < 2; ++i) {
    scope.spawn(sim::detail::keep_result(mount.filesystem->fsync(handles.at(i), true), &results.at(i)));
    mount.cluster.world.run_for(700ms);
  }
  for (FakeStore& store : mount.cluster.stores) store.is_complete = true;
  mount.cluster.world.run_for(10s);
  for (const auto& result : results) CHECK(result.value().code() == ErrorCode::Io);
  for (const HandleId handle : handles) CHECK(mount.cluster.run(mount.filesystem->fsync(handle, true)).ok());
}

}  // namespace
}  // namespace mendfs::client
