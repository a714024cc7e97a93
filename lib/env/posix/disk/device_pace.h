// Whether a device is so quick that keeping large files in the page cache is not worth its price: making pages and
// copying out of them takes more of the CPU than reading from such a device again. A hard disk is not.
//
// One read that was quicker than a SATA disk can be proves it for good: any other number of them may have waited, for
// each other or for a busy machine. Pure; one thread.
#pragma once

#include <cstddef>

#include "env/loop.h"

namespace mendfs {

class DevicePace {
 public:
  /// Reads of less say more of the way to the device than of its pace.
  static constexpr std::size_t kSizeMin = 128u << 10;

  /// To be asked before each large read that the page cache does not have.
  bool is_quick() {
    // Who has not shown it yet is tried again now and then.
    return is_proven_ || read_count_ < kTrials || ++not_tried_ % kTryEvery == 0;
  }
  void note(std::size_t size, Duration took) {
    if (size < kSizeMin) return;
    ++read_count_;
    if (static_cast<double>(took.count()) <= kQuick * static_cast<double>(size)) is_proven_ = true;
  }

 private:
  static constexpr double kQuick = 1.6;  // ns a byte
  static constexpr unsigned kTrials = 64;
  static constexpr unsigned kTryEvery = 16;

  bool is_proven_ = false;
  std::size_t read_count_ = 0;
  unsigned not_tried_ = 0;
};

}  // namespace mendfs
