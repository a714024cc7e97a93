#include "dataserver/store/index_flusher.h"

#include <chrono>
#include <utility>

#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "protocol/common/fields.h"

namespace mendfs::store {

bool IndexFlusher::due() const {
  const Position end = parts_.log.end();
  // The first flush comes soon: without one a missing segment is not noticed.
  if (parts_.flushed == 0) return !parts_.segments.all().empty();
  if (!parts_.has_inventory && !has_tried_inventory_ && may_take_inventory()) return true;
  const std::uint64_t replay_segments = segment_of(end) - segment_of(parts_.flushed);
  return parts_.kv->unflushed_size() >= parts_.sizes.index_flush ||
         replay_segments * parts_.sizes.segment >= parts_.options.replay_size_max;
}

Task<Result<void>> IndexFlusher::flush() {
  // One that is running began before this call: what it covers is not known, so another one follows it.
  const std::uint64_t wanted = flush_count_ + (running_ ? 2 : 1);
  while (flush_count_ < wanted) {
    MENDFS_CO_TRY_VOID(parts_.usable());
    if (!running_) {
      running_ = true;
      scope_.spawn(run_flush());
    }
    if (running_) co_await flushed_.next();
  }
  MENDFS_CO_TRY_VOID(parts_.usable());
  co_return last_;
}

Task<void> IndexFlusher::make_way() {
  // Clients alone can keep the flush from ending, and a rebuild must go on even then.
  constexpr auto kWaitMax = std::chrono::seconds(1);
  constexpr auto kWaitsEndAfter = std::chrono::seconds(30);
  if (!overtaken_at_ || parts_.env.loop.now() > *overtaken_at_ + kWaitsEndAfter) co_return;
  auto flushed = flushed_.next();
  (void)co_await flushed.until(parts_.env.loop.now() + kWaitMax);
}

/// Belongs to the store, not to whoever asked, who may be let go.
Task<void> IndexFlusher::run_flush() {
  Result<void> done = co_await flush_once();
  overtaken_at_.reset();
  // The segments that it removes give the space back.
  if (done.code() == ErrorCode::NoSpace && parts_.space.spare().size() > 0 && has_retired())
    done = co_await parts_.with_spare(flush_once());
  const bool had_no_space = last_.code() == ErrorCode::NoSpace;
  last_ = done;
  if (!done && done.code() == ErrorCode::NoSpace) {
    if (!had_no_space) parts_.env.log.warn("the index could not be flushed: {}", done.error().message);
  } else if (!done) {
    parts_.fail(done.error(), done.code() == ErrorCode::Corruption);
  }
  running_ = false;
  ++flush_count_;
  flushed_.notify_all();
}

Task<Result<void>> IndexFlusher::flush_once() {
  const std::set<SegmentNumber> retired = retired_;
  MENDFS_CO_TRY_VOID(co_await take_inventory(retired));
  // What was written while the write-out ran is little; when it is not, the next write-out is shorter.
  Result<void> synced = Error{ErrorCode::Busy, {}};
  while (!synced && synced.code() == ErrorCode::Busy) {
    MENDFS_CO_TRY(const Position durable, co_await parts_.sync());
    (void)durable;
    synced = parts_.log.sync_now();
    if (synced.code() == ErrorCode::Busy && !overtaken_at_) overtaken_at_ = parts_.env.loop.now();
  }
  overtaken_at_.reset();
  if (!synced) co_return synced;
  const Position position = parts_.log.end();
  MENDFS_CO_TRY_VOID(apply_checkpoint(retired));
  MENDFS_CO_TRY_VOID(co_await parts_.kv->checkpoint());
  parts_.flushed = position;
  parts_.measure_index();
  if (retired.empty()) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(co_await remove_segments(retired));
  // If it has found no space, there is some now.
  if (!parts_.has_inventory) MENDFS_CO_TRY_VOID(co_await take_inventory(std::set<SegmentNumber>()));
  co_return Result<void>{};
}

/// The first inventory would vouch for whatever is there. So it waits until the store has fetched what it may lack.
bool IndexFlusher::may_take_inventory() const { return parts_.has_inventory || !parts_.may_lack_segments(); }

Task<Result<void>> IndexFlusher::take_inventory(std::set<SegmentNumber> going) {
  if (!may_take_inventory()) co_return Result<void>{};
  has_tried_inventory_ = true;
  Inventory inventory{parts_.superblock.generation, parts_.log.end(), parts_.segments.sum(), {}};
  for (const SegmentNumber number : going) {
    inventory.going.push_back(number);
    // A flush that failed may have taken it from the table.
    if (parts_.segments.all().contains(number)) inventory.sum.subtract(number, parts_.segments.at(number).size);
  }
  MENDFS_CO_TRY_VOID(co_await parts_.sync());
  const Result<void> saved = co_await save_inventory(parts_.env.disk, std::move(inventory));
  parts_.has_inventory = parts_.has_inventory || saved.ok();
  if (saved.code() != ErrorCode::NoSpace && saved.code() != ErrorCode::Unavailable) co_return saved;
  // The old one stays true as long as no segment goes.
  if (going.empty() && parts_.has_inventory) co_return Result<void>{};
  rare_branch<"store: a full disk has no room for the inventory">();
  co_return co_await parts_.drop_inventory();
}

Task<Result<void>> IndexFlusher::remove_segments(std::set<SegmentNumber> retired) {
  for (const SegmentNumber number : retired) {
    retired_.erase(number);
    // One that stays behind is found and removed at the next start.
    const Result<void> removed = co_await parts_.log.remove(number);
    if (!removed) parts_.env.log.warn("an emptied segment could not be removed: {}", removed.error().message);
  }
  // The next inventory leaves them out, so they must not come back.
  co_return co_await sync_names(parts_.env, kSegmentDirectory);
}

/// Else Sync records would repeat their watermarks for ever.
void IndexFlusher::forget_former_ranges() {
  if (!parts_.superblock.adopted) return;
  std::set<Range> former;
  for (const std::map<Range, Version>* const versions : {&parts_.committed, &parts_.watermarks})
    for (const auto& [range, version] : *versions)
      if (parts_.superblock.range_state(range) == nullptr && parts_.segments.size_of(range).bytes == 0)
        former.insert(range);
  for (const Range range : former) {
    parts_.committed.erase(range);
    parts_.watermarks.erase(range);
    parts_.segments.forget(range);
  }
}

Result<void> IndexFlusher::apply_checkpoint(const std::set<SegmentNumber>& retired) {
  MENDFS_TRY_VOID(parts_.complete_index());
  for (const SegmentNumber number : retired) parts_.segments.erase(number);
  if (!retired.empty()) parts_.moved_end = parts_.log.end();
  forget_former_ranges();
  KvBatch batch;
  for (const SegmentNumber number : retired) batch.remove(keys::numbered(keys::kSegment, number));
  parts_.add_changed_summaries(batch);
  batch.remove(std::string(keys::kRunsChanged));
  Checkpoint checkpoint;
  checkpoint.generation = parts_.superblock.generation;
  checkpoint.position = parts_.log.end();
  checkpoint.watermarks = parts_.watermark_list();
  if (parts_.make_blob) checkpoint.blob = parts_.make_blob();
  batch.put(std::string(keys::kCheckpoint), pack(checkpoint));
  batch.put(std::string(keys::kEnd), pack(checkpoint.position));
  return parts_.checked(parts_.kv->apply(batch));
}

}  // namespace mendfs::store
