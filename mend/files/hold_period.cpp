#include "mend/files/hold_period.h"

#include <fmt/core.h>

#include <chrono>

#include "mend/files/folder_text.h"

namespace mendfs::mend {

Result<void> check_hold_lasts(std::int64_t hold, std::int64_t period) {
  if (hold == 0 || hold >= period) return {};
  return Error{ErrorCode::InvalidArgument,
               fmt::format("a hold of {} expires before the next snapshot, which is taken {} later, so at times no "
                           "snapshot is protected. Use a longer --hold, such as 30d (m means minutes)",
                           time_span_text(hold), time_span_text(period))};
}

Result<void> check_hold_lasts(const protocol::Schedule& schedule) {
  const int hours = schedule.hourly > 0 ? 1 : schedule.daily > 0 ? 24 : 7 * 24;
  return check_hold_lasts(schedule.hold, std::chrono::nanoseconds(std::chrono::hours(hours)).count());
}

}  // namespace mendfs::mend
