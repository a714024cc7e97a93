// A mount deals only with the dataservers that it needs, however many there are.
#include <catch2/catch.hpp>
#include <map>
#include <set>

#include "block/placement.h"
#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kLargeFileSize = 20'000;

/// Many servers. New files go to a ring of the first four. Counts the frames that the mount sends.
struct LargeCluster : Mounted {
  explicit LargeCluster(std::uint32_t server_count = 40, const Options& options = {}) : Mounted(server_count, options) {
    cluster.add_ring({0, 1, 2, 3}, 2, 2);
    cluster.world.run_for(4s);
    cluster.world.network().set_frame_hook(
        [this, mount = cluster.client().id()](std::uint64_t, sim::ProcessId from, sim::ProcessId to, const Frame&) {
          if (from != mount) return;
          ++frames;
          peers.insert(to);
        });
  }
  LargeCluster(const LargeCluster&) = delete;
  LargeCluster& operator=(const LargeCluster&) = delete;
  ~LargeCluster() { cluster.world.network().set_frame_hook(nullptr); }

  Opened store_file() {
    Opened file = create("a");
    write(file.handle, 0, pattern(kLargeFileSize, 1));
    REQUIRE(cluster.run(filesystem->fsync(file.handle, false)));
    return file;
  }
  Duration time_of_read(const Opened& file) {
    const Time before = cluster.world.now();
    CHECK((read(file.handle, 0, kLargeFileSize) == pattern(kLargeFileSize, 1)));
    return cluster.world.now() - before;
  }
  /// As in the metrics.
  std::string state_of(Slot slot) const {
    for (const ServerState& server : filesystem->servers())
      if (server.slot == slot) return server.is_up ? "up" : "down";
    return "unknown";
  }

  std::size_t frames = 0;
  std::set<sim::ProcessId> peers;
};

}  // namespace

TEST_CASE("a file costs as many messages among 100 dataservers as among 4, and an idle mount none", "[client][large]") {
  std::map<std::uint32_t, std::size_t> cost;
  for (const std::uint32_t count : {4u, 100u}) {
    LargeCluster mount(count);
    mount.cluster.world.run_for(20s);
    CHECK(mount.frames == 0);
    (void)mount.time_of_read(mount.store_file());
    mount.cluster.world.run_for(1s);
    CHECK(mount.peers.size() == 4);
    cost[count] = mount.frames;
    mount.cluster.world.run_for(30s);
    CHECK(mount.frames == cost[count]);
    CHECK(mount.cluster.names.slots_told == 0);
  }
  CHECK(cost[100] == cost[4]);
}

TEST_CASE_METHOD(LargeCluster, "reads wait only once for a dataserver that died while the mount was idle",
                 "[client][large]") {
  const Opened file = store_file();
  cluster.world.run_for(30s);
  Duration waited{0};
  // Whichever copies the reads prefer, one of these is among them.
  const Slot dead = GENERATE(0u, 1u);
  cluster.server(dead).power_cut();
  for (const Duration pause : {0ms, 100ms, 1100ms, 1100ms, 5000ms, 60'000ms, 1100ms, 60'000ms}) {
    cluster.world.run_for(pause);
    waited += time_of_read(file);
  }
  CHECK(waited < timing::kReadHedgeAfter + 200ms);
}

TEST_CASE_METHOD(LargeCluster, "no read waits for a dataserver that the metaserver does not reach", "[client][large]") {
  const Opened file = store_file();
  cluster.world.run_for(30s);
  const Slot dead = GENERATE(0u, 1u);
  cluster.server(dead).power_cut();
  cluster.stores[dead].is_reachable = false;
  cluster.world.run_for(4s);
  CHECK(time_of_read(file) < 100ms);
}

TEST_CASE_METHOD(LargeCluster, "a blocked write names the silent holder, to which it has sent nothing itself",
                 "[client][large]") {
  const Opened file = store_file();
  cluster.world.run_for(GENERATE(2s, 30s));
  const Slot silent = cluster.holders(0, file.attributes.layout).back();
  cluster.server(silent).power_cut();
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  scope.spawn(sim::detail::keep_result(write_task(file.handle, 0, pattern(100, 2)), &written));
  cluster.world.run_for(timing::kPeerSilentMax + timing::kPingEvery + 100ms);
  CHECK(state_of(silent) == "down");
  const std::vector<Blocked> blocked = filesystem->blocked();
  REQUIRE(blocked.size() == 1);
  CHECK(blocked.front().slot == silent);
}

