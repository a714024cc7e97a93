// What the keeper does about workers that die one after the other. It never gives up a mount whose workers get to
// serve, or are only killed from outside. Pure.
#pragma once

#include <algorithm>
#include <chrono>

namespace mendfs::fuse {

class CrashGuard {
 public:
  void record_serving() { failed_starts_ = 0; }
  void record_steady() { quick_faults_ = 0; }
  /// `was_killed`: by SIGKILL, which says nothing of the program.
  void record_death(bool was_killed) {
    if (was_killed) return;
    ++failed_starts_;
    ++quick_faults_;
  }

  /// No: one of the requests may be what ends each worker.
  bool may_resend() const { return quick_faults_ < kQuickFaultsMax; }
  std::chrono::milliseconds pause() const { return std::chrono::milliseconds(100) * std::max(failed_starts_ - 1, 0); }
  /// The program that has served may not run any more, as when its libraries were replaced.
  bool tries_installed_program() const { return failed_starts_ > kFailedStartsMax / 2; }
  bool gives_up() const { return failed_starts_ > kFailedStartsMax; }

 private:
  static constexpr int kQuickFaultsMax = 3;
  static constexpr int kFailedStartsMax = 10;

  int failed_starts_ = 0;
  int quick_faults_ = 0;
};

}  // namespace mendfs::fuse
