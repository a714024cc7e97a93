// How right the clock of this machine is: by the time servers that were named, if any, else as the kernel knows. Loop
// thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "env/clock_sync.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"

namespace mendfs::gateway {

struct ClockOptions {
  std::vector<Address> time_servers;
  std::function<ClockSync()> ask_kernel;
  /// How far a time server's clock is ahead of ours, in nanoseconds. Errors as sntp_lead().
  std::function<Task<Result<WallTime>>(Address server)> ask_server;
};

class ClockWatch {
 public:
  ClockWatch(Loop& loop, Logger& log, ClockOptions options) : loop_(loop), log_(log), options_(std::move(options)) {}

  /// Asks the time servers every minute from now on: less often, or no more, those that say so.
  void start();
  ClockSync now() const;

 private:
  struct TimeServer {
    Address address;
    std::uint32_t asked_every = 1;  // rounds
    std::uint32_t rounds_to_wait = 1;
    bool has_refused = false;
  };
  Task<void> run();
  Task<Result<WallTime>> ask(TimeServer* server);

  Loop& loop_;
  Logger& log_;
  const ClockOptions options_;
  std::optional<Time> measured_;
  double offset_ms_ = 0;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::gateway
