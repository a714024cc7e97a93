#include "dataserver/store/store_parts.h"

#include <algorithm>

#include "dataserver/store/format/index_keys.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

RecordBatch batch_of(InodeNumber inode, const CutEntry& entry) {
  RecordBatch batch;
  batch.add(RecordType::Cuts, pack(CutsMeta{entry.record_of(inode)}));
  return batch;
}

RecordBatch batch_of(const NumberPage& dead) {
  RecordBatch batch;
  batch.add(RecordType::Dead, pack(dead));
  return batch;
}

/// A failed write to the log stops the store, also in work in the background, of which no caller would hear.
template <class T>
Result<T> stop_on_io(StoreParts& parts, Result<T> written) {
  if (written.code() == ErrorCode::Io) parts.fail(written.error(), false);
  return written;
}

/// A disk that has failed may never end another write.
Task<void> fail_anyway(Loop& loop, Promise<Error> failed, Error why) {
  constexpr auto kFailureSavedWithin = std::chrono::seconds(2);
  co_await sleep_for(loop, kFailureSavedWithin);
  failed.set(std::move(why));
}

}  // namespace

std::uint64_t counted_size(InodeNumber inode, const CutEntry& entry) {
  const AtLevel fixed(kFirstNamedLevel);
  return batch_of(inode, entry).size();
}

std::uint64_t counted_size(const NumberPage& dead) {
  const AtLevel fixed(kFirstNamedLevel);
  return batch_of(dead).size();
}

StoreParts::StoreParts(Env& environment, StoreOptions given, std::uint64_t disk_size)
    : env(environment),
      options(std::move(given)),
      sizes(sizes_for(options, disk_size)),
      log(environment, sizes.zeros_ahead),
      space(environment.disk, segments, options.name, {sizes.reserve, options.reserve_size, sizes.for_index_max}),
      clients(environment.loop),
      saving_(environment.loop),
      lending_(environment.loop),
      failed_(make_promise<Error>(environment.loop)) {}

Result<void> StoreParts::usable() const {
  if (failure_) return *failure_;
  return {};
}

void StoreParts::fail(const Error& why, bool index_is_damaged) {
  if (failure_) return;
  failure_ = Error{ErrorCode::Io, options.name + " has stopped: " + why.message + "; restart it"};
  env.log.error("{}", failure_->message);
  // After a failed write-out nobody knows what is on the device: the next start counts as one after a reboot.
  superblock.boot_id.clear();
  superblock.index_damaged = superblock.index_damaged || index_is_damaged;
  scope_.spawn(save_failure());
  scope_.spawn(fail_anyway(env.loop, failed_.first, *failure_));
}

/// The next start learns from the superblock that the store has failed.
Task<void> StoreParts::save_failure() {
  const Result<void> saved = co_await save_superblock();
  if (!saved) env.log.error("the superblock could not be saved either: {}", saved.error().message);
  failed_.first.set(usable().error());
}

Task<Error> StoreParts::failed() { co_return co_await failed_.second; }

Task<Result<void>> StoreParts::save_superblock() {
  const Mutex::Lock lock = co_await saving_.lock();
  ++superblock.save_number;
  superblock.durable = std::max(superblock.durable, log.durable());
  Superblock content = superblock;
  // A write may wait for this alone, so a disk that hangs here must be noticed. Two files and their folder are synced.
  const DiskTimer::Wait wait(log.timer(), 3, 0);
  // Without room for new copies, the write gives up the second one for a moment. Cuts would take its space.
  if (space.spare().size() == 0 || has_room(4 * pack(content).size(), SpaceUse::Reserve)) {
    Result<void> saved = co_await write_superblock(env.disk, content);
    if (saved.code() != ErrorCode::NoSpace || space.spare().size() == 0) co_return saved;
  }
  // The files that are replaced give the space back.
  co_return co_await lend_spare(write_superblock(env.disk, std::move(content)));
}

Result<void> StoreParts::check_not_lent() const {
  if (!lending_.is_locked()) return {};
  return Error{ErrorCode::NoSpace, "no space left on " + options.name + "; delete files or give it a larger disk"};
}

Task<Result<void>> StoreParts::with_spare(Task<Result<void>> work) { return lend_spare(until_saved(std::move(work))); }

/// A save of the superblock that runs beside `work` has borrowed, too. Cuts would take what it gives back too late.
Task<Result<void>> StoreParts::until_saved(Task<Result<void>> work) {
  Result<void> done = co_await std::move(work);
  const Mutex::Lock lock = co_await saving_.lock();
  co_return done;
}

