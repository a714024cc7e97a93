// How much to fetch from the device around a few bytes that the page cache does not have. Random reads of a file that
// soon lies in the cache as a whole gain by large pieces; those of one that never will pay for bytes that nobody needs.
//
// What tells the two apart is how often the cache has had what was asked for. Pure; one thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace mendfs {

class ReadAround {
 public:
  /// The page cache had a small read, or not.
  void note(bool was_cached) { cached_share_ += ((was_cached ? 1.0 : 0.0) - cached_share_) / kMemory; }

  /// The device is asked for whole windows of this size.
  std::uint64_t window() const { return cached_share_ >= kWorthIt ? kLarge : kSmall; }

  static constexpr std::uint64_t kLarge = 128u << 10;
  static constexpr std::uint64_t kSmall = 16u << 10;

 private:
  static constexpr double kMemory = 2048;  // reads
  static constexpr double kWorthIt = 0.3;

  double cached_share_ = 1;
};

}  // namespace mendfs
