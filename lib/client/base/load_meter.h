// Counts what each user asks of a mount or a gateway. Its memory is bounded: users for whom there is no room count as
// one, and those who are idle make room. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "env/loop.h"
#include "protocol/meta/load.h"

namespace mendfs::client {

class LoadMeter {
  struct Entry;

 public:
  /// Stands for a call that is under way. Pass each one to end() exactly once.
  class Call {
    friend class LoadMeter;
    Entry* entry_ = nullptr;
    std::uint64_t period_ = 0;  // in which it has moved last
  };

  LoadMeter() = default;
  LoadMeter(const LoadMeter&) = delete;
  LoadMeter& operator=(const LoadMeter&) = delete;

  Call begin(const protocol::LoadUser& user);
  /// Adds the bytes that a call under way has read or written.
  void advance(Call& call, std::uint64_t read_bytes, std::uint64_t write_bytes);
  void end(Call call, Duration waited);

  /// Ends a period of this length, and returns its report.
  protocol::LoadReport take(Duration period);

 private:
  struct Entry {
    protocol::LoadAmounts recent;
    protocol::LoadAmounts before;
    std::uint32_t open_count = 0;
    std::uint32_t moved_count = 0;  // of those that are open, in this period
  };
  void make_room();

  std::map<protocol::LoadUser, Entry> entries_;
  std::uint64_t period_ = 0;
};

}  // namespace mendfs::client
