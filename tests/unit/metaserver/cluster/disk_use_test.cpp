#include "metaserver/cluster/disk_use.h"

#include <catch2/catch.hpp>
#include <numeric>

namespace mendfs::metaserver {
namespace {

/// Dataservers with 1700 bytes free each, on hosts and disks of their own. 17 bytes hold 16 of a file.
struct Disks {
  explicit Disks(Slot count) : watch(count, Time{}), replies(count) {
    std::vector<Slot> all(count);
    std::iota(all.begin(), all.end(), 0U);
    HolderTable lists;
    for (HolderList& list : first_lists(1, all, 2, 2)) lists.update(std::move(list));
    ring.lists = std::make_shared<const HolderTable>(lists);
    for (const Slot slot : all) {
      ring.cluster.addresses.emplace_back("there");
      ring.slots.emplace_back().location.host = "h" + std::to_string(slot);
      replies[slot].total_bytes = 5000;
      replies[slot].free_bytes = 1700;
      replies[slot].disk_id = slot;
      for (const Range range : lists.ranges_of(slot))
        replies[slot].ranges.push_back({.range = range, .complete = true});
    }
  }
  Space space(const Redundancy& setting = {}) {
    for (Slot slot = 0; slot < replies.size(); ++slot) watch.heard(slot, replies[slot], Time{});
    return DiskUse(ring, watch).space(Topology(ring), setting).value_or(Space{.used = 1, .free = 1});
  }

  RingState ring;
  RingWatch watch;
  std::vector<protocol::HeartbeatReply> replies;
};

}  // namespace

TEST_CASE("used is what is stored, whatever else lies on the disks", "[space]") {
  Disks disks(4);
  CHECK_FALSE(DiskUse(disks.ring, disks.watch).space(Topology(disks.ring), {}));
  CHECK(disks.space().used == 0);
  for (protocol::HeartbeatReply& reply : disks.replies)
    for (protocol::RangeProgress& held : reply.ranges) held.bytes = 25;
  CHECK(disks.space().used == 100);
}

TEST_CASE("free is what can be written", "[space]") {
  Disks disks(4);
  CHECK(disks.space().free == 3200);
  CHECK(disks.space({.copy_count = 4, .write_min = 4}).free == 1600);
  SECTION("a full disk takes nothing from the others") {
    disks.replies[3].free_bytes = 0;
    CHECK(disks.space().free == 2400);
  }
  SECTION("one that has left, or is leaving, adds nothing") {
    disks.ring.cluster.addresses[2].clear();
    disks.ring.leaving[3] = {};
    CHECK(disks.space().free == 1600);
  }
  SECTION("a shared disk counts once") {
    for (protocol::HeartbeatReply& reply : disks.replies) reply.disk_id = 7;
    CHECK(disks.space().free == 800);
  }
  SECTION("parts of one disk have no more than it has") {
    for (protocol::HeartbeatReply& reply : disks.replies) {
      reply.whole_disk_id = 7;
      reply.whole_free_bytes = 3400;
    }
    CHECK(disks.space().free == 1600);
    for (protocol::HeartbeatReply& reply : disks.replies) reply.whole_free_bytes = 10000;
    CHECK(disks.space().free == 3200);
  }
  SECTION("a host holds one copy") {
    disks.ring.slots[1].location = disks.ring.slots[2].location = disks.ring.slots[0].location;
    CHECK(disks.space().free == 1600);
    CHECK(disks.space({.copy_count = 2, .write_min = 1}).free == 3200);
    disks.ring.slots[3].location = disks.ring.slots[0].location;
    CHECK(disks.space().free == 3200);
  }
  SECTION("one copy is durable") {
    for (const Slot slot : {0U, 1U, 2U}) disks.ring.slots[slot].location.is_volatile = true;
    CHECK(disks.space().free == 1600);
  }
  SECTION("a copy that is being made has its space") {
    disks.replies[0].ranges[0].bytes = 340;
    disks.replies[1].ranges[0].complete = false;
    CHECK(disks.space().free == 3040);
  }
}

TEST_CASE("stores with limits on one disk promise no more than it has", "[space]") {
  Disks disks(4);
  for (const Slot slot : {1U, 3U}) {
    disks.replies[slot].whole_disk_id = 7;
    disks.replies[slot].whole_free_bytes = 2000;
  }
  const auto use = [&] {
    (void)disks.space();
    return DiskUse(disks.ring, disks.watch);
  };
  const auto both_free = [&] { return Approx(use().free(1) + use().free(3)); };
  CHECK(both_free() == 2000);
  SECTION("they are lost together") {
    CHECK(use().count_disk_pairs({1, 3}) == 1);
    CHECK(use().count_disk_pairs({0, 1, 2}) == 0);
  }
  SECTION("the larger reserve counts") {
    disks.replies[1].whole_free_bytes = 1800;
    CHECK(both_free() == 1800);
  }
  SECTION("one that is rebuilt needs more than its share") {
    disks.replies[0].ranges[0].bytes = 1500;
    disks.replies[1].ranges[0].complete = false;
    CHECK(both_free() == 500);
  }
  SECTION("in containers they have the same directory") {
    disks.replies[1].disk_id = disks.replies[3].disk_id;
    disks.replies[1].free_bytes = 0;
    CHECK(use().free(1) == 0);
    CHECK(use().free(3) == 1700);
  }
}

TEST_CASE("dead bytes count as free as far as compaction is sure to give them back", "[space]") {
  Disks disks(4);
  const auto use = [&] {
    (void)disks.space();
    return DiskUse(disks.ring, disks.watch);
  };
  disks.replies[1].total_bytes = 1000U << 20;
  disks.replies[1].dead_bytes = 100U << 20;
  CHECK(use().free(1) == 1700);
  disks.replies[1].dead_bytes = 308U << 20;
  CHECK(use().free(1) == 1700 + (200U << 20));
  CHECK(use().free_now(1) == 1700);
  CHECK(use().fits(1, 150U << 20, 0.05));
  disks.replies[GENERATE(0, 2)].disk_id = 1;
  CHECK(use().free(1) == 850);
}

}  // namespace mendfs::metaserver
