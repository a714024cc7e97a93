#include "dataserver/store/housekeeper.h"

#include <algorithm>
#include <utility>

#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

constexpr auto kHousekeepingEvery = std::chrono::seconds(1);
/// Housekeeping also runs each time that this fraction of the allowance for dead bytes has been written.
constexpr std::uint64_t kLooksPerAllowance = 8;
/// Compaction looks at all segments. Unless space is short, a store of 16 TB does that only every 24 s.
constexpr auto kRestPerSegment = std::chrono::microseconds(100);
/// This stays below one second, after which a write counts as blocked.
constexpr auto kWriterWaitMax = std::chrono::milliseconds(800);
/// A log that has not grown for so long is idle.
constexpr auto kIdleAfter = std::chrono::seconds(10);
/// An idle store leaves less than this fraction of a segment for a start to replay, and for a listing to walk.
constexpr std::uint64_t kTailsPerSegment = 8;

std::uint64_t bytes_to_replay(const StoreParts& parts) {
  const SegmentNumber first = segment_of(parts.flushed);
  const auto& all = parts.segments.all();
  std::uint64_t bytes = 0;
  for (auto segment = all.lower_bound(first); segment != all.end(); ++segment) {
    const std::uint64_t flushed = segment->first == first ? offset_of(parts.flushed) : 0;
    bytes += segment->second.size - std::min(segment->second.size, flushed);
  }
  return bytes;
}

}  // namespace

Housekeeper::Housekeeper(StoreParts& parts, RunReader& reader, IndexFlusher& flusher, FragmentQueue& fragments)
    : parts_(parts),
      flusher_(flusher),
      dead_(parts.segments, parts.sizes.dead_allowance),
      compactor_(parts, reader, flusher, dead_),
      defragmenter_(parts, reader, fragments, dead_),
      has_work_(parts.env.loop),
      freed_(parts.env.loop),
      trimming_(parts.env.loop),
      compacting_(parts.env.loop),
      defragmenting_(parts.env.loop) {}

void Housekeeper::on_appended(std::uint64_t size) {
  dead_.on_written(size);
  appended_ += size;
  if (appended_ >= parts_.sizes.dead_allowance / kLooksPerAllowance) has_work_.notify_all();
}

Task<void> Housekeeper::until_caught_up() {
  const Time deadline = parts_.env.loop.now() + kWriterWaitMax;
  while (is_behind() && parts_.env.loop.now() < deadline) {
    auto freed = freed_.next();
    (void)co_await freed.until(deadline);
  }
}

Task<void> Housekeeper::free_dropped() {
  if (dropped_ < parts_.sizes.segment_for(parts_.segments.live_bytes())) co_return;
  dropped_ = 0;
  auto freed = freed_.next();
  if (!compacting_.is_locked()) scope_.spawn(reclaim());
  (void)co_await freed.until(parts_.env.loop.now() + kWriterWaitMax);
}

Task<void> Housekeeper::run() {
  seen_end_ = parts_.log.end();
  for (;;) {
    auto work = has_work_.next();
    const bool is_early = (co_await work.until(parts_.env.loop.now() + kHousekeepingEvery)).has_value();
    appended_ = 0;
    if (!parts_.usable()) co_return;
    keep_spare();
    dead_.set_needed(parts_.space.needs_dead_bytes());
    if (!compacting_.is_locked() && is_time_to_compact(is_early)) scope_.spawn(reclaim());
    if (!defragmenting_.is_locked()) scope_.spawn(defragment());
    if (!trimming_.is_locked()) scope_.spawn(trim_beside());
    if (has_become_idle()) {
      const Result<void> shortened = co_await shorten_tail();
      log_problem(shortened, &flush_problem_);
    }
    if (!flusher_.due()) continue;
    const Result<void> flushed = co_await flusher_.flush();
    log_problem(flushed, &flush_problem_);
  }
}

