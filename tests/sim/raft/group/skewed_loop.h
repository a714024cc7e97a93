// The loop of a machine whose clock goes too fast or too slow.
#pragma once

#include <cstdint>
#include <utility>

#include "env/loop.h"

namespace mendfs::sim {

class SkewedLoop final : public Loop {
 public:
  /// `rate` 1.05: 5 % too fast.
  SkewedLoop(Loop& exact, double rate, Duration offset) : exact_(exact), rate_(rate), offset_(offset) {}

  Time now() const override { return offset_ + scaled(exact_.now(), rate_); }
  WallTime wall_now() const override { return exact_.wall_now(); }
  void post(std::function<void()> work) override { exact_.post(std::move(work)); }
  void post_long(std::function<void()> work) override { exact_.post_long(std::move(work)); }
  void post_from_thread(std::function<void()> work) override { exact_.post_from_thread(std::move(work)); }
  TimerId call_at(Time when, std::function<void()> work) override {
    // Rounding must not make it early.
    const Duration left = when <= now() ? Duration(0) : scaled(when - now(), 1 / rate_) + std::chrono::microseconds(1);
    return exact_.call_at(exact_.now() + left, std::move(work));
  }
  void cancel(TimerId timer) override { exact_.cancel(timer); }

 private:
  static Duration scaled(Duration duration, double factor) {
    return Duration(static_cast<std::int64_t>(static_cast<double>(duration.count()) * factor));
  }

  Loop& exact_;
  double rate_;
  Duration offset_;
};

}  // namespace mendfs::sim
