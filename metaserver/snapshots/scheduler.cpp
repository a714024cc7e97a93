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
  const Result<Outcome> outcome = co_await submitter_.submit_durable(command);
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  const Result<void> followed = co_await follow(command.folder);
  if (!followed.ok()) done_until_ = 0;
  co_return Result<void>();
}

Task<void> Scheduler::run() {
  while (!submitter_.failure()) {
    const WallTime end = next_hour(env_.loop.wall_now());
    if (env_.loop.now() >= next_expiry_) {
      next_expiry_ = Time::max();
      done_until_ = 0;
    }
    bool is_done = true;
    if (!read_only_.is_on() && std::exchange(done_until_, end) != end) is_done = co_await follow_all();
    if (!is_done) done_until_ = 0;
    co_await sleep_for(env_.loop, is_done ? kClockLookEvery : kScheduleRetryAfter);
  }
}

Task<bool> Scheduler::follow_all() {
  bool is_done = true;
  for (InodeNumber after = 0;;) {
    const Result<std::map<InodeNumber, protocol::Schedule>> page =
        submitter_.checked(names_.schedules(after, page_size(kSchedulesAtOnce)));
    if (!page.ok() || page->empty()) co_return is_done;
    after = page->rbegin()->first;
    for (const auto& entry : *page) {
      co_await turn_for_long(env_.loop);
      const Result<void> followed = co_await follow(entry.first);
      if (followed.ok()) continue;
      is_done = false;
      env_.log.warn("a scheduled snapshot is late folder={} reason=\"{}\"", entry.first, followed.error().message);
    }
  }
}

Result<std::vector<SnapshotRecord>> Scheduler::scheduled_of(InodeNumber folder) {
  MENDFS_TRY(std::vector<SnapshotRecord> own, submitter_.checked(names_.snapshots_of(folder)));
  std::erase_if(own, [](const SnapshotRecord& snapshot) { return !snapshot.is_scheduled; });
  return own;
}

Task<Result<void>> Scheduler::follow(InodeNumber folder) {
  const Mutex::Lock lock = co_await turn_.lock();
  MENDFS_CO_TRY(const protocol::Schedule schedule, submitter_.checked(names_.schedule(folder)));
  if (schedule.count() == 0) co_return Result<void>();
  MENDFS_CO_TRY(std::vector<SnapshotRecord> taken, scheduled_of(folder));
  Result<void> done;
  if (is_snapshot_due(schedule, times_of(taken), env_.loop.wall_now())) {
    TakeSnapshot command{folder, scheduled_name(env_.loop.wall_now()), true};
    const Result<SnapshotId> id = co_await keeper_.take(std::move(command));
    if (id.code() == ErrorCode::NotFound || id.code() == ErrorCode::StaleHandle) {
      Command::Body body = SetSchedule{folder, {}};
      const Result<Outcome> ended = co_await submitter_.submit(std::move(body));
      co_return refusal_of(ended);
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
      next_expiry_ = std::min<Time>(next_expiry_, env_.loop.now() + left);
      continue;
    }
    MENDFS_CO_TRY_VOID(co_await keeper_.remove(taken[place].id));
  }
  co_return done;
}

}  // namespace mendfs::metaserver
