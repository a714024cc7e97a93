// What waits for servers that are away, and what ends a wait.
#include <algorithm>
#include <catch2/catch.hpp>

#include "block/placement.h"
#include "client/base/interrupt.h"
#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;
using protocol::Attributes;

TEST_CASE("a write waits for a server that is away, and succeeds when it is back", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.cluster.server(1).kill();
  mount.cluster.world.run_for(100ms);
  const auto bytes = pattern(10'000, 1);
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.write_task(file.handle, 0, bytes), &written));
  mount.cluster.world.run_for(15s);
  CHECK_FALSE(written.has_value());
  const std::vector<Blocked> blocked = mount.filesystem->blocked();
  REQUIRE_FALSE(blocked.empty());
  CHECK(blocked.front().what == std::string("write"));
  CHECK(blocked.front().slot == Slot{1});
  CHECK(blocked.front().inode == file.attributes.inode);
  CHECK(mount.cluster.client().log().contains("write blocked on server 1 (127.0.0.1:2001)"));
  mount.cluster.start_server(1);
  REQUIRE(mount.cluster.world.run_until([&] { return written.has_value(); }, 3s));
  REQUIRE(*written);
  mount.flush(file.handle);
  CHECK((mount.cluster.stored(file.attributes.inode) == bytes));
}

TEST_CASE("an interrupt ends the wait and leaves the write queued", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.cluster.server(1).kill();
  mount.cluster.world.run_for(100ms);
  const auto bytes = pattern(4000, 1);
  auto interrupt = std::make_shared<Interrupt>(mount.cluster.client().loop());
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  const Time before = mount.cluster.world.now();
  scope.spawn(sim::detail::keep_result(Interrupt::run(interrupt, mount.write_task(file.handle, 0, bytes)), &written));
  mount.cluster.world.run_for(100ms);
  interrupt->interrupt();
  REQUIRE(mount.cluster.world.run_until([&] { return written.has_value(); }, 5s));
  CHECK(written->code() == ErrorCode::Interrupted);
  CHECK(mount.cluster.world.now() - before < 110ms);
  mount.cluster.start_server(1);
  mount.flush(file.handle);
  CHECK((mount.cluster.stored(file.attributes.inode) == bytes));
}

TEST_CASE("the metaserver being away stops names, not reads and writes of open files", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.cluster.metaserver().kill();
  const auto bytes = pattern(4000, 1);
  mount.write(file.handle, 0, bytes);
  CHECK((mount.read(file.handle, 0, 4000) == bytes));
  std::optional<Result<Attributes>> found;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->lookup(kRootInode, "a"), &found));
  mount.cluster.world.run_for(5s);
  CHECK_FALSE(found.has_value());
  mount.cluster.start_metaserver();
  REQUIRE(mount.cluster.world.run_until([&] { return found.has_value(); }, 2s));
  CHECK(found->ok());
}

TEST_CASE("an unmount brings the queue home, or says what it drops", "[client]") {
  {
    Mounted mount;
    const Opened file = mount.create("a");
    mount.write(file.handle, 0, pattern(4000, 1));
    mount.cluster.run(mount.filesystem->unmount(mount.cluster.world.now() + 5s));
    CHECK((mount.cluster.stored(file.attributes.inode) == pattern(4000, 1)));
    CHECK(mount.cluster.names.sessions.empty());
  }
  Mounted mount;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  mount.write(file.handle, 0, pattern(4000, 1));
  const Time before = mount.cluster.world.now();
  mount.cluster.run(mount.filesystem->unmount(before + 5s));
  CHECK(mount.cluster.world.now() - before < 7s);
  CHECK(mount.cluster.client().log().contains("dropped at unmount"));
}

