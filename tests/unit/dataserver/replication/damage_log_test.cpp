#include "dataserver/replication/base/damage_log.h"

#include <catch2/catch.hpp>

namespace mendfs::replication {
namespace {

DamageEvent event_at(BlockIndex first, std::optional<Slot> source) {
  DamageEvent event;
  event.inode = 9;
  event.first = first;
  event.count = 2;
  event.found = 5'000'000;
  event.source = source;
  return event;
}

}  // namespace

TEST_CASE("Damage that cannot be mended is one event, however often it is found", "[damage]") {
  DamageLog log;
  for (int i = 0; i < 3; ++i) log.add(event_at(1, std::nullopt));
  CHECK(log.after(0, 10).size() == 1);
  log.add(event_at(1, Slot{2}));
  log.add(event_at(1, std::nullopt));
  CHECK(log.after(0, 10).size() == 3);
  CHECK(log.found() == 4);
  CHECK(log.given_up() == 4);
}

TEST_CASE("Damage that is found again is told again to who has heard of it", "[damage]") {
  DamageLog log;
  log.add(event_at(1, std::nullopt));
  const std::uint64_t heard = log.last_number();
  CHECK(log.unmended_after(heard).empty());
  log.add(event_at(1, std::nullopt));
  CHECK(log.unmended_after(heard).size() == 1);
  CHECK(log.after(heard, 10).empty());
  CHECK(log.unmended_after(log.last_number()).empty());
}

TEST_CASE("What was mended does not push out what was not", "[damage]") {
  DamageLog log;
  log.add(event_at(0, std::nullopt));
  log.add(event_at(1, std::nullopt));
  for (BlockIndex i = 1; i < 2 * DamageLog::kCountMax; ++i) log.add(event_at(i, Slot{1}));
  REQUIRE(log.unmended_after(0).size() == 1);
  CHECK(log.unmended_after(0).front().first == 0);
  for (BlockIndex i = 1; i < 2 * DamageLog::kCountMax; ++i) log.add(event_at(i, std::nullopt));
  CHECK(log.after(0, SIZE_MAX).size() == DamageLog::kCountMax);
  CHECK(log.unmended_after(0).size() == DamageLog::kCountMax / 2);
}

TEST_CASE("The log keeps the newest events, and their numbers rise over restarts", "[damage]") {
  DamageLog log;
  for (BlockIndex i = 0; i < DamageLog::kCountMax + 5; ++i) log.add(event_at(i, Slot{1}));
  const std::vector<DamageEvent> all = log.after(0, DamageLog::kCountMax);
  CHECK(all.size() == DamageLog::kCountMax);
  CHECK(all.front().first == 5);
  CHECK(log.after(all.back().number - 2, 10).size() == 2);
  CHECK(log.after(0, 3).back().number == all.back().number);
  CHECK(log.after(all.back().number, 10).empty());
  DamageLog next;
  next.load("nonsense");
  next.load(log.save());
  CHECK(next.after(0, DamageLog::kCountMax).size() == DamageLog::kCountMax);
  next.add(event_at(1, Slot{1}));
  CHECK(next.after(all.back().number, 10).size() == 1);
}

}  // namespace mendfs::replication
