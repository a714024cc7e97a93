// Which primaries refuse writes for want of space. The space of deleted files comes back some seconds after their names
// are gone, so a refusal counts only once it has been heard for as long as that can take. Pure.
#pragma once

#include <map>

#include "block/types.h"
#include "env/loop.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

class FullDisks {
 public:
  /// `patience`: how long it is tried again, at most kSpaceWait.
  explicit FullDisks(Duration patience) : patience_(patience) {}

  /// A write to the range was refused. Whether to give up.
  bool refuse(Range range, Time now) {
    const Time since = refused_since_.emplace(range, now).first->second;
    return now - since >= patience_;
  }
  void accept(Range range) { refused_since_.erase(range); }
  /// Something was deleted or cut: it is worth waiting once more.
  void expect_space() { refused_since_.clear(); }
  /// Whether the last write to it was refused.
  bool contains(Range range) const { return refused_since_.contains(range); }

 private:
  Duration patience_;
  std::map<Range, Time> refused_since_;
};

}  // namespace mendfs::client