TEST_CASE("once a disk is full the write itself fails, until there is space again", "[client]") {
  Mounted mount;
  const Opened first = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(first.handle, 0, pattern(4000, 1));
  CHECK(mount.cluster.run(mount.filesystem->flush(first.handle)).code() == ErrorCode::NoSpace);
  // Programs that do not look at what close() says hear of it, too.
  Opened second = mount.create("b");
  // The mount knows only of the ranges that have refused a write, and with stripes a small file lies in one range.
  while (mount.cluster.settings.is_installed && second.attributes.layout.start != first.attributes.layout.start)
    second = mount.create("b" + std::to_string(second.attributes.inode));
  CHECK(mount.cluster.run(mount.write_task(second.handle, 0, pattern(4000, 2))).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->flush(second.handle)).code() == ErrorCode::NoSpace);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  mount.write(second.handle, 0, pattern(4000, 2));
  mount.flush(second.handle);
  CHECK((mount.cluster.stored(second.attributes.inode) == pattern(4000, 2)));
}

TEST_CASE("a write waits for the space of files that were just deleted", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.cluster.world.after(5s, [&mount] {
    for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  });
  mount.write(file.handle, 0, pattern(4000, 1));
  mount.flush(file.handle);
  CHECK((mount.cluster.stored(file.attributes.inode) == pattern(4000, 1)));
}

TEST_CASE("a full disk is told as one, with a timeout and while others delete files all the time", "[client]") {
  Options options;
  SECTION("with a timeout") { options.timeout = 3s; }
  SECTION("without") {}
  Mounted mount(3, options);
  const Opened file = mount.create("a");
  const auto remove_next = [&](int number) {
    mount.create(std::to_string(number));
    protocol::RemoveRequest remove;
    remove.parent = kRootInode;
    remove.name = std::to_string(number);
    REQUIRE(mount.cluster.run(mount.filesystem->remove(std::move(remove))));
  };
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "server 1 is full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  std::optional<Result<void>> flushed;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->flush(file.handle), &flushed));
  for (int number = 0; !flushed && number < 20; ++number) {
    remove_next(number);
    mount.cluster.world.run_for(timing::kSpaceWait / 2);
  }
  REQUIRE(flushed.has_value());
  CHECK(flushed->code() == ErrorCode::NoSpace);
}

/// Blocks of one range of three cannot be stored.
void fill_range(Mounted& mount, const Layout& layout, BlockIndex block) {
  mount.cluster.stores[mount.cluster.primary(block, layout)].write_refusal = Error{ErrorCode::NoSpace, "full"};
}

TEST_CASE("lost bytes fail two writes, as the kernel may have swallowed the first error, or one close", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const auto lose = [&] {
    for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "full"};
    mount.write(file.handle, 0, pattern(4000, 1));
    mount.cluster.world.run_for(timing::kSpaceWait + timing::kRetryBackoffMax);
    for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  };
  lose();
  CHECK(mount.cluster.run(mount.write_task(file.handle, 4000, pattern(10, 1))).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.write_task(file.handle, 4000, pattern(10, 1))).code() == ErrorCode::NoSpace);
  mount.write(file.handle, 0, pattern(4000, 2));
  // These two may have been another process's, with the same descriptor.
  CHECK(mount.cluster.run(mount.filesystem->fsync(file.handle, false)).code() == ErrorCode::NoSpace);
  mount.flush(file.handle);
  lose();
  CHECK(mount.cluster.run(mount.write_task(file.handle, 4000, pattern(10, 1))).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  mount.flush(file.handle);
}

TEST_CASE("a file ends at the first byte for which there was no space", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount;
  const Opened file = mount.create("a");
  const InodeNumber inode = file.attributes.inode;
  const auto attributes = [&] { return *mount.cluster.run(mount.filesystem->get_attributes(inode)); };
  const auto before = pattern(1024, 1);
  mount.write(file.handle, 0, before);
  mount.flush(file.handle);
  fill_range(mount, file.attributes.layout, 4);
  mount.write(file.handle, 1024, pattern(10 * 512, 2));  // blocks 2 to 11: 4, 7 and 10 have no space
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(attributes().size == 4 * 512);
  CHECK(mount.cluster.names.inodes.at(inode).size == 4 * 512);
  CHECK(mount.cluster.names.abandoned.size() == 1);

  // What was stored beyond does not show once the file is longer.
  mount.cluster.stores[mount.cluster.primary(4, file.attributes.layout)].write_refusal.reset();
  mount.write(file.handle, 20 * 512, pattern(512, 3));
  mount.flush(file.handle);
  auto expected = pattern(21 * 512, 3);
  std::fill(expected.begin(), expected.end(), std::byte{0});
  const auto second = pattern(10 * 512, 2);
  const auto third = pattern(512, 3);
  std::copy(before.begin(), before.end(), expected.begin());
  std::copy_n(second.begin(), 2 * 512, expected.begin() + 1024);
  std::copy(third.begin(), third.end(), expected.begin() + 20 * 512);
  CHECK((mount.read(file.handle, 0, 21 * 512) == expected));
  CHECK((mount.cluster.stored(inode) == expected));
}

