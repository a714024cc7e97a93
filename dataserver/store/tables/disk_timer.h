// Measures how long the disk takes for reads and syncs. A request's time begins when the one before it has ended, so a
// long queue does not make a disk look slow. Requests under a millisecond count as served from memory. Loop thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>

#include "env/loop.h"

namespace mendfs::store {

struct DiskTimes {
  std::uint64_t requests = 0;  // since the start
  Duration busy{};             // with these
  Duration median{};           // of a request in the last 30 s; 75 ms at most if the disk has hardly been busy
  Duration oldest{};           // the age of the oldest request that has not ended
};

class DiskTimer {
 public:
  explicit DiskTimer(Loop& loop) : loop_(loop) {}

  /// Lives while somebody waits for the disk, and ends before its timer.
  class Wait {
   public:
    /// It stands for `count` requests with `size` bytes in all. Each MiB counts as one more.
    Wait(DiskTimer& timer, std::size_t count, std::uint64_t size);
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    ~Wait();

   private:
    DiskTimer& timer_;
    std::int64_t count_;
    std::list<Time>::iterator begun_;
  };

  DiskTimes times() const;

 private:
  struct Sample {
    Time ended{};
    Duration each{};
  };

  Loop& loop_;
  std::list<Time> waiting_;     // since when, the oldest first
  std::deque<Sample> samples_;  // the newest last
  std::uint64_t requests_ = 0;
  Duration busy_{};
};

}  // namespace mendfs::store
