#include "client/session/load_reports.h"

#include <algorithm>
#include <utility>

#include "env/future.h"

namespace mendfs::client {
namespace {

bool tells_of_work(const protocol::LoadReport& report) {
  return std::any_of(report.users.begin(), report.users.end(), [](const protocol::UserLoad& load) {
    return load.recent != protocol::LoadAmounts() || load.waiting > 0;
  });
}

}  // namespace

Task<void> keep_reporting_load(Loop& loop, MetaClient& meta, LoadMeter& meter) {
  Time taken = loop.now();
  Time known_idle_until = Time::min();  // to the leader
  for (;;) {
    const Time now = loop.now();
    protocol::LoadReport report = meter.take(now - std::exchange(taken, now));
    const bool works = tells_of_work(report);
    if (works || now >= known_idle_until) {
      const auto answer = co_await meta.try_call(std::move(report), now + protocol::kIdleReportEvery);
      known_idle_until = answer.ok() && !works ? now + protocol::kIdleReportEvery : now;
    }
    co_await sleep_until(loop, now + protocol::kLoadReportEvery);
  }
}

}  // namespace mendfs::client
