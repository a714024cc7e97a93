// Decides whether a large append goes past the page cache. That saves half of its CPU time, but the loop waits for the
// device meanwhile. So it is done only while the device keeps up: each append earns the time that it may take, and
// spends what it took. Pure; one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "env/loop.h"

namespace mendfs {

class AppendPace {
 public:
  /// Smaller appends save too little for the wait, and larger ones hold the loop for too long.
  static constexpr std::size_t kSizeMin = 128u << 10;
  static constexpr std::size_t kSizeMax = (2u << 20) + (256u << 10);  // the largest message, with its digests
  /// This many bytes go through the cache once the time is used up. Each trial of a slow device may wait behind all
  /// that the cache is writing out, so the pause doubles with each one that fails.
  static constexpr std::uint64_t kPauseMin = 64u << 20;
  static constexpr std::uint64_t kPauseMax = std::uint64_t{64} << 30;

  /// Call it before each large append.
  bool goes_past_cache(std::size_t size) {
    if (is_sync_slow_) return false;
    if (pause_left_ == 0) return true;
    pause_left_ -= std::min<std::uint64_t>(pause_left_, size);
    return false;
  }
  void record_written(std::size_t size, Duration took) {
    saved_ += kPerByte * static_cast<std::int64_t>(size) - took;
    if (saved_ < Duration::zero()) return pause();
    if (saved_ < kSavedMax) return;
    saved_ = kSavedMax;
    next_pause_ = kPauseMin;
  }
  /// A trial of a failing device can hold the loop for half a minute. Its syncs tell as much, and cost the loop
  /// nothing.
  void record_synced(std::size_t size, Duration took) {
    is_sync_slow_ = took > kSlowSync + kPerByte * static_cast<std::int64_t>(size);
  }
  /// Sends appends through the cache for a while. Call it when the time is used up, or the filesystem has refused.
  void pause() {
    pause_left_ = next_pause_;
    next_pause_ = std::min(2 * next_pause_, kPauseMax);
    saved_ = kSavedAtFirst;
  }

 private:
  static constexpr Duration kPerByte = std::chrono::nanoseconds(5);
  /// Some time is saved up, because even a quick device stalls now and then, and the loop may have to wait for a core
  /// afterwards.
  static constexpr Duration kSavedAtFirst = std::chrono::milliseconds(20);
  static constexpr Duration kSavedMax = std::chrono::milliseconds(100);
  static constexpr Duration kSlowSync = std::chrono::milliseconds(250);

  Duration saved_ = kSavedAtFirst;
  std::uint64_t pause_left_ = 0;
  std::uint64_t next_pause_ = kPauseMin;
  bool is_sync_slow_ = false;
};

}  // namespace mendfs
