// Keeps the dead bytes of a store below its live ones plus an allowance, however fast it is written to. Once there are
// too many, compaction makes way for nobody, and writes go on only half as fast as space comes back. So deleting a
// large file does not stop writers until all of it is gone. Pure; one thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "dataserver/store/tables/segment_table.h"

namespace mendfs::store {

class DeadBytes {
 public:
  /// `segments` outlives it.
  DeadBytes(const SegmentTable& segments, std::uint64_t allowance)
      : segments_(segments), half_(static_cast<std::int64_t>(allowance / 2)), credit_(half_) {}

  /// While their space is needed, they are too many however few they are.
  void set_needed(bool is_needed) { is_needed_ = is_needed; }
  bool are_too_many() const { return is_needed_ || segments_.dead_bytes() > segments_.live_bytes() + half_; }
  bool must_writers_wait() const { return credit_ < 0 && are_too_many(); }

  /// Counts appended bytes, except those that compaction writes.
  void on_written(std::uint64_t size) {
    credit_ = are_too_many() ? std::max(credit_ - static_cast<std::int64_t>(size), -2 * half_) : half_;
  }
  void on_freed(std::uint64_t size) {
    credit_ = std::min(credit_ + static_cast<std::int64_t>(size / 2), kCreditMax * half_);
  }

 private:
  /// The credit may grow to this many halves of the allowance, because space comes back many segments at a time.
  static constexpr std::int64_t kCreditMax = 16;

  const SegmentTable& segments_;
  std::int64_t half_;    // of the allowance
  std::int64_t credit_;  // bytes that may still be written
  bool is_needed_ = false;
};

}  // namespace mendfs::store
