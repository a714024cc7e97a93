#include "env/exceptions.h"

#include <catch2/catch.hpp>
#include <coroutine>
#include <memory>
#include <stdexcept>

#include "tests/unit/lib/env/ends_process.h"

namespace mendfs {
namespace {

/// Waits until the test resumes it.
struct Pause {
  bool await_ready() const { return false; }
  void await_suspend(std::coroutine_handle<> handle) const { *paused = handle; }
  void await_resume() const {}
  std::coroutine_handle<>* paused;
};

/// Throws at once, or after a pause if there is one.
Task<int> throwing(Pause* pause, std::shared_ptr<int> held) {
  if (pause != nullptr) co_await *pause;
  if (held) throw std::length_error("too long");
  co_return 0;
}

Task<void> passing_on(Pause* pause, std::shared_ptr<int> held) {
  const std::shared_ptr<int> local = std::move(held);
  (void)co_await throwing(pause, local);
}

Task<void> catching(Task<void> task, Error* caught) {
  try {
    co_await std::move(task);
  } catch (const std::exception& exception) {
    *caught = error_from_exception(exception);
  }
}

TEST_CASE("an exception reaches whoever awaits the task, and all frames on its way are released", "[exceptions]") {
  const bool pauses = GENERATE(false, true);
  std::coroutine_handle<> paused;
  Pause pause{&paused};
  const auto held = std::make_shared<int>();
  Error caught;
  Scope scope;
  scope.spawn(catching(passing_on(pauses ? &pause : nullptr, held), &caught));
  if (pauses) paused.resume();
  CHECK(caught.message.ends_with("too long"));
  CHECK(scope.empty());
  CHECK(held.use_count() == 1);
}

TEST_CASE("an exception that nobody may catch ends the process", "[exceptions]") {
  const auto held = std::make_shared<int>();
  Error caught;
  CHECK_FALSE(ends_process([&] { Scope().spawn(catching(passing_on(nullptr, held), &caught)); }));
  CHECK(ends_process([&] { Scope().spawn(passing_on(nullptr, held)); }));
}

}  // namespace
}  // namespace mendfs
