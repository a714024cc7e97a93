#include "dataserver/store/tables/disk_timer.h"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <vector>

namespace mendfs::store {
namespace {

constexpr auto kFromMemoryBelow = std::chrono::milliseconds(1);
constexpr auto kSamplesCountFor = std::chrono::seconds(30);
constexpr std::size_t kSamplesMax = 128;
// A disk that spins up, or a process that was stopped, makes one long request. That is no slow disk.
constexpr std::size_t kSamplesMin = 3;
constexpr auto kSampledTimeMin = std::chrono::seconds(5);
// Nor is it a quick one. So its time is told, but as less than that of a slow disk.
constexpr Duration kUnprovenTimeMax = std::chrono::milliseconds(75);

}  // namespace

DiskTimer::Wait::Wait(DiskTimer& timer, std::size_t count, std::uint64_t size)
    : timer_(timer),
      count_(static_cast<std::int64_t>(std::max<std::size_t>(count, 1) + (size >> 20))),
      begun_(timer.waiting_.insert(timer.waiting_.end(), timer.loop_.now())) {}

DiskTimer::Wait::~Wait() {
  std::deque<Sample>& samples = timer_.samples_;
  const Time now = timer_.loop_.now();
  const Duration taken = now - (samples.empty() ? *begun_ : std::max(*begun_, samples.back().ended));
  timer_.waiting_.erase(begun_);
  if (taken < kFromMemoryBelow) return;
  timer_.requests_ += count_;
  timer_.busy_ += taken;
  if (samples.size() == kSamplesMax) samples.pop_front();
  samples.push_back({now, taken / count_});
}

DiskTimes DiskTimer::times() const {
  const Time now = loop_.now();
  DiskTimes found{.requests = requests_, .busy = busy_};
  if (!waiting_.empty()) found.oldest = now - waiting_.front();
  std::vector<Duration> recent;
  for (auto sample = samples_.rbegin(); sample != samples_.rend() && now < sample->ended + kSamplesCountFor; ++sample)
    recent.push_back(sample->each);
  if (recent.empty()) return found;
  std::ranges::sort(recent);
  found.median = recent[(recent.size() - 1) / 2];
  if (recent.size() < kSamplesMin || std::reduce(recent.begin(), recent.end()) < kSampledTimeMin)
    found.median = std::min(found.median, kUnprovenTimeMax);
  return found;
}

}  // namespace mendfs::store
