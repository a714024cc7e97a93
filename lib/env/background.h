// Work that goes on when nobody waits for it any more. Its owner ends it before anything that it uses. Loop thread
// only.
#pragma once

#include <utility>

#include "base/error.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs {

class Background {
 public:
  explicit Background(Loop& loop) : loop_(loop) {}

  void spawn(Task<void> work) { scope_.spawn(std::move(work)); }
  /// Waits for the work, which runs to its end even if the caller is destroyed.
  template <class T>
  Task<Result<T>> run(Task<Result<T>> work) {
    auto [promise, future] = make_promise<Result<T>>(loop_);
    scope_.spawn(finish(std::move(work), promise));
    co_return co_await future;
  }
  void cancel_all() { scope_.cancel_all(); }

 private:
  template <class T>
  static Task<void> finish(Task<Result<T>> work, Promise<Result<T>> done) {
    done.set(co_await std::move(work));
  }

  Loop& loop_;
  Scope scope_;
};

}  // namespace mendfs
