// Work that would hold up the loop, as something to wait for. Loop thread only.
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

/// What `work` gives on another core. It owns all that it uses, since it goes on if the waiter is destroyed.
template <class T>
Task<T> beside_loop(Loop& loop, Threads& threads, std::function<T()> work) {
  auto done = make_promise<Unit>(loop);
  auto result = std::make_shared<std::optional<T>>();
  threads.run([result, job = std::move(work)] { result->emplace(job()); }, [promise = done.first] { promise.set({}); });
  (void)co_await done.second;
  co_return std::move(**result);
}

}  // namespace mendfs::gateway
