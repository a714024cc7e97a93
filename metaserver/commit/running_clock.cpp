#include "metaserver/commit/running_clock.h"

#include <algorithm>
#include <utility>

#include "env/future.h"

namespace mendfs::metaserver {
namespace {

constexpr Duration kCountEvery = std::chrono::milliseconds(250);
/// A longer step was a suspend, whose length the kernel takes from the machine's wall clock.
constexpr Duration kCountedStepMax = std::chrono::seconds(5);
/// What is not logged is lost with the leader. So the pauses begin short, and double.
constexpr Duration kTimeLoggedFirstAfter = std::chrono::seconds(5);
constexpr Duration kTimeLoggedEvery = std::chrono::minutes(10);

}  // namespace

Duration RunningClock::left(Duration duration, const Moment& since) const {
  const Duration by_wall(std::max<WallTime>(loop_.wall_now(), 0) - std::max<WallTime>(since.time, 0));
  return duration - std::min(duration, std::clamp(by_wall, Duration::zero(), age(since.series, since.number)));
}

Duration RunningClock::ran() const {
  const Time now = loop_.now();
  return Duration(time_.ran) + std::min<Duration>(now - std::min(counted_at_, now), kCountedStepMax);
}

Task<void> RunningClock::run() {
  Result<RunningTime> logged = names_.running_time();
  if (!logged.ok()) co_return;
  time_ = std::move(*logged);
  scope_.spawn(keep_logging());
  while (!submitter_.failure()) {
    const Result<TimeMark> mark = names_.time_mark(ran());
    counted_at_ = loop_.now();
    if (mark.ok()) time_.advance(*mark);
    co_await sleep_for(loop_, kCountEvery);
  }
}

Task<void> RunningClock::keep_logging() {
  for (Duration pause = kTimeLoggedFirstAfter; !submitter_.failure(); pause = std::min(2 * pause, kTimeLoggedEvery)) {
    co_await sleep_for(loop_, pause);
    if (read_only_.is_on()) continue;
    // Only the trash has times for which minutes matter.
    const Result<TrashTotals> trash = names_.trash_totals();
    if (pause < kTimeLoggedEvery && trash.ok() && trash->count == 0) continue;
    Command::Body body = LogRunningTime{time_.ran};
    // If it fails, the next one makes up for it.
    (void)co_await submitter_.submit(std::move(body));
  }
}

}  // namespace mendfs::metaserver
