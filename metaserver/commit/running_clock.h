// Says when a time is over. A wall clock can be wrong, now or when a thing was made. So a time is over only when the
// filesystem has also run for so long (namespace/records/running_time.h). Whatever deletes by age asks here.
//
// The leader counts, and logs the count now and then. The next leader goes on from there. Exists while this
// metaserver leads. Loop thread only.
#pragma once

#include <cstdint>

#include "env/loop.h"
#include "env/task.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/running_time.h"

namespace mendfs::metaserver {

/// When a thing was made, such as {Series::Epochs, context.epoch, context.time}.
struct Moment {
  Series series = Series::Epochs;
  std::uint64_t number = 0;
  WallTime time = 0;
};

class RunningClock {
 public:
  RunningClock(Loop& loop, Namespace& names, Submitter& submitter, const ReadOnlyMode& read_only)
      : loop_(loop), names_(names), submitter_(submitter), read_only_(read_only) {}

  /// Until this is called, everything has the age zero.
  void start() { scope_.spawn(run()); }

  /// Measures by the running time alone. An age may fall a little, as under a new leader: log a decision that has to
  /// last.
  Duration age(Series series, std::uint64_t number) const { return time_.age(series, number); }
  /// For how long the filesystem has run until this moment. This may fall a little, too.
  Duration ran() const;
  /// Returns what is left of `duration`, by the clock that leaves more, or zero if it is over.
  Duration left(Duration duration, const Moment& since) const;
  bool has_passed(Duration duration, const Moment& since) const { return left(duration, since) == Duration::zero(); }

 private:
  Task<void> run();
  Task<void> keep_logging();

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  const ReadOnlyMode& read_only_;
  RunningTime time_;               // what was logged, and this leader's own time since
  Time counted_at_ = Time::max();  // `time_` is as of then
  Scope scope_;                    // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
