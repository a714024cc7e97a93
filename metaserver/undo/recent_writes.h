// Estimates how many bytes were written to each dataserver in about the last minute, from the growth of its ranges.
// Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>
#include <utility>

#include "metaserver/cluster/disk_use.h"

namespace mendfs::metaserver {

class RecentWrites {
 public:
  /// Call it several times a second. Growth during a longer gap is not counted, since its time is not known.
  void note(const HolderTable& lists, const DiskUse& disks, Time now) {
    const Duration gap = now - std::exchange(noted_at_, now);
    const double faded = std::exp(-(gap / kSpan));
    for (auto& [slot, bytes] : written_) bytes *= faded;
    const DiskUse::RangeBytes before = std::exchange(range_bytes_, disks.range_bytes());
    if (gap > kGapMax) return;
    for (const auto& [range, list] : lists.lists()) {
      const auto was = before.find(range);
      if (was == before.end()) continue;
      const double growth = std::max(disks.bytes(range) - was->second, 0.0);
      for (const Holder& holder : list.holders) written_[holder.slot] += growth;
    }
  }
  const std::map<Slot, double>& bytes() const { return written_; }

 private:
  static constexpr std::chrono::duration<double> kSpan{60};
  static constexpr std::chrono::seconds kGapMax{10};

  Time noted_at_{};
  DiskUse::RangeBytes range_bytes_;
  std::map<Slot, double> written_;
};

}  // namespace mendfs::metaserver
