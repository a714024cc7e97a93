// The holders of blocks change while a mount writes, reads and syncs.
#include <catch2/catch.hpp>

#include "block/placement.h"
#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

/// How long after the metaserver has decided a program may still wait.
constexpr Duration kHeardWithin = timing::kBlockedLogAfter + 2 * timing::kListsLookEvery + 300ms;

/// Four servers, and a file of 20,000 bytes with blocks on all of them.
struct Changing : Mounted {
  Changing() : Mounted(4), file(create("a")) {
    write(file.handle, 0, pattern(20'000, 1));
    flush(file.handle);
  }
  template <class T>
  std::shared_ptr<std::optional<T>> begin(Task<T> task) {
    auto result = std::make_shared<std::optional<T>>();
    scope.spawn(sim::detail::keep_result(std::move(task), result.get()));
    results.push_back(result);
    return result;
  }
  Task<Result<std::uint32_t>> write_and_flush(std::vector<std::byte> bytes) {
    Result<std::uint32_t> written = co_await write_task(file.handle, 0, bytes);
    const Result<void> flushed = co_await filesystem->flush(file.handle);
    if (!flushed) co_return flushed.error();
    co_return written;
  }
  std::vector<std::byte> stored() const { return cluster.stored(file.attributes.inode); }

  Opened file;
  std::vector<std::shared_ptr<void>> results;
  Scope scope;
};

}  // namespace

TEST_CASE_METHOD(InOriginalLayout<Changing>, "a write goes on with the other holders when a server has died",
                 "[client][lists]") {
  cluster.server(1).kill();
  const auto written = begin(write_and_flush(pattern(20'000, 2)));
  cluster.world.run_for(3s);
  CHECK_FALSE(*written);
  cluster.replace_holder(1, std::nullopt);
  const Time decided = cluster.world.now();
  REQUIRE(cluster.world.run_until([&] { return written->has_value(); }));
  CHECK((*written)->ok());
  CHECK(cluster.world.now() - decided < kHeardWithin);
  CHECK((stored() == pattern(20'000, 2)));
}

TEST_CASE_METHOD(InOriginalLayout<Changing>,
                 "a write does not wait for a server that hangs, once it has left the lists", "[client][lists]") {
  cluster.stores[1].hangs = true;
  const auto written = begin(write_and_flush(pattern(20'000, 2)));
  cluster.world.run_for(3s);
  CHECK_FALSE(*written);
  cluster.replace_holder(1, std::nullopt);
  const Time decided = cluster.world.now();
  REQUIRE(cluster.world.run_until([&] { return written->has_value(); }));
  CHECK((*written)->ok());
  CHECK(cluster.world.now() - decided < kHeardWithin);
  CHECK((stored() == pattern(20'000, 2)));
  // What the server was asked is asked again, of the next one, as the same write.
  const protocol::WriteRequest& first = cluster.stores[1].writes.back();
  const std::vector<protocol::WriteRequest>& next = cluster.stores[2].writes;
  CHECK(std::any_of(next.begin(), next.end(), [&](const protocol::WriteRequest& request) {
    return request.id == first.id && request.retry && request.parts.front().blocks == first.parts.front().blocks;
  }));
  // It goes on, and changes nothing any more.
  cluster.stores[1].hangs = false;
  cluster.world.run_for(1s);
  CHECK((read(file.handle, 0, 20'000) == pattern(20'000, 2)));
}

TEST_CASE_METHOD(InOriginalLayout<Changing>, "a read turns to the servers that have taken the others' places",
                 "[client][lists]") {
  const Slot fresh = cluster.add_server();
  for (const Slot gone : {0u, 1u}) cluster.server(gone).kill();
  const auto bytes = begin(filesystem->read(file.handle, 0, 20'000));
  cluster.world.run_for(2s);
  CHECK_FALSE(*bytes);
  // The range of both begins anew with what its first holder had.
  const Range range = range_at(0, 1);
  cluster.set_holders(range, {0, fresh});
  REQUIRE(cluster.world.run_until([&] { return bytes->has_value(); }));
  REQUIRE((*bytes)->ok());
  CHECK((to_vector(***bytes) == pattern(20'000, 1)));
}

TEST_CASE_METHOD(InOriginalLayout<Changing>, "an fsync waits for those that stay, and for no others",
                 "[client][lists]") {
  cluster.server(1).kill();
  const auto synced = begin(filesystem->fsync(file.handle, false));
  cluster.world.run_for(3s);
  CHECK_FALSE(*synced);
  cluster.replace_holder(1, std::nullopt);
  REQUIRE(cluster.world.run_until([&] { return synced->has_value(); }));
  CHECK((*synced)->ok());
  for (const Slot slot : {0u, 2u, 3u}) CHECK(cluster.stores[slot].synced == cluster.stores[slot].position);
}

TEST_CASE_METHOD(Changing, "an fsync does not wait for a holder that has come back since", "[client][lists]") {
  // A mount that hears of no changes must assume that others have written to the new holder.
  cluster.names.tells_changes = true;
  cluster.world.run_for(2s);
  file = create("b");
  write(file.handle, 0, pattern(20'000, 1));
  flush(file.handle);
  cluster.replace_holder(1, std::nullopt);
  cluster.set_holders(range_at(0, 1), {0, 1});
  cluster.set_holders(range_at(1, 1), {2, 1});
  cluster.world.run_for(4s);
  cluster.stores[1].hangs = true;
  CHECK(cluster.run(filesystem->fsync(file.handle, false)).ok());
}

TEST_CASE_METHOD(Changing, "un-synced bytes rest on no fewer copies when a holder leaves", "[client][lists]") {
  cluster.replace_holder(1, std::nullopt);
  // Those that shared a range with it.
  const auto is_synced = [&](Slot slot) { return cluster.stores[slot].synced == cluster.stores[slot].position; };
  CHECK(cluster.world.run_until([&] { return is_synced(0) && is_synced(2); }));
}

TEST_CASE_METHOD(InOriginalLayout<Changing>,
                 "what a restarted server has lost comes from a holder that stays, or is lost", "[client][lists]") {
  const auto restart = [&](Slot slot) {
    cluster.server(slot).kill();
    cluster.stores[slot].boot = {20, slot};
    cluster.start_server(slot);
    cluster.world.run_for(2s);
  };
  SECTION("both stay") {
    restart(1);
    CHECK(cluster.run(filesystem->fsync(file.handle, false)).ok());
  }
  SECTION("the other one has left before") {
    cluster.replace_holder(0, std::nullopt);
    cluster.world.run_for(4s);
    restart(1);
    CHECK(cluster.run(filesystem->fsync(file.handle, false)).ok());
  }
  SECTION("the other one has died with it") {
    cluster.server(0).kill();
    cluster.stores[1].is_complete = false;
    restart(1);
    cluster.replace_holder(0, std::nullopt);
    cluster.stores[1].lost_below = 2;
    cluster.stores[1].is_complete = true;
    cluster.world.run_for(4s);
    CHECK(cluster.run(filesystem->fsync(file.handle, false)).code() == ErrorCode::Io);
    CHECK(cluster.run(filesystem->fsync(file.handle, false)).ok());
  }
}

TEST_CASE_METHOD(InOriginalLayout<Changing>, "an fsync asks again when the holder for which it waited has left",
                 "[client][lists]") {
  const bool is_wiped = GENERATE(false, true);
  cluster.stores[1].hangs = true;
  std::optional<Result<void>> synced;
  scope.spawn(sim::detail::keep_result(filesystem->fsync(file.handle, false), &synced));
  cluster.world.run_for(2s);
  REQUIRE_FALSE(synced);
  if (is_wiped) cluster.stores[0].generation = {3, 3};
  cluster.replace_holder(1, std::nullopt);
  REQUIRE(cluster.world.run_until([&] { return synced.has_value(); }));
  CHECK(synced->code() == (is_wiped ? ErrorCode::Io : ErrorCode::Ok));
}

TEST_CASE_METHOD(Changing, "an fsync asks the present holders when all others have left", "[client][lists]") {
  const Slot fresh = cluster.add_server();
  for (Slot slot = 0; slot < 4; ++slot) cluster.server(slot).kill();
  std::uint64_t lost_below = 0;
  SECTION("they have the bytes") {}
  SECTION("the bytes were lost before") { lost_below = 2; }
  cluster.stores[fresh].lost_below = lost_below;
  for (std::uint32_t column = 0; column < 4; ++column) {
    cluster.set_holders(range_at(column, 1), {column, fresh});
    cluster.set_holders(range_at(column, 1), {fresh});
  }
  CHECK(cluster.run(filesystem->fsync(file.handle, false)).ok() == (lost_below == 0));
}

TEST_CASE("files with 1 to 5 copies lie side by side in one mount", "[client][lists]") {
  Mounted mount(5);
  std::vector<Opened> files;
  for (std::uint32_t copies = 1; copies <= 5; ++copies) {
    CAPTURE(copies);
    // The mount hears of each ring when it has the first file there.
    mount.cluster.add_ring(copies, 1);
    mount.cluster.names.block_size = 512u << copies;
    const Opened& file = files.emplace_back(mount.create("file" + std::to_string(copies)));
    REQUIRE(file.attributes.layout.copy_count == copies);
    mount.write(file.handle, 100, pattern(200'000, copies));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
    std::size_t stored = 0;
    for (const FakeStore& store : mount.cluster.stores)
      for (const auto& [key, block] : store.blocks) stored += key.first == file.attributes.inode;
    const std::uint32_t size = file.attributes.layout.block_size;
    CHECK(stored == (200'100 + size - 1) / size * copies);
  }
  for (std::uint32_t away = 0; away < 5; ++away) {
    // So many may be away.
    for (std::uint32_t copies = away + 1; copies <= 5; ++copies) {
      CAPTURE(away, copies);
      CHECK((mount.read(files[copies - 1].handle, 100, 200'000) == pattern(200'000, copies)));
    }
    mount.cluster.server(away).kill();
    mount.cluster.world.run_for(2s);  // so that nothing is left that was fetched before
  }
}

TEST_CASE("a version that was promised under an older list is not used", "[client][lists]") {
  const TwoCopies two_copies;
  Mounted mount(4);
  const Opened file = mount.create("a");
  const auto write_and_sync = [&] {
    for (FakeStore& store : mount.cluster.stores) store.direct_writes.clear();
    mount.write(file.handle, 0, pattern(4096, 1));
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
    std::size_t direct = 0;
    for (const FakeStore& store : mount.cluster.stores) direct += store.direct_writes.size();
    return direct;
  };
  for (int i = 0; i < 2; ++i) CHECK(write_and_sync() == 0);
  CHECK(write_and_sync() == (mount.cluster.settings.is_installed ? 2 : 4));
  for (std::uint32_t column = 0; column < 4; ++column)
    mount.cluster.set_holders(range_at(column, 1), {(column + 1) % 4, (column + 2) % 4});
  // The mount does not know the lists yet, so nobody takes it.
  CHECK(write_and_sync() == (mount.cluster.settings.is_installed ? 2 : 4));
  CHECK((mount.cluster.stored(file.attributes.inode) == pattern(4096, 1)));
  CHECK(write_and_sync() == (mount.cluster.settings.is_installed ? 2 : 4));
  for (std::uint32_t column = 0; column < 4; ++column)
    mount.cluster.set_holders(range_at(column, 1), {column, (column + 1) % 4});
  // A server that holds nothing of it any more makes the mount ask.
  CHECK((mount.read(file.handle, 0, 4096) == pattern(4096, 1)));
  mount.cluster.world.run_for(300ms);
  CHECK(write_and_sync() == 0);
  CHECK((mount.cluster.stored(file.attributes.inode) == pattern(4096, 1)));
}

}  // namespace mendfs::client
