#include "gateway/site/clock_watch.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include "env/future.h"

namespace mendfs::gateway {
namespace {

constexpr auto kAskEvery = std::chrono::seconds(60);
/// A day and a half, about the longest pause of RFC 5905.
constexpr std::uint32_t kAskedEveryMax = 2048;
/// What clocks drift at most, as adjtimex(2) assumes: 500 ppm.
constexpr double kDriftMsPerSecond = 0.5;

}  // namespace

void ClockWatch::start() {
  if (!options_.time_servers.empty()) scope_.spawn(run());
}

Task<Result<WallTime>> ClockWatch::ask(TimeServer* server) {
  Result<WallTime> lead = co_await options_.ask_server(server->address);
  if (lead.code() == ErrorCode::Busy) server->asked_every = std::min(2 * server->asked_every, kAskedEveryMax);
  if (lead.code() == ErrorCode::Refused) {
    server->has_refused = true;
    log_.warn("a time server refuses this machine, and is not asked again address={}", to_string(server->address));
  }
  server->rounds_to_wait = server->asked_every;
  co_return lead;
}

Task<void> ClockWatch::run() {
  std::vector<TimeServer> servers;
  for (const Address& address : options_.time_servers) servers.push_back({address});
  bool was_right = true;
  bool was_answered = true;
  for (;;) {
    std::vector<Task<Result<WallTime>>> questions;
    for (TimeServer& server : servers)
      if (!server.has_refused && --server.rounds_to_wait == 0) questions.push_back(ask(&server));
    const std::vector<Result<WallTime>> answers = co_await all_of(loop_, std::move(questions));
    std::vector<double> offsets;
    for (const Result<WallTime>& lead : answers)
      if (lead) offsets.push_back(-static_cast<double>(*lead) / 1e6);
    if (!answers.empty() && offsets.empty() && was_answered) log_.warn("no time server answers");
    if (!answers.empty()) was_answered = !offsets.empty();
    if (!offsets.empty()) {
      // One server that is wrong does not count among three.
      std::sort(offsets.begin(), offsets.end());
      offset_ms_ = offsets[offsets.size() / 2];
      measured_ = loop_.now();
      const bool is_right = std::abs(offset_ms_) <= kClockLeadMaxMs;
      if (!is_right && was_right) log_.warn("the clock of this machine is wrong offset_ms={:.0f}", offset_ms_);
      was_right = is_right;
    }
    co_await sleep_for(loop_, kAskEvery);
  }
}

ClockSync ClockWatch::now() const {
  if (!measured_) return options_.ask_kernel();
  ClockSync sync;
  sync.is_kept_right = std::abs(offset_ms_) <= kClockLeadMaxMs;
  sync.offset_ms = offset_ms_;
  sync.error_ms_max = std::chrono::duration<double>(loop_.now() - *measured_).count() * kDriftMsPerSecond;
  return sync;
}

}  // namespace mendfs::gateway
