// Lets a coroutine wait for work that would hold up the loop. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "env/threads.h"

namespace mendfs::gateway {

/// Runs `work` on another core and returns its result. `work` must own all that it uses, since it goes on if the waiter
/// is destroyed.
template <class T>
Task<T> beside_loop(Loop& loop, Threads& threads, std::function<T()> work) {
  auto done = make_promise<Unit>(loop);
  auto result = std::make_shared<std::optional<T>>();
  threads.run([result, job = std::move(work)] { result->emplace(job()); }, [promise = done.first] { promise.set({}); });
  (void)co_await done.second;
  co_return std::move(**result);
}

}  // namespace mendfs::gateway
