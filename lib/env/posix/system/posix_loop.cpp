#include "env/posix/system/posix_loop.h"

#include <sched.h>
#include <time.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>

namespace mendfs {
namespace {

namespace asio = boost::asio;

/// Callbacks run in a row before sockets and timers get their turn again.
constexpr int kBatchMax = 256;
/// The same of what comes from sockets and files: more than a server has connections.
constexpr int kNewsMax = 2048;
/// So often in a row what is short goes before what takes long.
constexpr int kShortTurnsMax = 8;
/// The kernel's wait for sockets is counted in whole milliseconds: so short a time passes sooner without it.
constexpr auto kSleepMin = std::chrono::microseconds(20);

/// The steady clock stands still while the machine is suspended, and leases and licences would not run out. This one
/// goes on, and takes no longer to read.
struct BootClock {
  using duration = Duration;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<BootClock>;
  static constexpr bool is_steady = true;

  static time_point now() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return time_point(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
  }
};

}  // namespace

struct PosixLoop::Parts {
  // Only the loop thread runs it, while others may post to it: the hint saves wake-ups and keeps the locks.
  asio::io_context context{1};
  asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
  asio::signal_set signals{context};
  std::function<void()> terminate_handler;

  std::deque<std::function<void()>> ready;
  std::deque<std::function<void()>> long_ones;
  int short_turns = 0;  // since one of those ran

  std::map<std::pair<Time, TimerId>, std::function<void()>> timers;
  std::unordered_map<TimerId, Time> timer_times;
  TimerId last_timer = 0;
};

PosixLoop::PosixLoop(Duration look_for) : look_for_(look_for), parts_(std::make_unique<Parts>()) {
  std::signal(SIGPIPE, SIG_IGN);
}
PosixLoop::~PosixLoop() = default;

Time PosixLoop::now() const { return BootClock::now().time_since_epoch(); }

WallTime PosixLoop::wall_now() const {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

void PosixLoop::post(std::function<void()> work) { parts_->ready.push_back(std::move(work)); }

void PosixLoop::run_ready() {
  for (int i = 0; i < kBatchMax && !parts_->ready.empty() && !parts_->context.stopped(); ++i) {
    const std::function<void()> work = std::move(parts_->ready.front());
    parts_->ready.pop_front();
    work();
  }
}

void PosixLoop::post_long(std::function<void()> work) { parts_->long_ones.push_back(std::move(work)); }

void PosixLoop::run_long() {
  parts_->short_turns = 0;
  const std::function<void()> work = std::move(parts_->long_ones.front());
  parts_->long_ones.pop_front();
  work();
}

void PosixLoop::post_from_thread(std::function<void()> work) { asio::post(parts_->context, std::move(work)); }

TimerId PosixLoop::call_at(Time when, std::function<void()> work) {
  const TimerId id = ++parts_->last_timer;
  parts_->timers.emplace(std::pair(when, id), std::move(work));
  parts_->timer_times.emplace(id, when);
  return id;
}

void PosixLoop::cancel(TimerId timer) {
  const auto found = parts_->timer_times.find(timer);
  if (found == parts_->timer_times.end()) return;
  parts_->timers.erase({found->second, timer});
  parts_->timer_times.erase(found);
}

void PosixLoop::run_due_timers() {
  // Those that come due while these run wait for their turn after the sockets'.
  const Time due = now();
  while (!parts_->timers.empty() && parts_->timers.begin()->first.first <= due && !parts_->context.stopped()) {
    auto node = parts_->timers.extract(parts_->timers.begin());
    parts_->timer_times.erase(node.key().second);
    node.mapped()();
  }
}

void PosixLoop::run() {
  parts_->context.restart();
  while (!parts_->context.stopped()) {
    run_ready();
    const Time earliest = parts_->timers.empty() ? Time::max() : parts_->timers.begin()->first.first;
    const Time began = now();
    if (earliest <= began) {
      // After a standstill the answers that have arrived go before the timers that would give them up.
      run_news(kNewsMax);
      run_ready();
      run_due_timers();
    } else if (!parts_->long_ones.empty()) {
      const bool is_quiet = !run_news(1) && parts_->ready.empty();
      if (is_quiet || ++parts_->short_turns >= kShortTurnsMax) run_long();
    } else if (parts_->ready.empty() && earliest > began + kSleepMin) {
      // What the callback of a socket posts runs right behind it, before Asio asks the kernel for news.
      wait_for_news(earliest);
    } else {
      run_news(kNewsMax);
    }
  }
}

/// What has come from outside, at most so many callbacks; whether there was any. Asio's poll() would go on for as long
/// as more comes.
bool PosixLoop::run_news(int max) {
  int count = 0;
  while (count < max && parts_->context.poll_one() > 0) ++count;
  return count > 0;
}

/// Whether there was any. To yield while somebody waits for the core is to give a whole turn away, for an answer that
/// is there in a moment.
bool PosixLoop::look_for_news() {
  if (parts_->context.poll_one() > 0) return true;
  const Time give_up = now() + look_for_;
  while (!demand_.is_high() && now() < give_up) {
    ::sched_yield();
    if (parts_->context.poll_one() > 0) return true;
  }
  return false;
}

/// Until `end` at the latest.
void PosixLoop::wait_for_news(Time end) {
  if (look_for_ > Duration::zero() && look_for_news()) return;
  // Without a timer of the kernel's, which would cost a system call whenever another time is the earliest, and wake the
  // thread for those that were cancelled.
  if (end == Time::max()) {
    parts_->context.run_one();
  } else {
    // The kernel's wait stands still with the machine. Asio looks at the clock each second, so that timers that came
    // due meanwhile run within one; what must not be done too late compares times itself.
    parts_->context.run_one_until(BootClock::time_point(end));
  }
}

void PosixLoop::stop() { parts_->context.stop(); }

void PosixLoop::on_terminate(std::function<void()> handler) {
  parts_->terminate_handler = std::move(handler);
  parts_->signals.cancel();
  boost::system::error_code ignored;  // fails only for signals that cannot be caught
  parts_->signals.add(SIGTERM, ignored);
  parts_->signals.add(SIGINT, ignored);
  wait_for_signal();
}

void PosixLoop::wait_for_signal() {
  parts_->signals.async_wait([this](const boost::system::error_code& error, int /*signal*/) {
    if (error) return;
    parts_->terminate_handler();
    wait_for_signal();
  });
}

asio::io_context& PosixLoop::context() { return parts_->context; }

}  // namespace mendfs