Task<Result<void>> StoreParts::lend_spare(Task<Result<void>> work) {
  MENDFS_CO_TRY_VOID(check_not_lent());
  const Mutex::Lock lock = co_await lending_.lock();
  const std::uint64_t lent = space.spare().size();
  space.spare().resize(0);
  Result<void> done = co_await std::move(work);
  space.spare().resize(lent);
  co_return done;
}

std::uint64_t StoreParts::space_left_by(SpaceUse use) const {
  switch (use) {
    case SpaceUse::Normal:
      return space.reserve_size();
    case SpaceUse::Copies:
      return space.left_by_copies();
    case SpaceUse::Moves:
      return space.left_by_moves();
    case SpaceUse::Reserve:
      break;
  }
  return 0;
}

bool StoreParts::has_room(std::uint64_t size, SpaceUse use) const {
  const Result<DiskSpace> disk = env.disk.space();
  return disk && disk->free_bytes >= size + space_left_by(use);
}

Result<void> StoreParts::write(RecordBatch& batch, SpaceUse use) {
  MENDFS_TRY_VOID(usable());
  RecordBatch sync_point;
  if (log.durable() > recorded_durable_)
    sync_point.add(RecordType::Sync, pack(SyncMeta{log.durable(), watermark_list()}));
  const std::uint64_t size = sync_point.size() + batch.size();
  // What frees space is tried anyway: a Redis or a part of a disk that has nothing free still takes a little.
  if (Result<void> admitted = space.admit(size, space_left_by(use)); !admitted) {
    if (use != SpaceUse::Reserve) return admitted;
    space.make_room_to_free();
  }
  MENDFS_TRY(const Position base, prepare(size, sizes.segment_for(segments.live_bytes())));
  // The watermarks are many times as large as a deletion. Repeating them would use up the spare file of a full disk.
  // Each segment gets them once, as compaction may remove all others.
  const bool may_shorten = sync_point.size() > 0 && space.free_bytes() < space.left_by_copies();
  if (may_shorten && segment_of(base) == recorded_in_ && watermarks == recorded_watermarks_) {
    sync_point = RecordBatch();
    sync_point.add(RecordType::Sync, pack(SyncMeta{log.durable(), {}}));
  }
  const Position recorded = log.durable();
  MENDFS_TRY_VOID(stop_on_io(*this, log.write(sync_point, batch)));
  recorded_durable_ = recorded;
  if (may_shorten) {
    recorded_watermarks_ = watermarks;
    recorded_in_ = segment_of(base);
  }
  space.written(sync_point.size() + batch.size());
  segments.set_size(segment_of(base), offset_of(log.end()));
  return {};
}

Result<void> StoreParts::close_large_segment() {
  const std::uint64_t size_max = sizes.segment_for(segments.live_bytes());
  if (offset_of(log.end()) <= size_max) return {};
  return close_segment();
}

Result<void> StoreParts::close_segment() {
  MENDFS_TRY_VOID(prepare(0, 0));
  return {};
}

Result<Position> StoreParts::prepare(std::uint64_t size, std::uint64_t segment_size) {
  const Position before = log.end();
  // A table of contents takes nothing of what is needed to free space.
  const std::uint64_t needed = lending_.is_locked() ? UINT64_MAX : size + space.left_by_copies();
  const std::uint64_t room = space.free_bytes() - std::min(space.free_bytes(), needed);
  MENDFS_TRY(const Position end, stop_on_io(*this, log.prepare(size, segment_size, room)));
  if (end != before) segments.set_size(segment_of(end), offset_of(end));
  return end;
}

void StoreParts::measure_index() {
  const Result<std::vector<DirectoryEntry>> files = env.disk.list(kIndexName);
  if (!files) return;
  std::uint64_t size = 0;
  for (const DirectoryEntry& file : *files) size += file.size;
  space.set_index_size(size);
}

Result<void> StoreParts::index_run(const RunHeader& header, Position position, std::size_t meta_size) {
  const ClassKey key = class_of(header.inode, header.blocks);
  StoredRun run = stored_run(header, position, meta_size);
  segments.add_version(run);
  MENDFS_TRY(const CutEntry* const cut, checked(cuts->get(header.inode)));
  const std::uint32_t count = count_before(key, run, cut->limit_for(run.cut));
  if (count == 0) return {};
  run = part_of(run, run.first, run.first + count);
  MENDFS_TRY(const RunChange change, checked(index->insert(key, run, advance_index_end(position))));
  account(change);
  return {};
}

