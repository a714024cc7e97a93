// Finds the dead bytes that compaction does not free, because they are spread too thinly over the segments. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "metaserver/cluster/ring_watch.h"

namespace mendfs::metaserver {

class StuckBytes {
 public:
  void note(const RingWatch& watch, Time now) {
    for (Slot slot = 0; slot < watch.slot_count(); ++slot) {
      const SlotView& view = watch.view(slot);
      const std::uint64_t dead = view.reachable && view.last ? view.last->dead_bytes : 0;
      Seen& seen = seen_[slot];
      if (dead == 0 || dead < seen.dead) stuck_.erase(slot);
      if (dead != seen.dead) seen = {dead, now};
      if (dead > 0 && now >= seen.since + kStuckAfter) stuck_[slot] = static_cast<double>(dead);
    }
  }
  /// By dataserver. Bytes that have died since, as in a purge, are not included.
  const std::map<Slot, double>& bytes() const { return stuck_; }

 private:
  static constexpr std::chrono::minutes kStuckAfter{10};
  struct Seen {
    std::uint64_t dead = 0;
    Time since{};
  };

  std::map<Slot, Seen> seen_;
  std::map<Slot, double> stuck_;
};

}  // namespace mendfs::metaserver
