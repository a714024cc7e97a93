// The part of the recovery that only a store without its index needs.
#include <algorithm>

#include "base/page_size.h"
#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/recovery.h"
#include "dataserver/store/segment_walk.h"

namespace mendfs::store {
namespace {

/// An interrupted start reads at most so many tables of contents again.
constexpr std::size_t kSegmentsPerStep = 1024;
/// So many of the newest segments are always read, for the writes that a client may send again.
constexpr std::size_t kNewestSegments = 16;

}  // namespace

Task<Result<void>> StoreRecovery::rebuild() {
  KvBatch mark;
  mark.put(std::string(keys::kBuiltAnew), "");
  MENDFS_CO_TRY_VOID(parts_.kv->apply(mark));
  if (replay_from_ > 0) {
    rare_branch<"store: a start goes on building the index">();
    parts_.env.log.info("going on with the index of {} at segment {}", parts_.options.name, segment_of(replay_from_));
  }
  const bool is_ahead_of_summaries = parts_.index_end != 0 && parts_.index_end >= replay_from_;
  MENDFS_CO_TRY_VOID(co_await replay_durable());
  MENDFS_CO_TRY_VOID(co_await survey());
  check_inventory();
  if (!is_ahead_of_summaries) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(co_await save_losses());
  if (!recovery_.records_lost && !parts_.may_lack_segments()) co_return Result<void>{};
  // Nobody would fetch blocks that the index still names. BlockStore::open() tries again without it.
  parts_.superblock.index_damaged = true;
  co_return Error{ErrorCode::Corruption, "the index may name segments that are gone"};
}

/// Nothing is torn in a segment that is known to be durable, so it needs no survey before its replay.
Task<Result<void>> StoreRecovery::replay_durable() {
  auto segment = sizes_.lower_bound(segment_of(replay_from_));
  auto left = static_cast<std::size_t>(std::distance(segment, sizes_.end()));
  std::size_t count = 0;     // of segments in this step
  std::uint64_t walked = 0;  // of their bytes
  for (; segment != sizes_.end() && segment->first < segment_of(durable_); ++segment) {
    const SegmentNumber number = segment->first;
    MENDFS_CO_TRY(const bool has_contents, co_await replay_at_once(number));
    replay_from_ = position_of(number + 1, 0);
    --left;
    ++count;
    if (!has_contents) walked += segment->second;
    const bool is_index_large = parts_.kv->unflushed_size() >= parts_.sizes.index_flush;
    if (!is_index_large && count < page_size(kSegmentsPerStep) && walked < parts_.options.replay_size_max) continue;
    // A gap at the end of this segment may grow by what the next one says.
    const bool has_gap = !gaps_.empty() && segment_of(gaps_.back().position) == number;
    const bool is_step = level_in_use() >= 18 && left >= page_size(kNewestSegments) && !has_gap;
    if (is_step) {
      MENDFS_CO_TRY_VOID(co_await note_progress());
      count = 0;
      walked = 0;
    }
    if (is_step || is_index_large) MENDFS_CO_TRY_VOID(co_await flush_replayed());
  }
  co_return Result<void>{};
}

/// Returns whether the table of contents was enough.
Task<Result<bool>> StoreRecovery::replay_at_once(SegmentNumber number) {
  MENDFS_CO_TRY(std::shared_ptr<File> file, open_segment(number));
  SegmentWalk walk(parts_, std::move(file), position_of(number, 0));
  bool has_contents = false;
  if (!with_gaps_.contains(number)) {
    MENDFS_CO_TRY(has_contents, co_await walk.use_contents());
  }
  if (has_contents) rare_branch<"store: the index is built from a table of contents">();
  parts_.segments.set_size(number, 0);
  for (;;) {
    MENDFS_CO_TRY(const std::optional<FoundRecord> record, co_await walk.next());
    if (!record) break;
    if (log_progress("indexed", number)) co_await sleep_for(parts_.env.loop, std::chrono::microseconds(1));
    MENDFS_CO_TRY_VOID(survey_record(*record));
    if (record->intact) MENDFS_CO_TRY_VOID(replay_record(*record));
  }
  sizes_[number] = walk.records_end();
  parts_.segments.set_size(number, walk.records_end());
  co_return has_contents;
}

/// After the next flush of the index, a start goes on at `replay_from_`. It does not see the gaps before that again.
Task<Result<void>> StoreRecovery::note_progress() {
  MENDFS_CO_TRY_VOID(co_await save_losses());
  // That was said of the old index.
  if (std::exchange(parts_.superblock.index_damaged, false)) MENDFS_CO_TRY_VOID(co_await parts_.save_superblock());
  MENDFS_CO_TRY_VOID(parts_.complete_index());
  KvBatch batch;
  parts_.add_changed_summaries(batch);
  if (!are_counts_stale_) batch.remove(std::string(keys::kRunsChanged));
  const Checkpoint checkpoint{parts_.superblock.generation, replay_from_, parts_.watermark_list(), {}};
  batch.put(std::string(keys::kBuiltUntil), pack(checkpoint));
  co_return parts_.checked(parts_.kv->apply(batch));
}

void StoreRecovery::check_inventory() {
  if (inventory_) {
    const SegmentSum found = inventory_->sum_of(sizes_);
    if (found == inventory_->sum) return;
    if (found.bytes < inventory_->sum.bytes) {
      parts_.env.log.error("segments of {} are missing or cut short: they lack {} bytes", parts_.options.name,
                           inventory_->sum.bytes - found.bytes);
      recovery_.records_lost = true;
      return;
    }
    // Old segments have come back, and may hide the lack of others.
    inventory_.reset();
  }
  // Numbers are given out one by one, so without a hole in them nothing was removed or lost.
  const SegmentNumber last_durable = durable_ == 0 ? 0 : segment_of(durable_ - 1);
  const SegmentNumber last = std::max(sizes_.empty() ? 0 : sizes_.rbegin()->first, last_durable);
  if (!has_old_index_vouched_ && sizes_.size() < last) distrust_ranges();
}

/// A range that is incomplete needs a complete replica, and there is none if all have lost their index. One that is
/// behind from the beginning takes all that the others have, and is complete then.
void StoreRecovery::distrust_ranges() {
  for (RangeState& range : parts_.superblock.ranges) {
    // One that has left or is back needs a complete replica anyway, and what it has above its watermark counts no more.
    const HolderTable& lists = parts_.superblock.lists;
    const HolderList* const list = lists.find(range.range);
    const bool has_left = list == nullptr ? lists.has_ended(range.range) : !list->has(parts_.superblock.slot);
    if (range.returned || has_left) range.complete = false;
    if (!range.complete) continue;
    range.behind = true;
    parts_.watermarks.erase(range.range);
  }
  if (!parts_.may_lack_segments()) return;
  rare_branch<"store: a start cannot tell whether segments are missing">();
  parts_.env.log.warn("{} cannot tell whether segments are missing: all of it is compared with the other replicas",
                      parts_.options.name);
}

}  // namespace mendfs::store
