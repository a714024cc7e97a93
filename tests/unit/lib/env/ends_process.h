// For tests of what must not go on.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <exception>
#include <functional>

namespace mendfs {

/// Whether `work` calls std::terminate(). It runs in a copy of this process.
inline bool ends_process(const std::function<void()>& work) {
  constexpr int kTerminated = 86;
  const pid_t child = ::fork();
  if (child == 0) {
    std::set_terminate([] { ::_exit(kTerminated); });
    work();
    ::_exit(0);
  }
  int status = 0;
  return ::waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == kTerminated;
}

}  // namespace mendfs
