// An fsync covers the writes that other mounts have closed.
#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

/// A mount that hears of changes. Both dataservers are replicas of every block.
struct BesideAnotherMount : Mounted {
  BesideAnotherMount() : Mounted(2) {
    cluster.names.tells_changes = true;
    cluster.world.run_for(2s);
  }
  void write_and_close_elsewhere(InodeNumber inode) {
    protocol::Attributes& file = cluster.names.inodes.at(inode);
    file.size = 100;
    file.ctime = cluster.client().env().loop.wall_now();
    ++file.change;
    ++cluster.names.log_index;
    cluster.names.changed_elsewhere.push_back(inode);
    for (FakeStore& store : cluster.stores) ++store.position;
  }
  bool is_all_synced() const {
    return std::ranges::all_of(cluster.stores, [](const FakeStore& store) { return store.synced == store.position; });
  }
};

TEST_CASE_METHOD(BesideAnotherMount, "fsync covers a write that was closed while its own create was under way",
                 "[client]") {
  const InodeNumber inode = cluster.names.next_inode;
  const InodeNumber other_change_count = GENERATE(0, 10, 10'000);
  const bool is_written_elsewhere = GENERATE(false, true);
  cluster.names.make_delay = 1s;
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = "a";
  request.mode = S_IFREG | 0644;
  std::optional<Result<Opened>> made;
  Scope scope;
  scope.spawn(sim::detail::keep_result(filesystem->create(request, kReadWrite), &made));
  cluster.world.run_for(200ms);
  for (InodeNumber other = 1; other <= other_change_count; ++other)
    cluster.names.changed_elsewhere.push_back(inode + other);
  cluster.world.run_for(200ms);
  if (is_written_elsewhere) write_and_close_elsewhere(inode);
  cluster.world.run_for(200ms);
  REQUIRE((cluster.names.changed_elsewhere.empty() && !made));
  REQUIRE(cluster.world.run_until([&] { return made.has_value(); }, 10s));
  REQUIRE(made->ok());

  REQUIRE(cluster.run(filesystem->fsync((*made)->handle, true)).ok());
  CHECK(is_all_synced());
  if (!is_written_elsewhere) CHECK(cluster.stores[0].syncs + cluster.stores[1].syncs == 0);
}

TEST_CASE_METHOD(BesideAnotherMount, "fsync fails if no replica can sync what another mount has written", "[client]") {
  const Opened file = create("a");
  write_and_close_elsewhere(file.attributes.inode);
  const bool is_fresh = GENERATE(false, true);
  cluster.world.run_for(is_fresh ? Duration(200ms) : Duration(3 * timing::kDataSyncEvery));
  const auto fsync = [&] { return cluster.run(filesystem->fsync(file.handle, true), 60s).code(); };
  for (FakeStore& store : cluster.stores) store.sync_refusal = Error{ErrorCode::Io, "the disk has failed"};
  CHECK(fsync() == ErrorCode::Io);
  // The failed call must not count as having covered the write.
  CHECK(fsync() == ErrorCode::Io);
  cluster.stores[1].sync_refusal.reset();
  CHECK(fsync() == ErrorCode::Ok);
  CHECK(cluster.stores[1].synced == cluster.stores[1].position);
}

TEST_CASE("fsync does not take a file for old and synced while the mount hears of no changes", "[client]") {
  Mounted mounted(2);
  FakeCluster& cluster = mounted.cluster;
  const Opened file = mounted.create("a");
  cluster.world.run_for(3 * timing::kDataSyncEvery);
  for (FakeStore& store : cluster.stores) {
    ++store.position;
    store.sync_refusal = Error{ErrorCode::Unavailable, "the dataserver is starting"};
  }
  std::optional<Result<void>> synced;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mounted.filesystem->fsync(file.handle, true), &synced));
  cluster.world.run_for(20s);
  REQUIRE_FALSE(synced.has_value());
  const bool do_dataservers_return = GENERATE(true, false);
  if (do_dataservers_return)
    for (FakeStore& store : cluster.stores) store.sync_refusal.reset();
  else
    cluster.names.tells_changes = true;  // The mount then learns that the file is empty.
  REQUIRE(cluster.world.run_until([&] { return synced.has_value(); }, 60s));
  CHECK(synced->ok());
  CHECK((cluster.stores[0].synced == cluster.stores[0].position) == do_dataservers_return);
}

}  // namespace
}  // namespace mendfs::client
