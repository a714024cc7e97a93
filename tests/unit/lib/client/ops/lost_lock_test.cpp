#include <catch2/catch.hpp>

#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

Opened create_locked(Mounted& mount) {
  Opened file = mount.create("a");
  LockWish wish;
  wish.handle = file.handle;
  wish.inode = file.attributes.inode;
  wish.lock.owner.number = 7;
  wish.lock.type = protocol::LockType::Exclusive;
  REQUIRE(mount.cluster.run(mount.filesystem->lock(wish)));
  return file;
}

/// The size that others see once the mount has had the time to report all.
std::uint64_t size_at_rest(Mounted& mount, const Opened& file) {
  mount.cluster.world.run_for(std::chrono::seconds(10));
  return mount.cluster.names.inodes.at(file.attributes.inode).size;
}

/// Allocates 1000 bytes. The session ends after the question for space, and before the report.
ErrorCode allocate_and_lose_session(Mounted& mount, const Opened& file, bool is_cut_by_other) {
  FakeNamespace& names = mount.cluster.names;
  std::optional<Result<void>> allocated;
  Scope scope;
  scope.spawn(
      sim::detail::keep_result(mount.filesystem->allocate(file.handle, AllocateMode::Extend, 0, 1000), &allocated));
  REQUIRE(mount.cluster.world.run_until([&] { return names.spaces_told > 0; }));
  names.sessions.clear();
  if (is_cut_by_other) {
    protocol::Attributes& known = names.inodes.at(file.attributes.inode);
    known.size = 10;
    known.cuts.add({1, 10});
    ++known.change;
  }
  REQUIRE(mount.cluster.world.run_until([&] { return allocated.has_value(); }));
  return allocated->code();
}

}  // namespace

TEST_CASE("a write that waits while its lock is lost is not stored", "[client]") {
  using namespace std::chrono_literals;
  Mounted mount(2);
  const Opened file = create_locked(mount);
  // The write waits for a connection.
  mount.cluster.server(0).loop().set_paused(true);
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.write_task(file.handle, 0, pattern(100, 1)), &written));
  mount.cluster.names.sessions.clear();
  REQUIRE(mount.cluster.run(mount.filesystem->statfs()));
  mount.cluster.server(0).loop().set_paused(false);
  mount.cluster.world.run_for(5s);
  CHECK((written && written->code() == ErrorCode::Io));
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.blocks.empty());
}

TEST_CASE("a read under a lost lock fails while the next session is being opened", "[client]") {
  Mounted mount(2);
  const Opened file = create_locked(mount);
  mount.cluster.names.sessions.clear();
  REQUIRE(mount.cluster.world.run_until([&] { return !mount.cluster.names.sessions.empty(); }));
  CHECK(mount.cluster.run(mount.filesystem->read(file.handle, 0, 10)).code() == ErrorCode::Io);
}

TEST_CASE("a truncate under a lost lock cuts nothing", "[client]") {
  Mounted mount(2);
  const Opened file = create_locked(mount);
  REQUIRE(mount.cluster.run(mount.write_task(file.handle, 0, pattern(100, 1))));
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  // Nor do queued bytes, which go with the lock, make it longer.
  for (const Slot slot : {Slot{0}, Slot{1}}) mount.cluster.server(slot).loop().set_paused(true);
  if (GENERATE(false, true)) REQUIRE(mount.cluster.run(mount.write_task(file.handle, 100, pattern(100, 2))));
  mount.cluster.names.sessions.clear();
  protocol::SetAttributesRequest cut;
  cut.inode = file.attributes.inode;
  cut.size = 10;
  // The mount hears of the loss in the answer to the first one.
  for (int i = 0; i < 2; ++i)
    CHECK(mount.cluster.run(mount.filesystem->set_attributes(cut, file.handle)).code() == ErrorCode::Io);
  for (const Slot slot : {Slot{0}, Slot{1}}) mount.cluster.server(slot).loop().set_paused(false);
  mount.cluster.world.run_for(std::chrono::seconds(5));
  CHECK(mount.cluster.run(mount.filesystem->get_attributes(cut.inode))->size == 100);
}

TEST_CASE("a truncate that loses its lock halfway leaves no zeros for queued bytes", "[client]") {
  Mounted mount(2);
  const Opened file = create_locked(mount);
  mount.write(file.handle, 0, pattern(100, 1));
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  for (FakeStore& store : mount.cluster.stores) {
    store.takes_direct_writes = false;
    store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  }
  mount.write(file.handle, 100, pattern(100, 2));
  protocol::SetAttributesRequest request;
  request.inode = file.attributes.inode;
  request.size = 10;
  FakeNamespace& names = mount.cluster.names;
  names.settles.clear();
  std::optional<Result<protocol::Attributes>> cut;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->set_attributes(request, file.handle), &cut));
  REQUIRE(mount.cluster.world.run_until([&] { return !names.settles.empty(); }));
  const bool is_lost = GENERATE(true, false);
  if (is_lost)
    names.sessions.clear();
  else
    for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  CHECK(size_at_rest(mount, file) == (is_lost ? 100 : 10));
  CHECK((cut && cut->code() == (is_lost ? ErrorCode::Io : ErrorCode::Ok)));
}

TEST_CASE("a fallocate that loses its lock adds nothing", "[client]") {
  Mounted mount(2);
  const Opened file = create_locked(mount);
  mount.write(file.handle, 0, pattern(100, 1));
  mount.cluster.world.run_for(std::chrono::milliseconds(100));
  // Bytes that are stored stay, whether they were reported or not.
  if (GENERATE(false, true)) REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  const bool is_cut = GENERATE(false, true);
  CHECK(allocate_and_lose_session(mount, file, is_cut) == ErrorCode::Io);
  CHECK(size_at_rest(mount, file) == (is_cut ? 10 : 100));
}

TEST_CASE("a fallocate without a lock goes on under the next session", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  const bool is_cut = GENERATE(false, true);
  CHECK(allocate_and_lose_session(mount, file, is_cut) == ErrorCode::Ok);
  CHECK(size_at_rest(mount, file) == 1000);
}

TEST_CASE("a clone fails if the lock on either file is lost", "[client]") {
  Mounted mount(2);
  Opened source = create_locked(mount);
  Opened target = mount.create("b");
  if (GENERATE(false, true)) std::swap(source, target);
  mount.write(source.handle, 0, pattern(100, 1));
  mount.flush(source.handle);
  const Result<Uuid> offer = mount.filesystem->offer(source.handle);
  REQUIRE(offer);
  mount.cluster.names.sessions.clear();
  CHECK(mount.cluster.run(mount.filesystem->clone(*offer, target.handle)).code() == ErrorCode::Io);
  CHECK(size_at_rest(mount, target) == 0);
}

TEST_CASE("a read that waits while its lock is lost fails", "[client]") {
  Mounted mount(2);
  const Opened file = create_locked(mount);
  REQUIRE(mount.cluster.run(mount.write_task(file.handle, 0, pattern(100, 1))));
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
  for (const Slot slot : {Slot{0}, Slot{1}}) mount.cluster.server(slot).loop().set_paused(true);
  std::optional<Result<Buffer>> read;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->read(file.handle, 0, 100), &read));
  mount.cluster.names.sessions.clear();
  REQUIRE(mount.cluster.run(mount.filesystem->statfs()));
  for (const Slot slot : {Slot{0}, Slot{1}}) mount.cluster.server(slot).loop().set_paused(false);
  REQUIRE(mount.cluster.world.run_until([&] { return read.has_value(); }));
  CHECK(read->code() == ErrorCode::Io);
}

}  // namespace mendfs::client
