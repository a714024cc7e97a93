// Whether a device is so quick that keeping large files in the page cache is not worth its price: making pages and
// copying out of them takes more of the CPU than reading from such a device again. A hard disk is not.
//
// A few reads that together were quicker than a SATA disk can be prove it for good: any others may have waited for a
// busy machine. Reads in order come many at a time and wait for each other, so one alone seldom shows it. Pure; one
// thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "env/loop.h"

namespace mendfs {

class DevicePace {
 public:
  /// Reads of less say more of the way to the device than of its pace.
  static constexpr std::size_t kSizeMin = 128u << 10;

  /// To be asked before each large read that the page cache does not have.
  bool is_quick() {
    // Who has not shown it yet is tried again now and then, with several in a row.
    return is_proven_ || read_count_ < kTrials || not_tried_++ % kTryEvery >= kTryEvery - kTogether;
  }
  /// In the order in which reads end.
  void note(std::size_t size, Time began, Time ended) {
    if (is_proven_ || size < kSizeMin) return;
    ++read_count_;
    if (last_.size() == kTogether) last_.pop_front();
    last_.push_back({size, began});
    is_proven_ = std::any_of(last_.begin(), last_.end(), [&](const Read& first) {
      return static_cast<double>((ended - first.began).count()) <=
             kQuick * static_cast<double>(read_since(first.began));
    });
  }

 private:
  struct Read {
    std::size_t size;
    Time began;
  };
  static constexpr double kQuick = 1.6;  // ns a byte
  static constexpr unsigned kTrials = 64;
  static constexpr unsigned kTogether = 16;
  static constexpr unsigned kTryEvery = 256;

  /// Not those that began earlier: the device may have been done with them by then.
  std::size_t read_since(Time since) const {
    std::size_t size = 0;
    for (const Read& read : last_) size += read.began >= since ? read.size : 0;
    return size;
  }

  bool is_proven_ = false;
  std::size_t read_count_ = 0;
  unsigned not_tried_ = 0;
  std::deque<Read> last_;
};

}  // namespace mendfs
