// How much the servers had to do in the last hour, and how long it took: what the dashboard's charts show. Loop thread
// only.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "base/call_times.h"
#include "env/loop.h"
#include "env/task.h"
#include "gateway/site/cluster.h"

namespace mendfs::gateway {

/// The time that so large a part of the calls did not exceed, in seconds; 0 for none. Pure.
double percentile(const CallTimes& calls, double part);
/// Calls since `last`; all of them if the server has started anew. Pure.
CallTimes since(const CallTimes& last, const CallTimes& now);

class History {
 public:
  History(Loop& loop, Cluster& cluster) : loop_(loop), cluster_(cluster) {}

  /// Looks at the servers every few seconds from now on.
  void start() { scope_.spawn(run()); }
  /// Samples with a later time than `after`, in seconds since 1970.
  Json tell(double after) const;

 private:
  enum Kind { kReads, kWrites, kNames, kKindCount };
  struct Sample {
    double time = 0;
    double seconds = 0;  // that it covers
    std::array<CallTimes, kKindCount> kinds;
  };
  Task<void> run();
  Task<void> take_sample();
  void add(const std::string& server, const CallTable& calls, Sample& sample);

  Loop& loop_;
  Cluster& cluster_;
  std::deque<Sample> samples_;
  std::set<std::string> servers_;          // that were looked at
  std::map<std::string, CallTimes> last_;  // by server and call
  Time looked_{0};
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::gateway
