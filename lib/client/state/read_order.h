// The reads of one file that are under way, and in which order the kernel hears the answers to those that meet its end.
//
// Where a file is shorter than the kernel thinks, it reads ahead beyond the end. It takes the new end from the first
// answer that is short, and from no other that it asked for before that (fs/fuse/file.c, fuse_read_update_size()): so
// the one with the last bytes has to go first. Loop thread only.
#pragma once

#include <cstdint>
#include <set>

#include "env/future.h"
#include "env/task.h"

namespace mendfs::client {

class ReadOrder {
 public:
  explicit ReadOrder(Loop& loop) : ended_(loop) {}

  /// A read of bytes that are there, from the question to its answer. Not to outlive the order.
  class UnderWay {
   public:
    explicit UnderWay(ReadOrder& order) : order_(order), number_(order.next_++) { order_.under_way_.insert(number_); }
    UnderWay(const UnderWay&) = delete;
    UnderWay& operator=(const UnderWay&) = delete;
    ~UnderWay() {
      order_.under_way_.erase(number_);
      order_.ended_.notify_all();
    }

   private:
    ReadOrder& order_;
    std::uint64_t number_;
  };

  /// A read that waits for servers that are away. Not to outlive the order.
  class Waiting {
   public:
    explicit Waiting(ReadOrder& order) : order_(order) { ++order_.waiting_; }
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;
    ~Waiting() { --order_.waiting_; }

   private:
    ReadOrder& order_;
  };
  bool has_waiting() const { return waiting_ > 0; }

  /// Before a read beyond the end is answered: those that were under way when this was called have been.
  Task<void> until_answered() {
    const std::uint64_t end = next_;
    while (!under_way_.empty() && *under_way_.begin() < end) {
      auto ended = ended_.next();
      (void)co_await ended;
    }
  }

 private:
  std::set<std::uint64_t> under_way_;
  std::uint64_t next_ = 0;
  std::uint32_t waiting_ = 0;
  Signal ended_;
};

}  // namespace mendfs::client
