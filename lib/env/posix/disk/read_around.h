// How much to fetch from the device around a few bytes that the page cache does not have. Random reads of a file that
// soon lies in the cache as a whole gain by large pieces; those of one that never will pay for bytes that nobody needs.
//
// What tells the two apart is how often the cache has had what was asked for. Pure; one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace mendfs {

class ReadAround {
 public:
  /// The page cache had a small read, or not.
  void note(bool was_cached) { cached_share_ += ((was_cached ? 1.0 : 0.0) - cached_share_) / kMemory; }

  /// The device took so long for a read that the page cache did not have, `distance` bytes from the read before it.
  void note_fetch(std::uint64_t distance, std::chrono::nanoseconds took) {
    // Nearby, a hard disk is quick too.
    if (distance <= kNearby) return;
    seek_share_ += ((took >= kSeekMin ? 1.0 : 0.0) - seek_share_) / kSeekMemory;
  }

  std::uint64_t window() const { return cached_share_ >= kWorthIt ? kLarge : kSmall; }
  /// Returns the begin and the end of what to fetch. Whole windows fill the cache with the fewest requests. But the
  /// kernel is already reading at `offset`, and a hard disk would have to seek back for anything before it.
  std::pair<std::uint64_t, std::uint64_t> extent(std::uint64_t offset, std::uint64_t size) const {
    if (seek_share_ >= kSeeksOften) return {offset, offset + std::max(size, window())};
    return {offset / window() * window(), (offset + size + window() - 1) / window() * window()};
  }

  static constexpr std::uint64_t kLarge = 128u << 10;
  static constexpr std::uint64_t kSmall = 16u << 10;

 private:
  static constexpr double kMemory = 2048;  // reads
  static constexpr double kWorthIt = 0.3;
  static constexpr std::uint64_t kNearby = 4u << 20;
  static constexpr auto kSeekMin = std::chrono::milliseconds(3);
  static constexpr double kSeekMemory = 16;  // reads
  static constexpr double kSeeksOften = 0.1;

  double cached_share_ = 1;
  double seek_share_ = 1;
};

}  // namespace mendfs
