// Runs some tasks side by side, and keeps their first error. Destroying it ends them. Loop thread only.
#pragma once

#include <cstddef>
#include <utility>

#include "base/error.h"
#include "env/future.h"
#include "env/task.h"

namespace mendfs::mirror {

class Jobs {
 public:
  static constexpr std::size_t kAtOnce = 64;

  explicit Jobs(Loop& loop) : ended_(loop) {}

  /// Waits until there is room, and starts it. After an error it starts nothing, and returns that.
  Task<Result<void>> start(Task<Result<void>> job) {
    MENDFS_CO_TRY_VOID(co_await until_at_most(kAtOnce - 1));
    ++running_;
    scope_.spawn(run(std::move(job)));
    co_return Result<void>();
  }
  Task<Result<void>> until_done() { return until_at_most(0); }
  /// Waits until one more has ended. Requires: one is running.
  Task<Result<void>> until_one_ends() {
    if (first_error_.ok()) (void)co_await ended_.next();
    co_return first_error_;
  }

 private:
  Task<Result<void>> until_at_most(std::size_t count) {
    while (running_ > count && first_error_.ok()) (void)co_await ended_.next();
    co_return first_error_;
  }
  Task<void> run(Task<Result<void>> job) {
    Result<void> result = co_await std::move(job);
    if (first_error_.ok()) first_error_ = std::move(result);
    --running_;
    ended_.notify_all();
  }

  std::size_t running_ = 0;
  Result<void> first_error_;
  Signal ended_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::mirror
