#include "metaserver/snapshots/schedule.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <array>
#include <chrono>

namespace mendfs::metaserver {
namespace {

WallTime hour_length() { return schedule_hour.count(); }
WallTime day_length() { return 24 * hour_length(); }

struct Period {
  WallTime length = 0;
  std::uint32_t count = 0;
  /// 1970 began on a Thursday.
  std::int64_t of(WallTime time) const {
    return (time / hour_length() + std::int64_t{3} * 24) / (length / hour_length());
  }
  WallTime passed_at(WallTime time) const { return (time % length + 3 * day_length()) % length; }
};

std::array<Period, 3> periods_of(const protocol::Schedule& schedule) {
  return {{{hour_length(), schedule.hourly}, {day_length(), schedule.daily}, {7 * day_length(), schedule.weekly}}};
}

}  // namespace

std::string scheduled_name(WallTime time) {
  const std::time_t seconds = std::chrono::duration_cast<std::chrono::seconds>(Duration(time)).count();
  return fmt::format("@GMT-{:%Y.%m.%d-%H.%M.%S}", fmt::gmtime(seconds));
}

bool is_snapshot_due(const protocol::Schedule& schedule, const std::vector<WallTime>& taken, WallTime now) {
  return std::ranges::any_of(periods_of(schedule), [&](const Period& period) {
    return period.count > 0 && (taken.empty() || period.of(taken.back()) != period.of(now));
  });
}

std::vector<std::size_t> expired_snapshots(const protocol::Schedule& schedule, const std::vector<WallTime>& taken) {
  std::vector<bool> is_kept(taken.size());
  for (Period period : periods_of(schedule)) {
    for (std::size_t end = taken.size(); end > 0 && period.count > 0; --end) {
      const std::size_t i = end - 1;
      if (i > 0 && period.of(taken[i - 1]) == period.of(taken[i])) continue;
      is_kept[i] = true;
      --period.count;
    }
  }
  std::vector<std::size_t> expired;
  // The newest snapshot always stays, since it tells when the next one is due.
  for (std::size_t i = 0; i + 1 < taken.size(); ++i)
    if (!is_kept[i]) expired.push_back(i);
  return expired;
}

Duration kept_for(const protocol::Schedule& schedule, const std::vector<WallTime>& taken, std::size_t place) {
  const WallTime time = taken[place];
  WallTime longest = 0;
  for (const Period& period : periods_of(schedule)) {
    if (place > 0 && period.of(taken[place - 1]) == period.of(time)) continue;
    longest = std::max(longest, period.count * period.length - period.passed_at(time));
  }
  return Duration(longest);
}

WallTime next_hour(WallTime now) { return now - now % hour_length() + hour_length(); }

}  // namespace mendfs::metaserver