TEST_CASE("a write that waits for room while the one before it is lost leaves no gap", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(1024, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  fill_range(mount, file.attributes.layout, 3);
  const auto first = pattern(timing::kQueuedBytesPerFileMax, 2);
  mount.write(file.handle, 1024, first);
  std::optional<Result<std::uint32_t>> second;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.write_task(file.handle, 1024 + first.size(), pattern(512, 3)), &second));
  REQUIRE_FALSE(second.has_value());
  REQUIRE(mount.cluster.world.run_until([&] { return second.has_value(); }, timing::kSpaceWait + 5s));
  CHECK(second->code() == ErrorCode::NoSpace);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  // Two messages are under way to the full range, and either may be the first to give up.
  fill_range(mount, file.attributes.layout, 3);
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode))->size == 3 * 512);
}

TEST_CASE("a truncation gives back the room of what was queued", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(timing::kQueuedBytesPerFileMax, 1));
  protocol::SetAttributesRequest cut;
  cut.inode = file.attributes.inode;
  cut.size = 0;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(cut)));
  mount.flush(file.handle);
  CHECK(mount.filesystem->counters().bytes_queued == 0);
}

TEST_CASE("a hole over bytes that still wait leaves the file as long as they made it", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 8192, pattern(4096, 1));
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(file.handle, AllocateMode::PunchHole, 8192, 4096)));
  mount.flush(file.handle);
  CHECK(mount.cluster.names.inodes.at(file.attributes.inode).size == 8192 + 4096);
}

TEST_CASE("a full disk takes nothing from a file that was told of", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount;
  const Opened file = mount.create("a");
  const InodeNumber inode = file.attributes.inode;
  mount.write(file.handle, 0, pattern(20 * 512, 1));
  mount.flush(file.handle);
  fill_range(mount, file.attributes.layout, 4);
  mount.write(file.handle, 1024, pattern(10 * 512, 2));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(inode))->size == 20 * 512);
  CHECK(mount.cluster.names.inodes.at(inode).size == 20 * 512);
  CHECK(mount.cluster.names.abandoned.empty());
  // Each block is old or new.
  const auto first = pattern(20 * 512, 1);
  const auto second = pattern(10 * 512, 2);
  const auto now = mount.read(file.handle, 0, 20 * 512);
  for (std::size_t block = 0; block < 20; ++block) {
    const bool is_new = block >= 2 && block < 12 && block % 3 != 1;
    const std::byte* expected = is_new ? second.data() + (block - 2) * 512 : first.data() + block * 512;
    INFO(block);
    CHECK(std::equal(expected, expected + 512, now.data() + block * 512));
  }
}

TEST_CASE("a write of which nothing could be stored needs no cut", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::NoSpace, "full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode))->size == 0);
  CHECK(mount.cluster.names.abandoned.empty());
}

TEST_CASE("what only some of the servers had space for is given up too, and cut off", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  for (FakeStore& store : mount.cluster.stores)
    store.write_refusal = Error{ErrorCode::PartlyStored, "server 1 is full"};
  mount.write(file.handle, 0, pattern(4000, 1));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode))->size == 0);
  CHECK_FALSE(mount.cluster.names.abandoned.empty());
}

// A restore takes the position of a cut for a size that the file has had.
TEST_CASE("a write beyond the end that was given up is cut off at the size that the file keeps", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(100, 1));
  if (GENERATE(false, true)) mount.flush(file.handle);
  mount.cluster.world.run_for(100ms);
  for (FakeStore& store : mount.cluster.stores)
    store.write_refusal = Error{ErrorCode::PartlyStored, "server 1 is full"};
  mount.write(file.handle, 41419, pattern(4000, 2));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(file.attributes.inode))->size == 100);
  CHECK(mount.cluster.names.inodes.at(file.attributes.inode).cuts.limit_for(0) == 100);
}

