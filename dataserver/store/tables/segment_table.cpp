#include "dataserver/store/tables/segment_table.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace mendfs::store {
namespace {

RangeSize size_of_run(const StoredRun& run) { return {run.kind == RunKind::Data ? run.count : 0, footprint(run)}; }

}  // namespace

void SegmentTable::adopt(SegmentNumber number, SegmentSummary summary) {
  MENDFS_ASSERT(!segments_.contains(number));
  sum_.add(number, summary.size);
  cut_bytes_ += summary.cut_bytes;
  largest_size_ = std::max(largest_size_, summary.size);
  SegmentSummary& segment = segments_[number] = std::move(summary);
  segment.live_bytes = 0;
  for (RangeShare& share : segment.ranges) {
    add(segment, share.range, {std::exchange(share.block_count, 0), std::exchange(share.live_bytes, 0)});
    newest_[share.range] = std::max(newest(share.range), share.newest);
  }
}

void SegmentTable::set_size(SegmentNumber number, std::uint64_t size) {
  sum_.subtract(number, std::exchange(segments_[number].size, size));
  sum_.add(number, size);
  largest_size_ = std::max(largest_size_, size);
  changed_.insert(number);
}

void SegmentTable::erase(SegmentNumber number) {
  const auto found = segments_.find(number);
  if (found == segments_.end()) return;
  SegmentSummary& segment = found->second;
  for (const RangeShare& share : segment.ranges) subtract(segment, share.range, {share.block_count, share.live_bytes});
  sum_.subtract(number, segment.size);
  cut_bytes_ -= segment.cut_bytes;
  const std::uint64_t size = segment.size;
  segments_.erase(found);
  changed_.erase(number);
  if (size < largest_size_) return;
  // Either many segments have this size, and one of them comes soon, or it is rare that the largest goes.
  largest_size_ = 0;
  for (auto other = segments_.begin(); other != segments_.end() && largest_size_ < size; ++other)
    largest_size_ = std::max(largest_size_, other->second.size);
}

void SegmentTable::add_version(const StoredRun& run) {
  SegmentSummary* const segment = to_change(run.position);
  if (segment == nullptr) return;
  for (Version* const known : {&segment->share(run.range).newest, &newest_[run.range]})
    *known = std::max(*known, run.version);
}

void SegmentTable::add_live(const StoredRun& run) {
  if (SegmentSummary* const segment = to_change(run.position)) add(*segment, run.range, size_of_run(run));
}

void SegmentTable::remove_live(const StoredRun& run) {
  if (SegmentSummary* const segment = to_change(run.position)) subtract(*segment, run.range, size_of_run(run));
}

void SegmentTable::add_live_cuts(Position position, std::uint64_t record_size) {
  SegmentSummary* const segment = to_change(position);
  if (segment == nullptr) return;
  segment->has_cuts = true;
  segment->cut_bytes += record_size;
  cut_bytes_ += record_size;
}

void SegmentTable::remove_live_cuts(Position position, std::uint64_t record_size) {
  SegmentSummary* const segment = to_change(position);
  if (segment == nullptr) return;
  record_size = std::min(record_size, segment->cut_bytes);
  segment->cut_bytes -= record_size;
  cut_bytes_ -= record_size;
}

void SegmentTable::clear_runs() {
  for (auto& [number, segment] : segments_) {
    changed_.insert(number);
    for (const RangeShare& share : segment.ranges)
      subtract(segment, share.range, {share.block_count, share.live_bytes});
  }
  MENDFS_ASSERT(ranges_.empty() && runs_.bytes == 0);
}

void SegmentTable::forget(Range range) {
  MENDFS_ASSERT(size_of(range).bytes == 0);
  newest_.erase(range);
  for (auto& [number, segment] : segments_)
    if (std::erase_if(segment.ranges, [&](const RangeShare& share) { return share.range == range; }) > 0)
      changed_.insert(number);
}

RangeSize SegmentTable::size_of(Range range) const {
  const auto found = ranges_.find(range);
  return found == ranges_.end() ? RangeSize{} : found->second;
}

Version SegmentTable::newest(Range range) const {
  const auto found = newest_.find(range);
  return found == newest_.end() ? Version{} : found->second;
}

SegmentSummary* SegmentTable::to_change(Position position) {
  const auto found = segments_.find(segment_of(position));
  if (found == segments_.end()) return nullptr;
  changed_.insert(found->first);
  return &found->second;
}

void SegmentTable::add(SegmentSummary& segment, Range range, RangeSize size) {
  if (size.bytes == 0 && size.block_count == 0) return;
  RangeShare& share = segment.share(range);
  share.block_count += size.block_count;
  share.live_bytes += size.bytes;
  segment.live_bytes += size.bytes;
  for (RangeSize* const sum : {&ranges_[range], &runs_}) {
    sum->block_count += size.block_count;
    sum->bytes += size.bytes;
  }
}

/// During a replay the index may have runs that were never added here. They are counted anew afterwards.
void SegmentTable::subtract(SegmentSummary& segment, Range range, RangeSize size) {
  RangeShare& share = segment.share(range);
  size = {std::min(size.block_count, share.block_count), std::min(size.bytes, share.live_bytes)};
  share.block_count -= size.block_count;
  share.live_bytes -= size.bytes;
  segment.live_bytes -= size.bytes;
  RangeSize& of_range = ranges_[range];
  for (RangeSize* const sum : {&of_range, &runs_}) {
    sum->block_count -= size.block_count;
    sum->bytes -= size.bytes;
  }
  if (of_range.bytes == 0 && of_range.block_count == 0) ranges_.erase(range);
}

}  // namespace mendfs::store