Result<void> StoreParts::release_old_cuts(InodeNumber inode) {
  MENDFS_TRY(const CutEntry* const found, checked(cuts->get(inode)));
  release_cuts(inode, *found);
  return {};
}

void StoreParts::release_cuts(InodeNumber inode, const CutEntry& entry) {
  if (entry.position != 0) segments.remove_live_cuts(entry.position, counted_size(inode, entry));
}

Result<void> StoreParts::write_cuts(InodeNumber inode, CutEntry entry) {
  RecordBatch batch = batch_of(inode, entry);
  MENDFS_TRY_VOID(write(batch, SpaceUse::Reserve));
  entry.position = batch.position(0);
  return index_cuts(inode, std::move(entry), batch.position(0));
}

Result<void> StoreParts::index_cuts(InodeNumber inode, CutEntry entry, Position position) {
  MENDFS_TRY_VOID(release_old_cuts(inode));
  if (entry.position != 0) segments.add_live_cuts(entry.position, counted_size(inode, entry));
  // The end of the log that the key-value store has seen must not go back.
  MENDFS_TRY_VOID(complete_index());
  return checked(cuts->put(inode, std::move(entry), advance_index_end(position)));
}

Result<Position> StoreParts::write_deletions(std::span<const InodeNumber> inodes) {
  RecordBatch batch;
  batch.add(RecordType::Deletions, pack(DeletionsMeta{{inodes.begin(), inodes.end()}}));
  MENDFS_TRY_VOID(write(batch, SpaceUse::Reserve));
  segments.add_live_cuts(batch.position(0), batch.size());
  return batch.position(0);
}

Result<void> StoreParts::index_deletions(std::span<const InodeNumber> inodes, Position position) {
  for (const InodeNumber inode : inodes) MENDFS_TRY_VOID(release_old_cuts(inode));
  MENDFS_TRY_VOID(complete_index());
  return checked(cuts->put_deleted(inodes, advance_index_end(position)));
}

Result<void> StoreParts::write_dead(NumberPage numbers) {
  RecordBatch batch = batch_of(numbers);
  MENDFS_TRY_VOID(write(batch, SpaceUse::Reserve));
  // From now on, listings leave out what it stands for.
  moved_end = log.end();
  return index_dead({std::move(numbers), batch.position(0)}, batch.position(0));
}

Result<void> StoreParts::index_dead(DeadEntry entry, Position position) {
  MENDFS_TRY(const DeadEntry* const old, checked(cuts->dead().page_of(entry.numbers.first())));
  if (old->position != 0) segments.remove_live_cuts(old->position, counted_size(old->numbers));
  if (entry.position != 0) segments.add_live_cuts(entry.position, counted_size(entry.numbers));
  MENDFS_TRY_VOID(complete_index());
  return checked(cuts->put_dead(std::move(entry), advance_index_end(position)));
}

Position StoreParts::advance_index_end(Position position) {
  index_end = std::max({index_end, position, log.end()});
  return index_end;
}

void StoreParts::add_changed_summaries(KvBatch& batch) {
  for (const SegmentNumber number : segments.changed())
    batch.put(keys::numbered(keys::kSegment, number), pack(segments.at(number)));
  segments.clear_changed();
}

void StoreParts::account(const RunChange& change) {
  for (const StoredRun& run : change.removed) segments.remove_live(run);
  for (const StoredRun& run : change.added) segments.add_live(run);
}

Task<Result<Position>> StoreParts::sync() {
  MENDFS_CO_TRY_VOID(usable());
  const std::map<Range, Version> covered = committed;
  const Result<Position> durable = co_await log.sync();
  if (!durable) {
    fail(durable.error(), false);
    co_return usable().error();
  }
  for (const auto& [range, version] : covered) watermarks[range] = std::max(watermarks[range], version);
  co_return durable;
}

std::vector<Watermark> StoreParts::watermark_list() const {
  std::vector<Watermark> list;
  for (const auto& [range, version] : watermarks) list.push_back({range, version});
  return list;
}

bool StoreParts::may_lack_segments() const {
  return std::ranges::any_of(superblock.ranges, [this](const RangeState& state) {
    const auto watermark = watermarks.find(state.range);
    return state.complete && state.behind && (watermark == watermarks.end() || watermark->second.is_zero());
  });
}

Task<Result<void>> StoreParts::drop_inventory() {
  has_inventory = false;
  MENDFS_CO_TRY(const bool was_there, remove_inventory(env.disk));
  if (!was_there) co_return Result<void>{};
  co_return co_await sync_names(env, "");
}

}  // namespace mendfs::store
