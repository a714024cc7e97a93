// Gives up ranges of which no complete copy is left, so that their blocks read as errors and writes go on. Loop thread
// only.
#pragma once

#include <vector>

#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

class LostRanges {
 public:
  LostRanges(Leading& leading, Heartbeats& heartbeats) : leading_(leading), heartbeats_(heartbeats) {}

  /// From now on, the ranges that RingWatch::newly_lost() names are declared lost.
  void start() { scope_.spawn(run()); }
  /// Fails with Refused if a holder of one of the ranges is complete, still looks for a source, or does not answer.
  Task<Result<void>> declare(std::vector<Range> ranges);

 private:
  Task<void> run();

  Leading& leading_;
  Heartbeats& heartbeats_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