TEST_CASE("a partly stored write is cut off although it was sent anew before it was given up", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  FakeStore& store = mount.cluster.stores[mount.cluster.primary(0, file.attributes.layout)];
  const auto refuse_once = [&](ErrorCode code) {
    store.write_refusal = Error{code, "refused"};
    const std::size_t before = store.writes.size();
    REQUIRE(mount.cluster.world.run_until([&] { return store.writes.size() > before; }));
  };
  mount.write(file.handle, 0, pattern(512, 1));
  refuse_once(ErrorCode::PartlyStored);
  mount.cluster.names.inodes.at(file.attributes.inode).cuts.add({1, 512});
  refuse_once(ErrorCode::Stale);
  refuse_once(ErrorCode::NoSpace);
  REQUIRE(store.writes.back().id.sequence != store.writes.front().id.sequence);
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.names.abandoned.size() == 1);
}

TEST_CASE("a partly stored write is cut off although an earlier block was given up before it", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount;
  const Opened file = mount.create("a");
  fill_range(mount, file.attributes.layout, 0);
  mount.write(file.handle, 0, pattern(512, 1));
  mount.cluster.world.run_for(timing::kSpaceWait / 2);
  mount.cluster.stores[mount.cluster.primary(1, file.attributes.layout)].write_refusal =
      Error{ErrorCode::PartlyStored, "full"};
  mount.write(file.handle, 512, pattern(512, 2));
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  CHECK(mount.cluster.names.abandoned.size() == 1);
}

TEST_CASE("what is written while the rest is cut off is kept", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount;
  const Opened file = mount.create("a");
  const InodeNumber inode = file.attributes.inode;
  fill_range(mount, file.attributes.layout, 1);
  mount.write(file.handle, 0, pattern(6 * 512, 1));
  while (mount.cluster.names.abandoned.empty()) mount.cluster.world.run_for(10us);
  mount.cluster.stores[mount.cluster.primary(1, file.attributes.layout)].write_refusal.reset();
  // Told of the failure, a program goes on.
  for (int i = 0; i < 2; ++i)
    CHECK(mount.cluster.run(mount.write_task(file.handle, 512, pattern(100, 2))).code() == ErrorCode::NoSpace);
  const auto again = pattern(5 * 512, 3);
  mount.write(file.handle, 512, again);
  CHECK(mount.cluster.run(mount.filesystem->flush(file.handle)).code() == ErrorCode::NoSpace);
  mount.flush(file.handle);
  auto expected = pattern(6 * 512, 1);
  std::copy(again.begin(), again.end(), expected.begin() + 512);
  CHECK((mount.cluster.stored(inode) == expected));
  CHECK(mount.cluster.names.inodes.at(inode).size == 6 * 512);
}

TEST_CASE("a write that asks for it returns when it is on the device", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  PreparedWrite bytes = prepare_write(0, Buffer::copy_of(pattern(512, 1)), block_size_of(file.handle));
  REQUIRE(mount.cluster.run(mount.filesystem->write(file.handle, std::move(bytes), {.sync = true})));
  const auto is_synced = [](const FakeStore& store) { return store.synced > 0 && store.synced == store.position; };
  CHECK(std::count_if(mount.cluster.stores.begin(), mount.cluster.stores.end(), is_synced) ==
        mount.cluster.settings.copy_count);
}

TEST_CASE("with a timeout a write ends with EIO instead of waiting for ever", "[client]") {
  Options options;
  options.timeout = 3s;
  Mounted mount(3, options);
  const Opened file = mount.create("a");
  mount.cluster.server(1).kill();
  mount.cluster.world.run_for(100ms);
  const Time before = mount.cluster.world.now();
  const auto written = mount.cluster.run(mount.write_task(file.handle, 0, pattern(10'000, 1)));
  CHECK(written.code() == ErrorCode::Io);
  CHECK(mount.cluster.world.now() - before < 5s);
}

}  // namespace
}  // namespace mendfs::client
