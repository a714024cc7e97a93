// The summaries of all segments, and their sums. Every change passes here, so no question about sizes walks the
// segments. Pure; one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include "dataserver/store/format/inventory.h"
#include "dataserver/store/format/segment_summary.h"

namespace mendfs::store {

/// This is the size of one range, summed over all segments.
struct RangeSize {
  std::uint64_t block_count = 0;  // of data
  std::uint64_t bytes = 0;        // of the records that count
};

class SegmentTable {
 public:
  const std::map<SegmentNumber, SegmentSummary>& all() const { return segments_; }
  /// Requires: there is such a segment.
  const SegmentSummary& at(SegmentNumber number) const { return segments_.at(number); }

  /// Adds a summary that was read from the index. Requires: the segment is not known yet.
  void adopt(SegmentNumber number, SegmentSummary summary);
  /// Adds the segment if it is not known yet.
  void set_size(SegmentNumber number, std::uint64_t size);
  void erase(SegmentNumber number);

  // These methods name a segment by a position in it. Segments that are gone are ignored.
  void add_version(const StoredRun& run);
  void add_live(const StoredRun& run);
  void remove_live(const StoredRun& run);
  void add_live_cuts(Position position, std::uint64_t record_size);
  void remove_live_cuts(Position position, std::uint64_t record_size);
  /// No run counts until it is added again.
  void clear_runs();
  /// Forgets the versions of a range. Requires: no run of it counts.
  void forget(Range range);

  /// Returns the segments whose summaries have changed since clear_changed().
  const std::set<SegmentNumber>& changed() const { return changed_; }
  void clear_changed() { changed_.clear(); }

  const SegmentSum& sum() const { return sum_; }
  std::uint64_t stored_bytes() const { return sum_.bytes; }
  /// Returns the bytes of the live runs.
  std::uint64_t run_bytes() const { return runs_.bytes; }
  /// Returns the bytes of the live runs, cuts and deletions.
  std::uint64_t live_bytes() const { return runs_.bytes + cut_bytes_; }
  std::uint64_t dead_bytes() const { return sum_.bytes - std::min(sum_.bytes, live_bytes()); }
  std::uint64_t block_count() const { return runs_.block_count; }
  RangeSize size_of(Range range) const;
  /// Returns the greatest version of the range that the segments have had.
  Version newest(Range range) const;
  std::uint64_t largest_size() const { return largest_size_; }

 private:
  /// Notes the segment as changed and returns it, or returns nullptr if it is gone.
  SegmentSummary* to_change(Position position);
  void add(SegmentSummary& segment, Range range, RangeSize size);
  void subtract(SegmentSummary& segment, Range range, RangeSize size);

  std::map<SegmentNumber, SegmentSummary> segments_;
  std::set<SegmentNumber> changed_;
  std::map<Range, RangeSize> ranges_;  // of which something counts
  std::map<Range, Version> newest_;
  RangeSize runs_;
  SegmentSum sum_;
  std::uint64_t cut_bytes_ = 0;
  std::uint64_t largest_size_ = 0;
};

}  // namespace mendfs::store
