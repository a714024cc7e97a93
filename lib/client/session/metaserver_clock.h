// The metaserver's clock, as its replies tell it: all times of a filesystem come from that one.
//
// A reply was written after its question was sent and before it came, so it says between which two times that clock is.
// Of these the estimate takes the one that is nearest to what it was. It begins with the earlier one. So a time that is
// taken here is never before one that the metaserver has told, and not after one that it gives later. Pure; one thread.
#pragma once

#include <algorithm>
#include <optional>

#include "env/loop.h"

namespace mendfs::client {

class MetaserverClock {
 public:
  /// The reply to a question that was sent at `sent` came at `received`, and says that it was `told` there.
  void learn(WallTime told, Time sent, Time received) {
    const WallTime earliest = told - received.count();
    const WallTime latest = told - sent.count();
    offset_ = offset_ ? std::clamp(*offset_, earliest, latest) : earliest;
  }
  /// Nothing: it has not told yet.
  std::optional<WallTime> at(Time now) const {
    if (!offset_) return std::nullopt;
    return *offset_ + now.count();
  }

 private:
  std::optional<WallTime> offset_;
};

}  // namespace mendfs::client
