// The versions that primaries have promised this mount for first writes to files that it makes
// (docs/decisions/0022-first-writes.md). Pure; one thread.
//
// Only a promise that came before the file was asked for is older than all else that is written to the file. So
// promises are numbered as they come, and a file remembers how many there were.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "block/types.h"
#include "env/loop.h"
#include "protocol/block/write_data.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

class FirstVersions {
 public:
  /// How many have come so far.
  std::uint64_t count() const { return count_; }

  void keep(Range range, const protocol::PromisedVersion& version, Time now) {
    if (version.version.is_zero()) return;
    promises_[range].push_back({version, ++count_, now});
  }

  /// For the first write to a file that was made when there were `count`. It can be used once.
  std::optional<protocol::PromisedVersion> take(Range range, std::uint64_t count, Time now) {
    std::deque<Promise>& promises = promises_[range];
    while (!promises.empty() && now - promises.front().since >= timing::kPromiseUsed) promises.pop_front();
    if (promises.empty() || promises.front().number > count) return std::nullopt;
    const protocol::PromisedVersion version = promises.front().version;
    promises.pop_front();
    return version;
  }

 private:
  struct Promise {
    protocol::PromisedVersion version;
    std::uint64_t number = 0;
    Time since{};
  };
  std::map<Range, std::deque<Promise>> promises_;  // oldest first
  std::uint64_t count_ = 0;
};

}  // namespace mendfs::client
