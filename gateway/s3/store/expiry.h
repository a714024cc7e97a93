// Removes the multipart uploads that have got no part for a week: at the start and then every hour, in the buckets of
// all users. A wall clock can be wrong, so gateways must also have run for that week. They keep the count in the
// upload's folder, where it outlasts a restart. Loop thread only.
#pragma once

#include <map>

#include "base/logger.h"
#include "env/job.h"
#include "gateway/files/account.h"

namespace mendfs::gateway::s3 {

class Expiry {
 public:
  Expiry(JobRunner& jobs, Tree& tree, Accounts& accounts, Logger& log);
  void start() { job_.start(); }

 private:
  /// At the time `at`, a folder had been seen with this mtime for `length`.
  struct Idle {
    WallTime mtime = 0;
    Duration length{};
    Time at{};
  };

  Task<Result<Progress>> step();
  Task<void> sweep(Account account, Progress* progress);
  Task<Duration> count_idle_time(protocol::Attributes folder);

  Tree& tree_;
  Accounts& accounts_;
  Logger& log_;
  std::map<InodeNumber, Idle> last_round_;
  std::map<InodeNumber, Idle> this_round_;
  Job job_;
};

}  // namespace mendfs::gateway::s3
