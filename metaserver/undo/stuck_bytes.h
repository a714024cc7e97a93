// Finds the dead bytes that compaction does not free, because they are spread too thinly over the segments. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>

#include "metaserver/cluster/ring_watch.h"

namespace mendfs::metaserver {

class StuckBytes {
 public:
  void note(const RingWatch& watch, Time now) {
    for (Slot slot = 0; slot < watch.slot_count(); ++slot) {
      const SlotView& view = watch.view(slot);
      if (!view.reachable || !view.last) {
        seen_.erase(slot);
        stuck_.erase(slot);
        continue;
      }
      const auto dead = static_cast<double>(view.last->dead_bytes);
      const double noise = static_cast<double>(view.last->total_bytes) * kNoisePart;
      Seen& seen = seen_.try_emplace(slot, Seen{dead, now}).first->second;
      if (dead < seen.dead - noise) stuck_.erase(slot);
      if (std::abs(dead - seen.dead) > noise) seen = {dead, now};
      if (now >= seen.since + kStuckAfter) stuck_[slot] = std::min(dead, seen.dead);
    }
  }
  /// By dataserver. Bytes that have died since, as in a purge, are not included.
  const std::map<Slot, double>& bytes() const { return stuck_; }

 private:
  static constexpr std::chrono::minutes kStuckAfter{10};
  /// Smaller changes come from ordinary use. A disk with larger ones may be compacting, so its trash is spared.
  static constexpr double kNoisePart = 1.0 / 16384;
  struct Seen {
    double dead = 0;
    Time since{};
  };

  std::map<Slot, Seen> seen_;
  std::map<Slot, double> stuck_;
};

}  // namespace mendfs::metaserver
