#include "metaserver/snapshots/schedule.h"

#include <catch2/catch.hpp>
#include <string>
#include <vector>

namespace mendfs::metaserver::schedule_test {

constexpr WallTime kMinute = 60'000'000'000;
constexpr WallTime kHour = 60 * kMinute;
constexpr WallTime kMonday = 1'772'409'600'000'000'000;  // 2026-03-02, at midnight

/// A metaserver runs from `begin` to `end`, and looks every ten minutes.
void follow(const protocol::Schedule& schedule, WallTime begin, WallTime end, std::vector<WallTime>& taken) {
  for (WallTime now = begin; now < end; now += 10 * kMinute) {
    if (is_snapshot_due(schedule, taken, now)) taken.push_back(now);
    const std::vector<std::size_t> expired = expired_snapshots(schedule, taken);
    for (std::size_t i = expired.size(); i > 0; --i) taken.erase(taken.begin() + static_cast<long>(expired[i - 1]));
  }
}

std::vector<std::string> names_of(const std::vector<WallTime>& taken) {
  std::vector<std::string> names;
  names.reserve(taken.size());
  for (const WallTime time : taken) names.push_back(scheduled_name(time));
  return names;
}

TEST_CASE("a schedule keeps the first snapshot of each of the last hours, days and weeks") {
  std::vector<WallTime> taken;
  follow({2, 2, 2}, kMonday + 90 * kMinute, kMonday + (17 * 24 + 5) * kHour, taken);
  CHECK(names_of(taken) == std::vector<std::string>{"@GMT-2026.03.09-00.00.00", "@GMT-2026.03.16-00.00.00",
                                                    "@GMT-2026.03.18-00.00.00", "@GMT-2026.03.19-00.00.00",
                                                    "@GMT-2026.03.19-03.00.00", "@GMT-2026.03.19-04.00.00"});
}

TEST_CASE("with a right clock, a snapshot has stayed as long as it must when it expires") {
  const protocol::Schedule schedule{3, 2, 1};
  std::vector<WallTime> taken;
  for (WallTime now = kMonday + 90 * kMinute; now < kMonday + 400 * kHour; now += 10 * kMinute) {
    if (is_snapshot_due(schedule, taken, now)) taken.push_back(now);
    const std::vector<std::size_t> expired = expired_snapshots(schedule, taken);
    for (const std::size_t place : expired) REQUIRE(kept_for(schedule, taken, place).count() == now - taken[place]);
    for (std::size_t i = expired.size(); i > 0; --i) taken.erase(taken.begin() + static_cast<long>(expired[i - 1]));
  }
}

TEST_CASE("neither a long pause nor a clock that is set back empties a schedule") {
  std::vector<WallTime> taken;
  follow({3, 0, 0}, kMonday, kMonday + 3 * kHour, taken);
  const WallTime later = kMonday + GENERATE(9000, -9000) * kHour;
  follow({3, 0, 0}, later, later + kHour, taken);
  CHECK(taken == std::vector<WallTime>{kMonday + kHour, kMonday + 2 * kHour, later});
}

}  // namespace mendfs::metaserver::schedule_test