/// True once in each pause of the writes, so that an idle disk is left alone. A start counts as such a pause.
bool Housekeeper::has_become_idle() {
  const Time now = parts_.env.loop.now();
  if (std::exchange(seen_end_, parts_.log.end()) != parts_.log.end()) idle_at_ = now + kIdleAfter;
  if (now < idle_at_) return false;
  idle_at_ = Time::max();
  return true;
}

/// Each handshake lists the last write of its range, and only a closed segment has a table of contents for that.
Task<Result<void>> Housekeeper::shorten_tail() {
  const std::uint64_t tail_max = parts_.options.segment_size / kTailsPerSegment;
  const bool is_open_large = offset_of(parts_.log.end()) >= tail_max;
  if (!is_open_large && bytes_to_replay(parts_) < tail_max) co_return Result<void>{};
  // The last of a disk is needed to free some of it.
  if (!parts_.check_not_lent() || !parts_.has_room(0, SpaceUse::Normal)) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(parts_.usable());
  if (is_open_large) MENDFS_CO_TRY_VOID(parts_.close_segment());
  co_return co_await flusher_.flush();
}

bool Housekeeper::is_time_to_compact(bool is_early) {
  const SpaceGuard::Room room = parts_.space.room();
  if (dead_.are_too_many() || room == SpaceGuard::Room::Scarce) return true;
  return parts_.env.loop.now() >= next_walk_ && (!is_early || room == SpaceGuard::Room::Low);
}

/// Trimming runs beside compaction, which goes slowly while the store is in use. Only trimming shows that deletions
/// have made compaction urgent.
Task<void> Housekeeper::trim_beside() {
  const Result<bool> trimmed = co_await trim_some();
  log_problem(trimmed ? Result<void>() : Result<void>(trimmed.error()), &trim_problem_);
}

Task<Result<bool>> Housekeeper::trim_some() {
  const Mutex::Lock lock = co_await trimming_.lock();
  MENDFS_CO_TRY_VOID(parts_.usable());
  co_return co_await compactor_.trim();
}

Task<void> Housekeeper::reclaim() {
  const Result<void> done = co_await compact();
  log_problem(done, &compaction_problem_);
  next_walk_ = parts_.env.loop.now() + kRestPerSegment * static_cast<std::int64_t>(parts_.segments.all().size());
}

Task<void> Housekeeper::defragment() {
  const Mutex::Lock lock = co_await defragmenting_.lock();
  const Result<void> done = co_await defragmenter_.work();
  log_problem(done, &defragment_problem_);
}

Task<Result<void>> Housekeeper::compact() {
  MENDFS_CO_TRY_VOID(parts_.usable());
  if (compacting_.is_locked()) co_return Error{ErrorCode::Busy, "the store is being compacted already"};
  const Mutex::Lock lock = co_await compacting_.lock();
  Result<void> done = co_await compact_locked();
  freed_.notify_all();
  co_return done;
}

Task<Result<void>> Housekeeper::compact_locked() {
  for (;;) {
    MENDFS_CO_TRY(const bool all_trimmed, co_await trim_some());
    MENDFS_CO_TRY(const Compactor::Emptied emptied, co_await compactor_.empty_segments());
    // This also frees the retired segments that an earlier flush has left for lack of space.
    if (flusher_.has_retired()) MENDFS_CO_TRY_VOID(co_await flusher_.flush());
    if (emptied.count > 0) keep_spare();
    dead_.on_freed(emptied.dead_bytes);
    freed_.notify_all();
    if (emptied.count == 0 && all_trimmed) co_return Result<void>{};
  }
}

void Housekeeper::keep_spare() {
  if (parts_.check_not_lent()) parts_.space.keep_spare();
}

void Housekeeper::log_problem(const Result<void>& done, std::string* last_problem) {
  std::string problem = done ? std::string() : done.error().message;
  // On a full disk each round fails alike, so a problem is logged only once.
  if (!problem.empty() && problem != *last_problem)
    parts_.env.log.warn("housekeeping of {}: {}", parts_.options.name, problem);
  *last_problem = std::move(problem);
}

}  // namespace mendfs::store
