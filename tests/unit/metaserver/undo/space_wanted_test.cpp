#include "metaserver/undo/space_wanted.h"

#include <catch2/catch.hpp>

#include "metaserver/undo/recent_writes.h"
#include "metaserver/undo/stuck_bytes.h"

namespace mendfs::metaserver {
namespace {

constexpr double kPercent = 160e9;  // of a disk of 16 TB

/// Three hosts with a disk of 16 TB each, and one range with three copies.
struct LargeDisks {
  LargeDisks() {
    for (Slot slot = 0; slot < 3; ++slot) {
      ring.cluster.addresses.emplace_back("there");
      ring.slots.emplace_back().location.host = "h" + std::to_string(slot);
    }
    hold({0, 1, 2});
  }
  void hold(const std::vector<Slot>& slots) {
    HolderList list{Range{0}, 1, 3, 2, {}};
    for (const Slot slot : slots) list.holders.push_back({slot, 0});
    HolderTable lists;
    lists.update(std::move(list));
    ring.lists = std::make_shared<const HolderTable>(lists);
  }
  void fill(double percent, double dead_percent = 0) {
    for (Slot slot = 0; slot < 3; ++slot) {
      protocol::HeartbeatReply reply;
      reply.disk_id = slot;
      reply.total_bytes = static_cast<std::uint64_t>(100 * kPercent);
      reply.stored_bytes = static_cast<std::uint64_t>(percent * kPercent);
      reply.dead_bytes = static_cast<std::uint64_t>(dead_percent * kPercent);
      reply.free_bytes = reply.total_bytes - reply.stored_bytes - reply.dead_bytes;
      reply.ranges.push_back({.range = Range{0}, .complete = true, .list = 1, .bytes = reply.stored_bytes});
      watch.heard(slot, std::move(reply), Time{});
    }
  }
  /// In percent of the disk.
  double lack(Slot slot, const SpaceWanted::Demand& demand = {}) const {
    const SpaceWanted wanted(DiskUse(ring, watch), watch, demand);
    return wanted.lacking().contains(slot) ? wanted.lacking().at(slot) / kPercent : 0;
  }

  RingState ring;
  RingWatch watch{3, Time{}};
};

TEST_CASE_METHOD(LargeDisks, "the trash is purged only for the reserve, and then for a minute of writes", "[trash]") {
  const SpaceWanted::Demand busy{.written = {{0, kPercent / 10}}};
  // The reserve is 32 GB, or 0.2 %.
  fill(99.75);
  CHECK(lack(0, busy) == 0);
  fill(99.85);
  CHECK(lack(0) == Approx(0.05));
  CHECK(lack(0, busy) == Approx(0.15));
  // The small files that stay in the trash must leave most of the reserve free.
  CHECK(SpaceWanted(DiskUse(ring, watch), watch, {}).too_little() <= 16'000'000'001);
}

TEST_CASE_METHOD(LargeDisks, "a copy does not wait for dead bytes that compaction leaves alone", "[trash]") {
  StuckBytes stuck;
  const auto lack_at = [&](std::chrono::minutes age) {
    stuck.note(watch, Time{} + age);
    return lack(0, {.stuck = stuck.bytes(), .requests = {{0, {.bytes = 2 * kPercent}}}, .trash_part = 0.1});
  };
  fill(94, 5);
  CHECK(lack_at(std::chrono::minutes(0)) == 0);
  fill(93.999, 5.001);
  CHECK(lack_at(std::chrono::minutes(9)) == 0);
  CHECK(lack_at(std::chrono::minutes(10)) == Approx(1).margin(0.01));
  // What the purge has left is expected back, so the same lack is not purged again.
  fill(92.9, 6.1);
  CHECK(lack_at(std::chrono::minutes(11)) == 0);
  fill(94, 4.9);
  CHECK(lack_at(std::chrono::minutes(12)) == 0);
}

TEST_CASE_METHOD(LargeDisks, "dead bytes spare the trash, but not while writes are refused", "[trash]") {
  fill(92, 7.9);
  CHECK(lack(0) == 0);
  fill(92, 8);
  CHECK(lack(0) > 0);
  CHECK(lack(0) < 0.1);
}

TEST_CASE_METHOD(LargeDisks, "no moment of a reboot purges the trash", "[trash]") {
  fill(95);
  protocol::HeartbeatReply back = *watch.view(2).last;
  watch.missed(2, {ErrorCode::Unavailable, "off"}, Time{});
  hold({0, 1});
  CHECK(lack(0) == 0);
  back.ranges.clear();
  back.left = {Range{0}};
  watch.heard(2, back, Time{});
  CHECK(lack(2) == 0);
  hold({0, 1, 2});
  CHECK(lack(2) == 0);
  // A disk that other data has filled meanwhile does lack the room.
  back.stored_bytes = 0;
  watch.heard(2, back, Time{});
  CHECK(lack(2) > 0);
}

TEST_CASE_METHOD(LargeDisks, "a waiting copy purges the trash only if that makes it fit", "[trash]") {
  fill(90);
  SpaceWanted::Demand demand{.requests = {{0, {.bytes = 15 * kPercent, .part_kept = 0.03}}}, .trash_part = 0.2};
  CHECK(lack(0, demand) == Approx(8));
  CHECK(lack(1, demand) == 0);
  demand.trash_part = 0.02;
  CHECK(lack(0, demand) == 0);
}

TEST_CASE_METHOD(LargeDisks, "deleted files count for a waiting copy only if a purge can make it fit", "[trash]") {
  const auto frees_space_on_target = [&](double percent, double percent_copied) {
    hold({0, 1, 2});
    fill(percent);
    const RoomWanted copy{.bytes = percent_copied * kPercent, .part_kept = 0.03, .range = Range{0}};
    const SpaceWanted wanted(DiskUse(ring, watch), watch, {.requests = {{2, copy}}, .trash_part = 0.2});
    REQUIRE(wanted.lacking().contains(2));
    hold({0, 1});
    return wanted.taken_by(Layout{.ring = 1, .slot_count = 3}, 512, *ring.lists).contains(2);
  };
  CHECK(frees_space_on_target(90, 15));
  // The disk would lack room even for an empty copy.
  CHECK_FALSE(frees_space_on_target(98, 5));
  // This copy would not fit even without the trash, so only the writes lack space.
  CHECK_FALSE(frees_space_on_target(99.9, 500));
}

TEST_CASE_METHOD(LargeDisks, "a waiting copy does not purge again what compaction is about to free", "[trash]") {
  const SpaceWanted::Demand demand{.requests = {{0, {.bytes = 4 * kPercent, .part_kept = 0.03}}}, .trash_part = 0.2};
  fill(94, 4);
  CHECK(lack(0, demand) == Approx(4.125));
  fill(94 - 4.2, 4 + 4.2);
  CHECK(lack(0, demand) == 0);
}

TEST_CASE_METHOD(LargeDisks, "recent writes are those of about the last minute", "[trash]") {
  RecentWrites recent;
  Time now{std::chrono::hours(1)};
  const auto pass = [&](int seconds, double from, double percent_per_second) {
    for (int i = 0; i < seconds; ++i) {
      fill(from + i * percent_per_second);
      now += std::chrono::seconds(1);
      recent.note(*ring.lists, DiskUse(ring, watch), now);
    }
  };
  pass(300, 50, 0.01);
  CHECK(recent.bytes().at(0) / kPercent == Approx(0.6).epsilon(0.05));
  pass(300, 40, 0);
  CHECK(recent.bytes().at(0) / kPercent < 0.01);
}

}  // namespace
}  // namespace mendfs::metaserver
