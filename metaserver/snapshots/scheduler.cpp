#include "metaserver/snapshots/scheduler.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/page_size.h"
#include "metaserver/snapshots/schedule.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kSchedulesAtOnce = 64;
constexpr Duration kClockLookEvery = std::chrono::seconds(1);

std::vector<WallTime> times_of(const std::vector<SnapshotRecord>& snapshots) {
  return std::ranges::to<std::vector>(snapshots | std::views::transform(&SnapshotRecord::time));
}

}  // namespace

Scheduler::Scheduler(Leading& leading, const RunningClock& clock, SnapshotKeeper& keeper)
    : leading_(leading),
      clock_(clock),
      keeper_(keeper),
      turn_(leading.loop),
      job_(leading.jobs, {.name = "schedules", .every = kClockLookEvery}, [this] { return step(); }) {}

Task<Result<void>> Scheduler::set(SetSchedule command) {
  MENDFS_CO_TRY_VOID(co_await leading_.commit(command));
  const Result<void> followed = co_await follow(command.folder);
  if (!followed.ok()) done_until_ = 0;
  co_return Result<void>();
}

Task<Result<Progress>> Scheduler::step() {
  const WallTime end = next_hour(leading_.loop.wall_now());
  if (leading_.loop.now() >= next_expiry_) {
    next_expiry_ = Time::max();
    done_until_ = 0;
  }
  if (std::exchange(done_until_, end) == end) co_return Progress();
  const Result<void> followed = co_await follow_all();
  if (followed.ok()) co_return Progress();
  done_until_ = 0;
  // Even a failure in one folder is an error, so that the runner backs off. Each try walks all schedules.
  co_return followed.error();
}

Task<Result<void>> Scheduler::follow_all() {
  Result<void> all;
  for (InodeNumber after = 0;;) {
    const auto read_page = [&] { return leading_.names.schedules(after, page_size(kSchedulesAtOnce)); };
    MENDFS_CO_TRY(const auto page, co_await leading_.names.without_blocking(read_page));
    if (page.empty()) co_return all;
    after = page.rbegin()->first;
    for (const auto& entry : page) {
      co_await turn_for_long(leading_.loop);
      const Result<void> followed = co_await follow(entry.first);
      if (all.ok() && !followed.ok())
        all = Error{followed.code(),
                    fmt::format("{} (in the folder with inode {})", followed.error().message, entry.first)};
    }
  }
}

Task<Result<std::vector<SnapshotRecord>>> Scheduler::scheduled_of(InodeNumber folder) {
  const auto read = [&] { return leading_.names.snapshots_of(folder); };
  MENDFS_CO_TRY(std::vector<SnapshotRecord> own, co_await leading_.names.without_blocking(read));
  std::erase_if(own, [](const SnapshotRecord& snapshot) { return !snapshot.is_scheduled; });
  co_return own;
}

/// It may be done again: a snapshot that has its hold gets no other.
Task<Result<void>> Scheduler::hold_all(protocol::Schedule schedule, std::vector<SnapshotRecord>* taken) {
  const std::vector<WallTime> times = times_of(*taken);
  for (std::size_t place = 0; place < times.size(); ++place) {
    SnapshotRecord& snapshot = (*taken)[place];
    const Duration length = std::min(Duration(schedule.hold), kept_for(schedule, times, place));
    const WallTime until = snapshot.time + length.count();
    // By the running time: a clock that is ahead must not leave a snapshot without its hold.
    const Duration left = length - clock_.age(Series::Inodes, snapshot.id);
    if (snapshot.hold.until >= until || left <= Duration::zero()) continue;
    MENDFS_CO_TRY_VOID(co_await keeper_.hold(snapshot.id, until, left));
    MENDFS_CO_TRY(const std::optional<SnapshotRecord> held, leading_.names.snapshot(snapshot.id));
    if (held) snapshot.hold = held->hold;
  }
  co_return Result<void>();
}

Task<Result<void>> Scheduler::follow(InodeNumber folder) {
  const Mutex::Lock lock = co_await turn_.lock();
  MENDFS_CO_TRY(std::vector<SnapshotRecord> taken, co_await scheduled_of(folder));
  MENDFS_CO_TRY(const protocol::Schedule schedule, leading_.names.schedule(folder));
  if (schedule.count() == 0) co_return Result<void>();
  Result<void> done;
  if (is_snapshot_due(schedule, times_of(taken), leading_.loop.wall_now())) {
    TakeSnapshot command{folder, scheduled_name(leading_.loop.wall_now()), true};
    const Result<SnapshotId> id = co_await keeper_.take(std::move(command));
    if (id.code() == ErrorCode::NotFound || id.code() == ErrorCode::StaleHandle) {
      Command::Body body = SetSchedule{folder, {}};
      co_return co_await leading_.commit(std::move(body));
    }
    // Expired snapshots are deleted even after a failure, since they may be its cause.
    if (!id.ok()) done = id.error();
    if (id.ok()) MENDFS_CO_TRY_VOID(co_await keeper_.until_shown(*id));
    MENDFS_CO_TRY(taken, co_await scheduled_of(folder));
  }
  // No old snapshot is deleted in favour of one that cannot be read yet.
  const auto is_pending = [](const SnapshotRecord& snapshot) { return snapshot.state == SnapshotState::Pending; };
  if (std::erase_if(taken, is_pending) > 0) done = Error{ErrorCode::Unavailable, "a scheduled snapshot is pending"};
  if (schedule.hold > 0) MENDFS_CO_TRY_VOID(co_await hold_all(schedule, &taken));
  const std::vector<WallTime> times = times_of(taken);
  const std::vector<std::size_t> expired = expired_snapshots(schedule, times);
  for (const std::size_t place : expired) {
    // A schedule deletes neither its newest snapshot nor one that somebody took.
    MENDFS_ASSERT(place + 1 < taken.size() && taken[place].is_scheduled);
    const Duration left = std::max(kept_for(schedule, times, place) - clock_.age(Series::Inodes, taken[place].id),
                                   keeper_.hold_left(taken[place]));
    if (left > Duration::zero()) {
      next_expiry_ = std::min<Time>(next_expiry_, leading_.loop.now() + left);
      continue;
    }
    MENDFS_CO_TRY_VOID(co_await keeper_.remove(taken[place]));
  }
  co_return done;
}

}  // namespace mendfs::metaserver
