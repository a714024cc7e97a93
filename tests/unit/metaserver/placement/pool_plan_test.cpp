#include "metaserver/placement/pool_plan.h"

#include <catch2/catch.hpp>

#include "tests/unit/metaserver/placement/cluster_model.h"

namespace mendfs::metaserver {
namespace {

constexpr double kTiB = kMiB * kMiB;

std::vector<ModelDisk> three_and(double three, double fourth) {
  std::vector<ModelDisk> disks = hosts_with(3, {three});
  disks.push_back({.host = "fourth", .size = fourth * kMiB});
  return disks;
}

void check_promise(ClusterModel& model) {
  const std::size_t count = model.servers.size();
  for (int file = 0; file < 20; ++file) {
    const std::vector<const HolderList*> columns = model.lists_of(model.make_file());
    REQUIRE(columns.size() == count);
    for (Slot i = 0; i < count; ++i) CHECK(columns[i]->slots() == std::vector{i, static_cast<Slot>((i + 1) % count)});
  }
}

}  // namespace

TEST_CASE("up to eight servers of one size on one host have block i on server x + i, and its copy on the next",
          "[pool]") {
  const double size = GENERATE(600.0, kMiB);
  ClusterModel model(hosts_with(1, {size, size}));
  for (;;) {
    check_promise(model);
    model.fill(size * kMiB / 200, size * kMiB / 20, model.capacity() / 2);
    REQUIRE(model.settle());
    check_promise(model);
    if (model.servers.size() == 8) break;
    model.add({.host = "h0", .size = size * kMiB});
  }
}

TEST_CASE("large disks begin with one ring, and get the next when that one has grown", "[pool]") {
  ClusterModel model(hosts_with(1, {kMiB, kMiB, kMiB, kMiB}));
  CHECK(model.run(60) == 0);
  CHECK(model.lists().lists().size() == 4);
  model.fill(kTiB / 1000, kTiB / 100);
  CHECK(model.written > 0.98 * model.capacity());
  CHECK(model.most_ranges_of_a_server() >= 10);
  CHECK(model.most_ranges_of_a_server() <= 16);
  CHECK(model.moved == 0);
}

TEST_CASE("disks of different sizes are filled, with files of any size", "[pool]") {
  const std::vector<ModelDisk> disks = GENERATE(hosts_with(3, {150, 600}), three_and(600, 150), three_and(150, 600));
  const double file_size = GENERATE(0.25, 4.0, 16.0) * kMiB;
  const double per_second = GENERATE(30, 300) * kMiB;
  ClusterModel model(disks);
  model.fill(file_size, per_second);
  CAPTURE(disks.size(), file_size / kMiB, per_second / kMiB);
  CHECK(model.written >= 0.95 * model.capacity());
  CHECK(model.count_sharing_a_host() == 0);
}

TEST_CASE("the holders of one large file move as it grows", "[pool]") {
  const std::vector<ModelDisk> disks = GENERATE(hosts_with(3, {150, 600}), three_and(600, 150));
  const int files_before = GENERATE(0, 1, 2, 3, 4);
  ClusterModel model(disks);
  for (int i = 0; i < files_before; ++i) model.make_file();
  const RingNumber ring = model.make_file();
  while (model.write(ring, 10 * kMiB)) model.step();
  CAPTURE(disks.size(), files_before);
  CHECK(model.written >= 0.9 * model.capacity());
  CHECK(model.count_sharing_a_host() == 0);
}

TEST_CASE("three full disks get a large fourth, and writes work again within a minute", "[pool]") {
  const bool is_one_file = GENERATE(false, true);
  ClusterModel model(GENERATE(hosts_with(3, {200}), hosts_with(1, {200, 200, 200})));
  const RingNumber old_file = model.make_file();
  if (!is_one_file) model.fill(kMiB, 50 * kMiB);
  while (model.write(old_file, kMiB)) continue;
  model.add({.host = model.ring.slots[2].location.host == "h0" ? "h0" : "h3", .size = 1000 * kMiB});
  model.run(30);
  CHECK(model.append(old_file, kMiB));
  model.fill(kMiB, 20 * kMiB);
  CHECK(model.written >= 0.9 * model.capacity());
}

TEST_CASE("a cluster that grows from 3 to 30 servers keeps few ranges on each", "[pool]") {
  const bool has_files = GENERATE(false, true);
  ClusterModel model(hosts_with(3, {kMiB}));
  for (int host = 3; host < 30; ++host) {
    if (has_files) model.fill(kTiB / 100, kTiB / 10, model.capacity() / 2);
    model.add({.host = "h" + std::to_string(host), .size = kTiB});
    REQUIRE(model.settle());
  }
  CAPTURE(has_files, model.state.rings.size());
  CHECK(model.most_ranges_of_a_server() <= (has_files ? 40 : 16));
  model.delete_all();
  REQUIRE(model.settle());
  CHECK(model.lists().lists().size() <= 150);
  for (const ClusterModel::Server& server : model.servers) CHECK_FALSE(server.complete.empty());
}

TEST_CASE("free space that comes and goes does not make and end rings all the time", "[pool]") {
  ClusterModel model(hosts_with(4, {200, 200, 200}));
  REQUIRE(model.append(model.make_file(), 20 * kMiB));
  // Other programs free the disks and fill them again. Large disks need fewer rings.
  const auto swing = [&](int times) {
    for (int i = 0; i < times; ++i) {
      for (const double factor : {1024.0, 1 / 1024.0}) {
        for (ClusterModel::Server& server : model.servers) server.size *= factor;
        model.run(15);
      }
    }
    return model.state.rings.size();
  };
  const std::size_t at_first = swing(20);
  CHECK(swing(20) - at_first <= at_first / 4);
}

TEST_CASE("one server down of 40 stops writes to few files, and to no new ones", "[pool]") {
  const bool has_grown = GENERATE(false, true);
  const Redundancy setting = GENERATE(Redundancy{}, Redundancy{.copy_count = 3, .write_min = 3});
  ClusterModel model(hosts_with(has_grown ? 4 : 10, {kMiB, kMiB, kMiB, kMiB}), setting);
  std::map<RingNumber, int> files;
  int count = 0;
  for (;;) {
    for (; model.written < model.capacity() / 2; ++count) {
      const RingNumber ring = model.make_file();
      REQUIRE(model.append(ring, kTiB / 100));
      ++files[ring];
      if (count % 20 == 0) model.step();
    }
    if (model.servers.size() == 40) break;
    const std::string host = "h" + std::to_string(model.servers.size() / 4);
    for (int disk = 0; disk < 4; ++disk) model.add({.host = host, .size = kTiB});
    REQUIRE(model.settle());
  }
  CAPTURE(has_grown, setting.copy_count);
  int most_stopped = 0;
  for (ClusterModel::Server& server : model.servers) {
    server.is_up = false;
    int stopped = 0;
    for (const auto& [ring, in_it] : files) stopped += model.append(ring, 1) ? 0 : in_it;
    most_stopped = std::max(most_stopped, stopped);
    server.is_up = true;
  }
  CHECK(most_stopped * 100 / count <= 40);
  model.servers[7].is_up = false;
  model.run(2);
  for (int i = 0; i < 100; ++i) CHECK(model.append(model.make_file(), 1));
}

TEST_CASE("a ring does not end while it has a file, or stores bytes of which the metadata knows nothing", "[pool]") {
  ClusterModel model(hosts_with(3, {kMiB}));
  const RingNumber first = model.make_file();
  SECTION("an empty file") {}
  SECTION("bytes") {
    REQUIRE(model.append(first, 1000));
    model.state.rings.front().use.files = 0;
  }
  model.add({.host = "h3", .size = kTiB});
  REQUIRE(model.settle());
  CHECK_FALSE(model.state.rings.front().record.has_ended);
  model.delete_all();
  REQUIRE(model.settle());
  CHECK(model.state.rings.front().record.has_ended);
  CHECK(model.lists().lists().size() == 4);
}

TEST_CASE("no new range lies only on stores that are being rebuilt", "[pool]") {
  ClusterModel model(hosts_with(4, {kMiB}));
  // The first two answer with other stores than those that are confirmed.
  const std::vector<SlotRecord> confirmed = model.ring.slots;
  model.ring.slots[0].generation = {9, 90};
  model.ring.slots[1].generation = {9, 91};
  const Slot joined = model.add({.host = "h4", .size = kTiB});
  model.run(3);
  CHECK(model.lists().ranges_of(joined).empty());
  model.ring.slots[0] = confirmed[0];
  model.ring.slots[1] = confirmed[1];
  model.run(3);
  CHECK_FALSE(model.lists().ranges_of(joined).empty());
}

TEST_CASE("a ring from before a restore does not end: a newer checkpoint may know empty files in it", "[pool]") {
  ClusterModel model(hosts_with(3, {kMiB}));
  model.state.restored_in = 1;
  model.make_file();
  model.add({.host = "h3", .size = kTiB});
  REQUIRE(model.settle());
  model.delete_all();
  REQUIRE(model.settle());
  CHECK_FALSE(model.state.rings.front().record.has_ended);
  model.state.restored_in = 0;
  REQUIRE(model.settle());
  CHECK(model.state.rings.front().record.has_ended);
}

TEST_CASE("a file is migrated only to a ring that has room for it", "[pool]") {
  ClusterModel model(hosts_with(40, {600}));
  const DiskUse disks(model.ring, model.watch);
  const PoolRecord& pool = model.state.pools.front();
  CHECK(ring_with_room(pool, model.lists(), disks, 7, 100U << 20).has_value());
  // A quarter of what the cluster takes, and more than 8 disks do.
  CHECK_FALSE(ring_with_room(pool, model.lists(), disks, 7, 3000U << 20).has_value());
}

TEST_CASE("a migration asks for room only on the disks of one ring, and that room is enough", "[pool]") {
  ClusterModel model(hosts_with(40, {600}));
  const PoolRecord& pool = model.state.pools.front();
  const std::uint64_t size = 3000U << 20;
  const RoomRequests requests = room_to_migrate(pool, model.lists(), DiskUse(model.ring, model.watch), size);
  CHECK(requests.size() <= kRingWidthMax);
  for (const auto& [slot, room] : requests) {
    protocol::HeartbeatReply reply = *model.watch.view(slot).last;
    reply.total_bytes = reply.free_bytes = static_cast<std::uint64_t>(room.bytes / (1 - room.part_kept));
    model.watch.heard(slot, std::move(reply), model.now);
  }
  CHECK(ring_with_room(pool, model.lists(), DiskUse(model.ring, model.watch), 7, size).has_value());
}

TEST_CASE("large disks take new and migrated files while they have the reserve of the trash free", "[pool]") {
  ClusterModel model(hosts_with(3, {16 * kMiB, 16 * kMiB}), {.copy_count = 3, .write_min = 2});
  model.fill(kTiB / 64, kTiB, model.capacity() / 2);
  REQUIRE(model.settle());
  for (ClusterModel::Server& server : model.servers) server.size = server.used + 32e9;
  REQUIRE(model.settle());
  const PoolRecord& pool = model.state.pools.front();
  CHECK(std::ranges::any_of(pool.rings, [](const PoolRecord::Ring& ring) { return ring.weight > 0; }));
  CHECK(ring_with_room(pool, model.lists(), DiskUse(model.ring, model.watch), 7, 1U << 30).has_value());
  CHECK(model.count_sharing_a_host() == 0);
}

}  // namespace mendfs::metaserver
