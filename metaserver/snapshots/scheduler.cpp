#include "metaserver/snapshots/scheduler.h"

#include <map>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/page_size.h"
#include "metaserver/snapshots/schedule.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kSchedulesAtOnce = 64;
constexpr Duration kClockLookEvery = std::chrono::seconds(1);
constexpr Duration kScheduleRetryAfter = std::chrono::seconds(20);

std::vector<WallTime> times_of(const std::vector<SnapshotRecord>& snapshots) {
  std::vector<WallTime> times;
  times.reserve(snapshots.size());
  for (const SnapshotRecord& snapshot : snapshots) times.push_back(snapshot.time);
  return times;
}

}  // namespace

Task<Result<void>> Scheduler::set(SetSchedule command) {
  MENDFS_CO_TRY_VOID(co_await leading_.commit_durable(command));
  const Result<void> followed = co_await follow(command.folder);
  if (!followed.ok()) done_until_ = 0;
  co_return Result<void>();
}

Task<void> Scheduler::run() {
  while (!leading_.submitter.failure()) {
    const WallTime end = next_hour(leading_.loop.wall_now());
    if (leading_.loop.now() >= next_expiry_) {
      next_expiry_ = Time::max();
      done_until_ = 0;
    }
    bool is_done = true;
    if (!leading_.read_only.is_on() && std::exchange(done_until_, end) != end) is_done = co_await follow_all();
    if (!is_done) done_until_ = 0;
    co_await sleep_for(leading_.loop, is_done ? kClockLookEvery : kScheduleRetryAfter);
  }
}

Task<bool> Scheduler::follow_all() {
  bool is_done = true;
  for (InodeNumber after = 0;;) {
    const Result<std::map<InodeNumber, protocol::Schedule>> page =
        leading_.names.schedules(after, page_size(kSchedulesAtOnce));
    if (!page.ok() || page->empty()) co_return is_done;
    after = page->rbegin()->first;
    for (const auto& entry : *page) {
      co_await turn_for_long(leading_.loop);
      const Result<void> followed = co_await follow(entry.first);
      if (followed.ok()) continue;
      is_done = false;
      leading_.env.log.warn("a scheduled snapshot is late folder={} reason=\"{}\"", entry.first,
                            followed.error().message);
    }
  }
}

Result<std::vector<SnapshotRecord>> Scheduler::scheduled_of(InodeNumber folder) {
  MENDFS_TRY(std::vector<SnapshotRecord> own, leading_.names.snapshots_of(folder));
  std::erase_if(own, [](const SnapshotRecord& snapshot) { return !snapshot.is_scheduled; });
  return own;
}

Task<Result<void>> Scheduler::follow(InodeNumber folder) {
  const Mutex::Lock lock = co_await turn_.lock();
  MENDFS_CO_TRY(const protocol::Schedule schedule, leading_.names.schedule(folder));
  if (schedule.count() == 0) co_return Result<void>();
  MENDFS_CO_TRY(std::vector<SnapshotRecord> taken, scheduled_of(folder));
  Result<void> done;
  if (is_snapshot_due(schedule, times_of(taken), leading_.loop.wall_now())) {
    TakeSnapshot command{folder, scheduled_name(leading_.loop.wall_now()), true};
    const Result<SnapshotId> id = co_await keeper_.take(std::move(command));
    if (id.code() == ErrorCode::NotFound || id.code() == ErrorCode::StaleHandle) {
      Command::Body body = SetSchedule{folder, {}};
      co_return co_await leading_.commit(std::move(body));
    }
    // What has expired may be what is in the way.
    if (!id.ok()) done = id.error();
    if (id.ok()) MENDFS_CO_TRY_VOID(co_await keeper_.until_shown(*id));
    MENDFS_CO_TRY(taken, scheduled_of(folder));
  }
  // No snapshot goes for one that cannot be read yet.
  const auto is_pending = [](const SnapshotRecord& snapshot) { return snapshot.state == SnapshotState::Pending; };
  if (std::erase_if(taken, is_pending) > 0) done = Error{ErrorCode::Unavailable, "it waits for a dataserver"};
  const std::vector<WallTime> times = times_of(taken);
  const std::vector<std::size_t> expired = expired_snapshots(schedule, times);
  for (const std::size_t place : expired) {
    // A schedule deletes neither its newest snapshot nor one that somebody took.
    MENDFS_ASSERT(place + 1 < taken.size() && taken[place].is_scheduled);
    const Duration left = kept_for(schedule, times, place) - clock_.age(Series::Inodes, taken[place].id);
    if (left > Duration::zero()) {
      next_expiry_ = std::min<Time>(next_expiry_, leading_.loop.now() + left);
      continue;
    }
    MENDFS_CO_TRY_VOID(co_await keeper_.remove(taken[place].id));
  }
  co_return done;
}

}  // namespace mendfs::metaserver
