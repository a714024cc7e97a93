// Retry: tries something until it works. It knows how long to pause between two attempts, when to give up, and why the
// last attempt failed. While somebody waits for it, the wait log says so.
//
//   Retry retry(loop, &waits, "fsync", inode, timeout, blame);
//   for (;;) {
//     if (retry.is_over()) co_return retry.error("not synced in time");
//     ... try, and return what came of it ...
//     retry.failed(answer.error().message);
//     co_await retry.pause();
//   }
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/error.h"
#include "client/base/wait_log.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

/// How long one attempt may take, of which `waited` is over when a mount has a timeout (zero: none).
inline Duration attempt_limit(Duration longest, Duration timeout, Duration waited) {
  if (timeout == Duration::zero()) return longest;
  return std::clamp<Duration>(timeout - waited, Duration::zero(), longest);
}

class Retry {
 public:
  /// On whom it waits, with the reason of the last failure.
  using Blame = std::function<WaitLog::Blame(const std::string& reason)>;

  /// Nobody waits for it, so it goes on for ever and is not logged.
  explicit Retry(Loop& loop) : loop_(loop) {}
  /// `what` and `inode` are for the log. `timeout` zero: for ever. `log` null: as if nobody waited.
  Retry(Loop& loop, WaitLog* log, const char* what, InodeNumber inode, Duration timeout, Blame blame) : loop_(loop) {
    if (log == nullptr) return;
    timeout_ = timeout;
    blame_ = std::move(blame);
    wait_.emplace(*log, what, inode, [this] { return blame_(reason_); });
  }
  Retry(const Retry&) = delete;
  Retry& operator=(const Retry&) = delete;

  /// It has been tried for as long as the mount's timeout allows.
  bool is_over() const { return timeout_ > Duration::zero() && wait_->waited() >= timeout_; }
  /// Until when the next attempt may take, if it may take `longest` at most.
  Time deadline(Duration longest) const {
    return loop_.now() + attempt_limit(longest, timeout_, wait_ ? wait_->waited() : Duration::zero());
  }

  void failed(std::string reason) { reason_ = std::move(reason); }
  const std::string& reason() const { return reason_; }
  /// For whoever waited in vain: `what` went wrong, and why.
  Error error(const std::string& what, ErrorCode code = ErrorCode::Io) const { return {code, what + ": " + reason_}; }

  /// kRetryBackoffMin, doubled each time up to kRetryBackoffMax.
  Task<void> pause() { return sleep_until(loop_, end_of_pause()); }
  /// The same for whoever waits for something else, too.
  Time end_of_pause() {
    const Duration pause = next_pause_;
    next_pause_ = std::min<Duration>(next_pause_ * 2, timing::kRetryBackoffMax);
    return loop_.now() + pause;
  }
  Duration next_pause() const { return next_pause_; }
  /// An attempt has worked, and the next failure is a new one.
  void worked() { next_pause_ = timing::kRetryBackoffMin; }

 private:
  Loop& loop_;
  Duration timeout_{0};
  Duration next_pause_ = timing::kRetryBackoffMin;
  std::string reason_ = "no answer yet";
  Blame blame_;
  std::optional<WaitLog::Entry> wait_;
};

}  // namespace mendfs::client
