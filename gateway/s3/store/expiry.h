// Removes the multipart uploads that have got no part for a week: at the start and then every hour, in the buckets of
// all users. Loop thread only.
#pragma once

#include "base/logger.h"
#include "gateway/files/account.h"

namespace mendfs::gateway::s3 {

class Expiry {
 public:
  Expiry(Tree& tree, Accounts& accounts, Logger& log) : tree_(tree), accounts_(accounts), log_(log) {}
  void start() { scope_.spawn(run()); }

 private:
  Task<void> run();
  Task<void> sweep(Account account);

  Tree& tree_;
  Accounts& accounts_;
  Logger& log_;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::gateway::s3
