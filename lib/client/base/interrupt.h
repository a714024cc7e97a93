// Ends a user's wait, never what it waits for.
//
// Every operation of Filesystem may be destroyed while it waits: bytes taken by a write stay queued, a change sent to
// the metaserver stays sent. So giving up a wait is destroying its frame, and one place does it for all of them.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "base/error.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

/// One request of a user. Shared by whoever runs it and whoever may interrupt it. Loop thread only.
class Interrupt {
 public:
  explicit Interrupt(Loop& loop) : changed_(loop) {}

  /// Nobody wants to wait any more. Only wakes: the wait ends soon after this call.
  void interrupt() {
    is_wanted_ = true;
    changed_.notify_all();
  }

  /// The operation's result, or Interrupted. `self` keeps this object alive meanwhile.
  template <class T>
  static Task<Result<T>> run(std::shared_ptr<Interrupt> self, Task<Result<T>> operation) {
    std::optional<Result<T>> result;
    Scope scope;
    scope.spawn(finish(self.get(), &result, std::move(operation)));
    while (!result.has_value()) {
      if (self->is_wanted_) co_return Error{ErrorCode::Interrupted, "the wait was given up"};
      auto changed = self->changed_.next();
      (void)co_await changed;
    }
    co_return std::move(*result);
  }

 private:
  template <class T>
  static Task<void> finish(Interrupt* self, std::optional<Result<T>>* result, Task<Result<T>> operation) {
    result->emplace(co_await std::move(operation));
    self->changed_.notify_all();
  }

  Signal changed_;
  bool is_wanted_ = false;
};

}  // namespace mendfs::client
