// Whether a little that was written is made durable sooner by the loop's own thread than by another one, which has to
// be woken and to wake the loop in turn: on a quick device that takes as long (docs/internals/costs.md, "What small
// writes cost"). Nothing else goes on in the loop meanwhile, so a device that was slow lately, or had much to do, is
// left to the threads. Pure; one thread.
#pragma once

#include <chrono>
#include <cstddef>

#include "env/loop.h"

namespace mendfs {

class SyncPace {
 public:
  /// Write-outs of more are not for the loop, and the device may be busy for a while after one.
  static constexpr std::size_t kSizeMax = 64u << 10;

  bool is_quick() const { return !is_kept_off_loop_ && quick_in_row_ >= kProof; }
  /// No device is quick enough from now on.
  void keep_off_loop() { is_kept_off_loop_ = true; }
  void note(std::size_t size, Duration took) {
    quick_in_row_ = size <= kSizeMax && took <= kQuick ? quick_in_row_ + 1 : 0;
  }

 private:
  static constexpr auto kQuick = std::chrono::milliseconds(1);
  static constexpr std::size_t kProof = 16;

  std::size_t quick_in_row_ = 0;
  bool is_kept_off_loop_ = false;
};

}  // namespace mendfs
