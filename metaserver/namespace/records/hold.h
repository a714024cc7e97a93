// Until when a snapshot cannot be deleted. Both clocks must have come that far (running_time.h). Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "env/loop.h"

namespace mendfs::metaserver {

/// The default is none.
struct Hold {
  WallTime until = 0;
  std::int64_t ran_until = 0;  // in running time
  bool operator==(const Hold&) const = default;
  template <class V>
  void fields(V& v) {
    v("until", until);
    v("ran_until", ran_until);
  }

  /// By the clock that leaves more. Zero: it is over.
  Duration left(WallTime now, Duration ran) const {
    return std::max({Duration(until - std::max<WallTime>(now, 0)), Duration(ran_until) - ran, Duration::zero()});
  }
  /// Returns the shortest hold that lasts as long as both.
  Hold longer(const Hold& other) const { return {std::max(until, other.until), std::max(ran_until, other.ran_until)}; }
};

}  // namespace mendfs::metaserver
