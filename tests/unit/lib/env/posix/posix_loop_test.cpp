#include "env/posix/system/posix_loop.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <csignal>
#include <string_view>
#include <thread>
#include <vector>

#include "env/posix/system/file_descriptor.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

using namespace std::chrono_literals;

TEST_CASE("posted work runs in order, and what it posts runs after it", "[posix]") {
  PosixLoop loop;
  std::vector<int> order;
  loop.post([&] {
    order.push_back(1);
    loop.post([&] {
      order.push_back(3);
      loop.stop();
    });
  });
  loop.post([&] { order.push_back(2); });
  loop.run();
  CHECK(order == std::vector<int>{1, 2, 3});
}

TEST_CASE("timers run in the order of their times, and a cancelled one never", "[posix]") {
  PosixLoop loop;
  std::vector<int> order;
  const Time now = loop.now();
  loop.call_at(now + 20ms, [&] {
    order.push_back(2);
    loop.stop();
  });
  const TimerId cancelled = loop.call_at(now + 5ms, [&] { order.push_back(9); });
  loop.call_at(now + 10ms, [&] {
    order.push_back(1);
    CHECK(loop.now() >= now + 10ms);
  });
  loop.cancel(cancelled);
  loop.cancel(cancelled);
  loop.run();
  CHECK(order == std::vector<int>{1, 2});
}

TEST_CASE("after a standstill what has arrived goes before the timers that are due", "[posix]") {
  PosixLoop loop;
  std::vector<int> order;
  loop.call_at(loop.now() + 1ms, [&] {
    order.push_back(2);
    loop.stop();
  });
  loop.post([&] {
    std::thread([&] { loop.post_from_thread([&] { order.push_back(1); }); }).join();
    const Time end = loop.now() + 2ms;
    while (loop.now() < end) {
    }
  });
  loop.run();
  CHECK(order == std::vector<int>{1, 2});
}

void post_for_ever(PosixLoop& loop, bool& enough) {
  if (!enough) loop.post([&] { post_for_ever(loop, enough); });
}

TEST_CASE("work that posts itself for ever starves neither timers nor other threads", "[posix]") {
  PosixLoop loop;
  bool enough = false;
  post_for_ever(loop, enough);
  bool timer_ran = false;
  bool thread_ran = false;
  const auto stop_when_both = [&] {
    enough = timer_ran && thread_ran;
    if (enough) loop.stop();
  };
  loop.call_at(loop.now() + 1ms, [&] {
    timer_ran = true;
    stop_when_both();
  });
  std::thread other([&] {
    loop.post_from_thread([&] {
      thread_ran = true;
      stop_when_both();
    });
  });
  loop.run();
  other.join();
  CHECK((timer_ran && thread_ran));
}

TEST_CASE("what is short runs between pieces of long work", "[posix]") {
  PosixLoop loop;
  std::vector<int> order;
  loop.post_long([&] {
    order.push_back(1);
    loop.post([&] { order.push_back(2); });
  });
  loop.post_long([&] {
    order.push_back(3);
    loop.stop();
  });
  loop.run();
  CHECK(order == std::vector<int>{1, 2, 3});
}

TEST_CASE("long work gets its turn also when there is always something short to do", "[posix]") {
  PosixLoop loop;
  bool enough = false;
  post_for_ever(loop, enough);
  bool long_ran = false;
  loop.post_long([&] {
    long_ran = enough = true;
    loop.stop();
  });
  loop.run();
  CHECK(long_ran);
}

TEST_CASE("SIGTERM and SIGINT become callbacks on the loop", "[posix]") {
  PosixLoop loop;
  int count = 0;
  loop.on_terminate([&] {
    if (++count == 1) {
      std::raise(SIGINT);
    } else {
      loop.stop();
    }
  });
  loop.post([] { std::raise(SIGTERM); });
  loop.run();
  CHECK(count == 2);
}

TEST_CASE("a coroutine sleeps on the real clock", "[posix]") {
  PosixLoop loop;
  struct Sleeper {
    static Task<Time> run(PosixLoop* loop) {
      co_await sleep_for(*loop, 5ms);
      co_return loop->now();
    }
  };
  const Time begin = loop.now();
  CHECK(run_to_end(loop, Sleeper::run(&loop)) - begin >= 5ms);
}

/// What a suspended machine does to the clocks of this process: the one that counts such time goes on by an hour at
/// once, the others do not. False: not allowed here.
bool sleep_an_hour() {
  constexpr std::string_view kOffset = "boottime 3600 0";
  if (::geteuid() != 0 && ::unshare(CLONE_NEWUSER) != 0) return false;
  if (::unshare(CLONE_NEWTIME) != 0) return false;
  const FileDescriptor offsets(::open("/proc/self/timens_offsets", O_WRONLY | O_CLOEXEC));
  if (::write(offsets.get(), kOffset.data(), kOffset.size()) < 0) return false;
  const FileDescriptor clocks(::open("/proc/self/ns/time_for_children", O_RDONLY | O_CLOEXEC));
  return ::setns(clocks.get(), CLONE_NEWTIME) == 0;
}

constexpr int kNotAllowed = 77;

/// The exit code of a process of its own.
int sleep_past_a_timer() {
  ::alarm(10);
  PosixLoop loop;
  int exit_code = 1;
  const Time begin = loop.now();
  loop.call_at(begin + 30min, [&] {
    exit_code = loop.now() - begin >= 1h ? 0 : 2;
    loop.stop();
  });
  loop.call_at(begin + 1ms, [&] {
    if (sleep_an_hour()) return;
    exit_code = kNotAllowed;
    loop.stop();
  });
  loop.run();
  return exit_code;
}

TEST_CASE("time goes on while the machine sleeps, and a timer that came due runs when it wakes", "[posix]") {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(sleep_past_a_timer());
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  if (WIFEXITED(status) && WEXITSTATUS(status) == kNotAllowed) {
    WARN("not tried: this process may not have clocks of its own");
    return;
  }
  CHECK(status == 0);
}

}  // namespace
}  // namespace mendfs
