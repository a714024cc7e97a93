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
  /// The leader is freeing space for the range, so the patience begins anew.
  void hear_of_freeing(Range range, Time now) { freeing_at_[range] = now; }
  bool is_being_freed(Range range, Time now) const {
    const auto heard = freeing_at_.find(range);
    return heard != freeing_at_.end() && now - heard->second < patience_;
  }
  /// Something was deleted or cut: it is worth waiting once more.
  void expect_space() { refused_since_.clear(); }
  /// Whether the last write to it was refused.
  bool contains(Range range) const { return refused_since_.contains(range); }

 private:
  Duration patience_;
  std::map<Range, Time> refused_since_;
  std::map<Range, Time> freeing_at_;
};

}  // namespace mendfs::client
