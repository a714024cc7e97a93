// The running time, as far as it is logged (records/running_time.h).
#include <utility>

#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/trash.h"

namespace mendfs::metaserver {
namespace {

Result<RunningTime> load_running_time(State& state) {
  MENDFS_TRY(std::optional<RunningTime> time, state.get_record<RunningTime>(keys::running_time()));
  return std::move(time).value_or(RunningTime());
}

Result<TimeMark> mark_of_state(State& state, std::int64_t ran) {
  MENDFS_TRY(const Counters counters, load_counters(state));
  MENDFS_TRY(const TrashTotals trash, load_trash_totals(state));
  return TimeMark{ran, counters.epoch, counters.inode_high, trash.last_id, counters.fence_last};
}

}  // namespace

Result<RunningTime> Namespace::running_time() { return load_running_time(state_); }

Result<TimeMark> Namespace::time_mark(Duration ran) { return mark_of_state(state_, ran.count()); }

Body apply_body(Context& context, const LogRunningTime& command) {
  MENDFS_TRY(RunningTime time, load_running_time(context.state));
  MENDFS_TRY(const TimeMark now, mark_of_state(context.state, command.ran));
  time.advance(now);
  context.state.put_record(keys::running_time(), time);
  return done();
}

}  // namespace mendfs::metaserver
