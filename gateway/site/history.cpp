#include "gateway/site/history.h"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "env/future.h"
#include "rpc/call_counts.h"

namespace mendfs::gateway {
namespace {

constexpr auto kLookEvery = std::chrono::seconds(5);
constexpr std::size_t kSampleCountMax = 720;  // an hour

constexpr const char* kKindNames[] = {"reads", "writes", "names"};

void add_times(CallTimes& sum, const CallTimes& more) {
  for (std::size_t i = 0; i < sum.counts.size(); ++i) sum.counts[i] += more.counts[i];
  sum.seconds += more.seconds;
  sum.bytes += more.bytes;
}

/// Some calls of mounts to the metaserver wait until something happens.
bool is_quick(const std::string& method) {
  return method.starts_with("fs.") && method != "fs.changes" && !method.starts_with("fs.await");
}

}  // namespace

double percentile(const CallTimes& calls, double part) {
  const double wanted = part * static_cast<double>(calls.count());
  double sum = 0;
  for (std::size_t i = 0; i < CallTimes::kSeconds.size(); ++i) {
    const auto count = static_cast<double>(calls.counts[i]);
    if (count > 0 && sum + count >= wanted) {
      const double begin = i == 0 ? 0 : CallTimes::kSeconds[i - 1];
      return begin + (CallTimes::kSeconds[i] - begin) * (wanted - sum) / count;
    }
    sum += count;
  }
  return calls.count() == 0 ? 0 : CallTimes::kSeconds.back();
}

CallTimes since(const CallTimes& last, const CallTimes& now) {
  CallTimes more = now;
  for (std::size_t i = 0; i < now.counts.size(); ++i) {
    if (now.counts[i] < last.counts[i]) return now;
    more.counts[i] -= last.counts[i];
  }
  more.seconds -= last.seconds;
  more.bytes -= last.bytes;
  return more;
}

void History::add(const std::string& server, const CallTable& calls, Sample& sample) {
  // Of what was before the first look, nobody knows when it was.
  const bool is_first_look = servers_.insert(server).second;
  for (const auto& [name, now] : calls) {
    std::optional<Kind> kind;
    if (name == "read") kind = kReads;
    if (name == "write" || name == "direct_write") kind = kWrites;
    if (is_quick(name)) kind = kNames;
    if (!kind) continue;
    CallTimes& last = last_[server + " " + name];
    if (!is_first_look) add_times(sample.kinds.at(*kind), since(last, now));
    last = now;
  }
}

Task<void> History::take_sample() {
  const Result<std::vector<Address>> servers = co_await cluster_.dataservers();
  if (!servers) co_return;
  std::vector<Task<Result<rpc::Value>>> questions;
  for (std::uint32_t slot = 0; slot < servers->size(); ++slot) questions.push_back(cluster_.ask(slot, "node.calls"));
  questions.push_back(cluster_.ask_metaserver("system.calls"));
  const std::vector<Result<rpc::Value>> answers = co_await all_of(loop_, std::move(questions));
  Sample sample;
  for (std::size_t i = 0; i < answers.size(); ++i)
    if (const Result<CallTable> calls = rpc::read_calls(answers[i]); calls.ok()) add(std::to_string(i), *calls, sample);
  const Time now = loop_.now();
  sample.time = static_cast<double>(loop_.wall_now()) / 1e9;
  sample.seconds = std::chrono::duration<double>(now - std::exchange(looked_, now)).count();
  if (sample.seconds < 1) co_return;
  samples_.push_back(sample);
  if (samples_.size() > kSampleCountMax) samples_.pop_front();
}

Task<void> History::run() {
  looked_ = loop_.now();
  for (;;) {
    co_await take_sample();
    co_await sleep_for(loop_, kLookEvery);
  }
}

Json History::tell(double after) const {
  Json samples = Json::array();
  for (const Sample& sample : samples_) {
    if (sample.time <= after) continue;
    Json told = {{"time", sample.time}};
    for (std::size_t kind = 0; kind < sample.kinds.size(); ++kind) {
      const CallTimes& calls = sample.kinds[kind];
      told[kKindNames[kind]] = {{"calls_per_second", static_cast<double>(calls.count()) / sample.seconds},
                                {"bytes_per_second", static_cast<double>(calls.bytes) / sample.seconds},
                                {"median_ms", percentile(calls, 0.5) * 1000},
                                {"slowest_ms", percentile(calls, 0.99) * 1000}};
    }
    samples.push_back(std::move(told));
  }
  return samples;
}

}  // namespace mendfs::gateway
