// What is kept in memory, and with each index flush in the index, of a segment.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "dataserver/store/format/record_format.h"
#include "dataserver/store/format/stored_run.h"

namespace mendfs::store {

struct RangeShare {
  Range range{};
  Version newest;                 // of all runs of the range ever written here: a listing above it skips the segment
  std::uint64_t block_count = 0;  // of data that counts
  std::uint64_t live_bytes = 0;   // of runs
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("newest", newest);
    v("block_count", block_count);
    v.since(17, "live_bytes", live_bytes);
  }
};

/// Changed by SegmentTable alone.
struct SegmentSummary {
  std::uint64_t size = 0;
  std::uint64_t live_bytes = 0;  // of runs
  std::uint64_t cut_bytes = 0;   // of the records of deletions, and of those of cuts that are the newest of their files
  bool has_cuts = false;
  std::vector<RangeShare> ranges;

  RangeShare& share(Range range) {
    for (RangeShare& known : ranges)
      if (known.range == range) return known;
    return ranges.emplace_back(RangeShare{range, {}, 0, 0});
  }
  Version newest(Range range) const {
    for (const RangeShare& known : ranges)
      if (known.range == range) return known.newest;
    return {};
  }
  /// Not so at level 16.
  bool has_bytes_of_ranges() const {
    std::uint64_t sum = 0;
    for (const RangeShare& known : ranges) sum += known.live_bytes;
    return sum == live_bytes;
  }
  /// What emptying the segment has to move.
  std::uint64_t kept_bytes() const { return live_bytes + cut_bytes; }
  template <class V>
  void fields(V& v) {
    v("size", size);
    v("live_bytes", live_bytes);
    v("cut_bytes", cut_bytes);
    v("has_cuts", has_cuts);
    v("ranges", ranges);
  }
};

}  // namespace mendfs::store
