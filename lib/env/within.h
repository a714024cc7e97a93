// Ends a wait for the filesystem's servers, which would else last for as long as they are away.
#pragma once

#include <optional>
#include <utility>

#include "base/error.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs {

namespace detail {
template <class T>
Task<void> tell(Task<Result<T>> operation, Promise<Result<T>> done) {
  done.set(co_await std::move(operation));
}
}  // namespace detail

/// The operation's result, or Unavailable after `max`. What was asked of the servers by then may still happen.
template <class T>
Task<Result<T>> within(Loop& loop, Duration max, Task<Result<T>> operation) {
  auto pair = make_promise<Result<T>>(loop);
  Scope scope;
  scope.spawn(detail::tell(std::move(operation), pair.first));
  std::optional<Result<T>> result = co_await pair.second.until(loop.now() + max);
  if (!result) co_return Error{ErrorCode::Unavailable, "a server of the filesystem does not answer; try again"};
  co_return std::move(*result);
}

}  // namespace mendfs