TEST_CASE_METHOD(LargeCluster, "a dataserver that is not needed is never down, and up only by the metaserver's word",
                 "[client][large]") {
  cluster.names.tells_changes = true;
  cluster.world.run_for(2s);
  CHECK(state_of(30) == "up");
  cluster.server(30).kill();
  cluster.stores[30].is_reachable = false;
  cluster.world.run_for(4s);
  CHECK(state_of(30) == "unknown");
  CHECK(state_of(31) == "up");
  cluster.metaserver().kill();
  cluster.world.run_for(1s);
  CHECK(state_of(31) == "unknown");
  CHECK(frames == 0);
}

TEST_CASE("an idle mount hears from the metaserver that a dataserver has restarted", "[client][large]") {
  Options options;
  options.keep_pages = true;
  LargeCluster mount(4, options);
  const Opened file = mount.store_file();
  const auto keeps_pages = [&] {
    const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(file.attributes.inode, OpenFlags{}));
    REQUIRE(opened);
    (void)mount.time_of_read(*opened);
    return opened->is_unchanged;
  };
  mount.filesystem->release(file.handle);
  mount.cluster.world.run_for(1s);
  CHECK_FALSE(keeps_pages());
  // A new connection is no restart.
  for (int round = 0; round < 2; ++round) {
    mount.cluster.world.run_for(30s);
    CHECK(keeps_pages());
  }
  mount.cluster.world.run_for(30s);
  ++mount.cluster.stores[1].term;
  mount.cluster.world.run_for(4s);
  CHECK_FALSE(keeps_pages());
}

TEST_CASE_METHOD(LargeCluster, "a file is read at its new place after its old ring has ended", "[client][large]") {
  const Opened file = store_file();
  const bool is_deleted = GENERATE(false, true);
  if (is_deleted)
    cluster.names.inodes.erase(file.attributes.inode);
  else
    (void)cluster.move_data(file.attributes.inode, 4096);
  cluster.end_ring(file.attributes.layout);
  cluster.world.run_for(4s);
  const Result<Buffer> bytes = cluster.run(filesystem->read(file.handle, 0, kLargeFileSize), 5s);
  if (is_deleted) {
    CHECK(bytes.code() == ErrorCode::StaleHandle);
  } else {
    REQUIRE(bytes);
    CHECK((to_vector(*bytes) == pattern(kLargeFileSize, 1)));
  }
}

TEST_CASE_METHOD(LargeCluster, "a write goes to the new place after the old ring has ended", "[client][large]") {
  const Opened file = store_file();
  (void)cluster.move_data(file.attributes.inode, 4096);
  cluster.end_ring(file.attributes.layout);
  cluster.world.run_for(4s);
  write(file.handle, 0, pattern(kLargeFileSize, 2));
  flush(file.handle);
  CHECK((cluster.stored(file.attributes.inode) == pattern(kLargeFileSize, 2)));
}

TEST_CASE_METHOD(WithTwoCopies<LargeCluster>, "an fsync waits for no holder of a ring that has ended",
                 "[client][large]") {
  const Opened file = create("a");
  write(file.handle, 0, pattern(kLargeFileSize, 1));
  flush(file.handle);
  const Slot dead_count = GENERATE(1u, 2u);
  const std::vector<Slot> holders = cluster.holders(0, file.attributes.layout);
  for (Slot i = 0; i < dead_count; ++i) cluster.server(holders[i]).kill();
  (void)cluster.move_data(file.attributes.inode, 4096);
  cluster.end_ring(file.attributes.layout);
  // With both holders of a range gone, nobody can tell that the bytes were there when they were moved.
  CHECK(cluster.run(filesystem->fsync(file.handle, true), 10s).code() ==
        (dead_count == 1 ? ErrorCode::Ok : ErrorCode::Io));
}

}  // namespace mendfs::client
