// Calls to the metaserver that leads. It is followed: when another one leads, the calls under way end without an
// answer, to be made again there. Whoever leads is asked for after a call has failed, and while one waits for a
// metaserver that says nothing: a leader that hangs is left as one that has died. Loop thread only.
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/logger.h"
#include "client/base/retry.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "protocol/meta/metaservers.h"

namespace mendfs::client {

class LeaderCalls {
 public:
  /// `metaservers`: any members of the group, one at least.
  LeaderCalls(Loop& loop, Network& network, Logger& log, std::vector<Address> metaservers);

  /// How long the answer may take while all is well.
  enum class Answer { Soon, Late };
  /// One attempt. OutcomeUnknown also when another metaserver leads since.
  Task<Result<std::string>> post(std::string method, std::string packed, Time deadline, Answer answer);
  /// After a failed attempt, before which changes() was `before`: waits as `retry` says, but not longer than until
  /// another metaserver leads.
  Task<void> pause(Retry* retry, std::uint64_t before);
  /// How often another metaserver, or another start of it, has begun to lead.
  std::uint64_t changes() const { return changes_; }

  /// Looks who leads, and hears who the members are.
  void look();
  protocol::Metaservers& metaservers() { return metaservers_; }
  const protocol::Metaservers& metaservers() const { return metaservers_; }

 private:
  struct Attempt {
    Promise<Unit> over;
    Answer answer;
  };
  class Listed;

  Task<void> find();
  Task<void> watch_for_silence();

  Loop& loop_;
  Network& network_;
  Logger& log_;
  protocol::Metaservers metaservers_;
  std::list<Attempt> attempts_;
  Time heard_{};
  std::uint64_t changes_ = 0;
  Signal changed_;
  bool is_looking_ = false;
  bool is_watching_ = false;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::client
