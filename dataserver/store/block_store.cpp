#include "dataserver/store/block_store.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "base/page_size.h"
#include "dataserver/store/damage.h"
#include "dataserver/store/first_gap.h"
#include "dataserver/store/housekeeper.h"
#include "dataserver/store/index_flusher.h"
#include "dataserver/store/number_survey.h"
#include "dataserver/store/range_remover.h"
#include "dataserver/store/recovery.h"
#include "dataserver/store/run_lister.h"
#include "dataserver/store/run_reader.h"
#include "dataserver/store/store_parts.h"
#include "protocol/common/fields.h"
#include "protocol/common/timing.h"

namespace mendfs::store {
namespace {

Result<void> add_records(StoreParts& parts, std::span<const protocol::CutRecord> records) {
  std::set<InodeNumber> deleted;
  for (const protocol::CutRecord& record : records) {
    MENDFS_TRY(const CutEntry* const found, parts.checked(parts.cuts->get(record.inode)));
    CutEntry entry = *found;
    if (!entry.merge(record)) continue;
    MENDFS_TRY_VOID(parts.check_not_lent());
    if (entry.deleted && entry.moved_to.number == 0 && !entry.newest && !entry.truncate) {
      deleted.insert(record.inode);
      continue;
    }
    if (deleted.erase(record.inode) > 0) (void)entry.merge({record.inode, {}, true});
    MENDFS_TRY_VOID(parts.write_cuts(record.inode, std::move(entry)));
  }
  const std::vector<InodeNumber> inodes(deleted.begin(), deleted.end());
  for (std::size_t begin = 0; begin < inodes.size(); begin += page_size(kDeletionsMax)) {
    const auto some = std::span(inodes).subspan(begin, std::min(page_size(kDeletionsMax), inodes.size() - begin));
    MENDFS_TRY(const Position position, parts.write_deletions(some));
    MENDFS_TRY_VOID(parts.index_deletions(some, position));
  }
  return {};
}

/// Each with the record before it, if that says where its file is now. Else a restore would take the file for deleted.
Result<std::vector<protocol::CutRecord>> deletions_among(StoreParts& parts,
                                                         std::span<const protocol::CutRecord> records,
                                                         bool only_with_runs) {
  std::vector<protocol::CutRecord> deletions;
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (!records[i].deleted) continue;
    if (only_with_runs) {
      MENDFS_TRY(const InodeNumber next, next_with_runs(parts, records[i].inode, records[i].inode + 1));
      if (next != records[i].inode) continue;
    }
    if (i > 0 && records[i - 1].newest && !records[i - 1].deleted) deletions.push_back(records[i - 1]);
    deletions.push_back(records[i]);
  }
  return deletions;
}

/// Cuts that free nothing have used up the disk. Without deletions there would never be room again, so they get space
/// of the spare file. Those that free something here get more of it. `refused`: if any record is left out.
Result<void> add_deletions(StoreParts& parts, std::span<const protocol::CutRecord> records, bool frees_space,
                           const Error& refused) {
  for (const bool only_freeing : {false, true}) {
    const std::uint64_t lent = parts.space.spare().size();
    std::uint64_t left = only_freeing ? parts.space.least_spare() : parts.space.left_by_deletions();
    // The files that these set free must find room for their own deletions.
    if (only_freeing && frees_space) left += left / 2;
    if (lent <= left) continue;
    MENDFS_TRY(const std::vector<protocol::CutRecord> deletions,
               deletions_among(parts, records, only_freeing && !frees_space));
    if (deletions.empty()) break;
    parts.space.spare().resize(left);
    Result<void> added = add_records(parts, deletions);
    parts.space.spare().resize(lent);
    if (added.code() == ErrorCode::NoSpace) continue;
    if (!added || deletions.size() == records.size()) return added;
    break;
  }
  return refused;
}

/// Records that have waited would take new room before the housekeeper sees it, and deleting would still free nothing.
void refill_spare(StoreParts& parts) {
  if (parts.space.is_spare_used_up() && parts.check_not_lent()) parts.space.keep_spare();
}

}  // namespace

class BlockStore::Impl {
 public:
  Impl(Env& env, StoreOptions options, std::uint64_t disk_size)
      : parts(env, std::move(options), disk_size),
        fragments(parts.options.defragment_after),
        reader(parts, fragments),
        lister(parts),
        flusher(parts),
        remover(parts),
        damager(parts, reader, flusher),
        housekeeper(parts, reader, flusher, fragments) {}

  Result<void> index_appended(const RunHeader& header, Position position, std::size_t meta_size) {
    const std::uint64_t block_count = parts.segments.block_count();
    MENDFS_TRY_VOID(parts.index_run(header, position, meta_size));
    const bool overwrites = parts.segments.block_count() < block_count + header.blocks.count;
    if (overwrites && header.kind == RunKind::Data)
      fragments.note(class_of(header.inode, header.blocks), stored_run(header, position), parts.env.loop.now());
    return {};
  }

  StoreParts parts;
  FragmentQueue fragments;
  RunReader reader;
  RunLister lister;
  IndexFlusher flusher;
  RangeRemover remover;
  Damager damager;
  Recovery recovery;
  Time next_look_at_disk = Time::min();
  Housekeeper housekeeper;  // last: its coroutines use all of the above
};

BlockStore::BlockStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
BlockStore::~BlockStore() = default;

Task<Result<std::unique_ptr<BlockStore>>> BlockStore::open(Env& env, StoreOptions options) {
  MENDFS_CO_TRY(const DiskSpace disk, env.disk.space());
  bool index_damaged = false;
  for (;;) {
    StoreOptions copy = options;
    auto impl = std::make_unique<Impl>(env, std::move(copy), disk.total_bytes);
    StoreRecovery recovery(impl->parts, index_damaged);
    Result<Recovery> recovered = co_await recovery.run();
    if (recovered) {
      impl->recovery = std::move(*recovered);
      impl->parts.measure_index();
      impl->housekeeper.start();
      co_return std::unique_ptr<BlockStore>(new BlockStore(std::move(impl)));
    }
    // Damage in the index may show only when it is used: once more, without it.
    if (index_damaged || !impl->parts.superblock.index_damaged) co_return recovered.error();
    index_damaged = true;
  }
}

ClientActivity& BlockStore::clients() { return impl_->parts.clients; }

Result<void> BlockStore::usable() const { return impl_->parts.usable(); }

Task<Error> BlockStore::failed() { return impl_->parts.failed(); }

const Recovery& BlockStore::recovery() const { return impl_->recovery; }
void BlockStore::forget_recovery() {
  // Where the log ended is compared with the first heartbeat.
  const Position end = std::exchange(impl_->recovery, {}).end;
  impl_->recovery.end = end;
}

Superblock& BlockStore::superblock() { return impl_->parts.superblock; }
Task<Result<void>> BlockStore::save_superblock() { return impl_->parts.save_superblock(); }
const Generation& BlockStore::generation() const { return impl_->parts.superblock.generation; }
const Uuid& BlockStore::boot() const { return impl_->parts.superblock.boot; }

Result<Position> BlockStore::append(std::span<const Run> runs, SpaceUse use) {
  StoreParts& parts = impl_->parts;
  MENDFS_TRY_VOID(parts.usable());
  for (const Run& run : runs) {
    MENDFS_TRY_VOID(check_run(run.header, run.digests.size()));
    if (run.data.size() != run.header.data_size() || run.data.size() > kRunDataSizeMax)
      return Error{ErrorCode::Malformed, "a run's data is not as long as its blocks"};
  }
  MENDFS_TRY_VOID(parts.check_not_lent());
  // One write lies in one segment, and on a full disk the reserve has no room to compact one that is too large.
  const std::uint64_t size_max = use == SpaceUse::Copies ? parts.sizes.segment : UINT64_MAX;
  const bool drops = std::ranges::all_of(runs, [](const Run& run) { return run.header.kind == RunKind::Unwritten; });
  // Only a merge overwrites blocks of a sealed layer.
  MENDFS_TRY(const CutEntry* const cuts, parts.checked(parts.cuts->get(runs.empty() ? 0 : runs.front().header.inode)));
  const bool is_merged = cuts->cuts.is_sealed();
  do {
    RecordBatch batch;
    std::size_t count = 0;
    while (count < runs.size() && (count == 0 || batch.size() + runs[count].data.size() <= size_max))
      batch.add(runs[count++]);
    MENDFS_TRY_VOID(parts.write(batch, drops && parts.space.admit_drop(batch.size()) ? SpaceUse::Reserve : use));
    const std::uint64_t live_bytes = parts.segments.live_bytes();
    for (std::size_t i = 0; i < count; ++i)
      MENDFS_TRY_VOID(impl_->index_appended(runs[i].header, batch.position(i), batch.meta_size(i)));
    impl_->housekeeper.on_appended(batch.size());
    const std::uint64_t with_new = live_bytes + (drops ? 0 : batch.size());
    if (drops || is_merged) impl_->housekeeper.on_dropped(with_new - std::min(with_new, parts.segments.live_bytes()));
    runs = runs.subspan(count);
  } while (!runs.empty());
  return parts.log.end();
}

Result<Position> BlockStore::add_cuts(std::span<const protocol::CutRecord> records, bool frees_space) {
  StoreParts& parts = impl_->parts;
  MENDFS_TRY_VOID(parts.usable());
  refill_spare(parts);
  Result<void> added = add_records(parts, records);
  if (added.code() == ErrorCode::NoSpace) {
    // The disk may have been filled since it was last asked.
    parts.space.make_room_to_free();
    added = add_records(parts, records);
  }
  if (added.code() == ErrorCode::NoSpace) added = add_deletions(parts, records, frees_space, added.error());
  MENDFS_TRY_VOID(added);
  return parts.log.end();
}

Result<std::uint64_t> BlockStore::add_dead(const NumberPage& numbers) {
  StoreParts& parts = impl_->parts;
  MENDFS_TRY_VOID(parts.usable());
  if (!numbers.is_sound()) return Error{ErrorCode::Malformed, "dead numbers that are out of order"};
  MENDFS_TRY(const DeadEntry* const known, parts.checked(parts.cuts->dead().page_of(numbers.first())));
  NumberPage all = known->numbers;
  all.add(numbers);
  const std::uint64_t news = all.count() - known->numbers.count();
  if (news == 0) return news;
  MENDFS_TRY_VOID(parts.check_not_lent());
  refill_spare(parts);
  MENDFS_TRY_VOID(parts.write_dead(std::move(all)));
  return news;
}

Result<bool> BlockStore::is_dead(InodeNumber number) {
  MENDFS_TRY_VOID(impl_->parts.usable());
  return impl_->parts.checked(impl_->parts.cuts->dead().contains(number));
}

Task<Result<protocol::SurveyReply>> BlockStore::survey(NumberPage in_use, InodeNumber from, InodeNumber until) {
  if (!in_use.is_sound() || NumberPage::first_of(from) != in_use.first() || until <= from)
    co_return Error{ErrorCode::Malformed, "a survey of numbers that are out of order"};
  co_return co_await survey_numbers(impl_->parts, std::move(in_use), from, until);
}

Position BlockStore::position() const { return impl_->parts.log.end(); }
Position BlockStore::durable() const { return impl_->parts.log.durable(); }
Task<Result<Position>> BlockStore::sync() { return impl_->parts.sync(); }

void BlockStore::set_committed(Range range, Version version) {
  Version& known = impl_->parts.committed[range];
  known = std::max(known, version);
}

Version BlockStore::watermark(Range range) const {
  const auto found = impl_->parts.watermarks.find(range);
  return found == impl_->parts.watermarks.end() ? Version{} : found->second;
}

Version BlockStore::newest(Range range) const { return impl_->parts.segments.newest(range); }

Result<FileCuts> BlockStore::cuts(InodeNumber inode) {
  MENDFS_TRY_VOID(impl_->parts.usable());
  MENDFS_TRY(const CutEntry* const entry, impl_->parts.checked(impl_->parts.cuts->get(inode)));
  return entry->record_of(inode);
}

Result<std::vector<Piece>> BlockStore::find(InodeNumber inode, BlockRun blocks) {
  return impl_->reader.find(inode, blocks);
}
Task<Result<std::vector<ReadPiece>>> BlockStore::read(InodeNumber inode, BlockRun blocks, ReadWhat what) {
  return impl_->reader.read(inode, blocks, what);
}
bool BlockStore::may_have(InodeNumber inode, const BlockRun& blocks) { return impl_->reader.may_have(inode, blocks); }

Task<void> BlockStore::load_index(InodeNumber inode, BlockRun blocks) {
  return impl_->reader.load_index(inode, blocks);
}
Task<Result<std::vector<std::vector<ReadPiece>>>> BlockStore::read_all(InodeNumber inode,
                                                                       std::vector<ReadWish> wishes) {
  return impl_->reader.read_all(inode, std::move(wishes));
}
Task<Result<Fetched>> BlockStore::fetch(InodeNumber inode, BlockRun blocks) {
  return impl_->reader.fetch(inode, blocks);
}
Result<std::uint64_t> BlockStore::extent(InodeNumber inode, const Layout& layout) {
  MENDFS_TRY(const std::optional<std::uint64_t> end, extent_above(inode, layout, 0, UINT64_MAX));
  return end.value_or(0);
}
Result<std::optional<std::uint64_t>> BlockStore::extent_above(InodeNumber inode, const Layout& layout,
                                                              std::uint64_t known, std::uint64_t runs_max,
                                                              const CutList& unrecorded) {
  return impl_->reader.extent_above(inode, layout, known, runs_max, unrecorded);
}

Result<std::uint64_t> BlockStore::first_gap(InodeNumber inode, const Layout& layout, Range range, std::uint64_t from) {
  return find_first_gap(impl_->parts, inode, layout, range, from);
}

Task<Result<Listed>> BlockStore::list(Range range, Version above, std::uint64_t cursor, std::uint32_t run_count_max,
                                      Position cuts_from) {
  return impl_->lister.list(range, above, cursor, run_count_max, cuts_from);
}

Task<Result<Listed>> BlockStore::list_heads(Range range, Version above, std::uint64_t cursor,
                                            std::uint32_t run_count_max, Position cuts_from) {
  return impl_->lister.list(range, above, cursor, run_count_max, cuts_from, RunLister::Digests::Without);
}

Task<Result<Listed>> BlockStore::list_cuts(std::uint64_t cursor) { return impl_->lister.list_indexed_cuts(cursor); }

Task<Result<Listed>> BlockStore::list_all(std::uint64_t cursor, std::uint32_t run_count_max) {
  return impl_->lister.list(std::nullopt, Version{}, cursor, run_count_max, UINT64_MAX);
}

std::uint64_t BlockStore::block_count(Range range) const { return impl_->parts.segments.size_of(range).block_count; }
std::uint64_t BlockStore::run_bytes(Range range) const { return impl_->parts.segments.size_of(range).bytes; }

Result<std::vector<FileCount>> BlockStore::list_files(InodeNumber after, std::size_t count_max) {
  return impl_->lister.list_files(after, count_max);
}

Result<std::optional<Layout>> BlockStore::find_layout(InodeNumber inode) { return impl_->lister.find_layout(inode); }

Task<Result<DataBlocks>> BlockStore::list_data(InodeNumber inode, BlockIndex first, Striping step) {
  return impl_->lister.list_data(inode, first, step);
}

Result<StoreSpace> BlockStore::space() const {
  const StoreParts& parts = impl_->parts;
  MENDFS_TRY(const DiskSpace disk, parts.env.disk.space());
  StoreSpace space;
  space.total_bytes = disk.total_bytes;
  space.disk_id = disk.id;
  space.free_bytes = disk.free_bytes - std::min(disk.free_bytes, parts.space.reserve_size());
  space.whole_disk_id = disk.whole_id;
  space.whole_free_bytes = disk.whole_free_bytes - std::min(disk.whole_free_bytes, parts.space.reserve_size());
  space.live_bytes = parts.segments.live_bytes();
  space.stored_bytes = parts.segments.stored_bytes();
  space.run_bytes = parts.segments.run_bytes();
  space.dead_bytes = parts.segments.dead_bytes();
  space.block_count = parts.segments.block_count();
  return space;
}

bool BlockStore::is_nearly_full() {
  StoreParts& parts = impl_->parts;
  const Time now = parts.env.loop.now();
  if (now >= impl_->next_look_at_disk) {
    if (!parts.space.ask_disk()) return false;
    impl_->next_look_at_disk = now + timing::kFullLookEvery;
  }
  return parts.space.free_bytes() < parts.space.reserve_size() + parts.sizes.nearly_full;
}

DiskTimes BlockStore::disk_times() const { return impl_->parts.log.timer().times(); }

void BlockStore::set_flush_blob(std::function<std::string()> make) { impl_->parts.make_blob = std::move(make); }
Task<Result<void>> BlockStore::flush_index() { return impl_->flusher.flush(); }
Task<Result<void>> BlockStore::shorten_tail() { return impl_->housekeeper.shorten_tail(); }
Task<void> BlockStore::make_way_for_flush() { return impl_->flusher.make_way(); }
Task<Result<void>> BlockStore::compact() { return impl_->housekeeper.compact(); }
bool BlockStore::is_compaction_behind() const { return impl_->housekeeper.is_behind(); }
Task<void> BlockStore::wait_for_compaction() { return impl_->housekeeper.until_caught_up(); }
Task<void> BlockStore::free_dropped() { return impl_->housekeeper.free_dropped(); }

Task<Result<RemovedRuns>> BlockStore::remove_runs(std::vector<Range> ranges, std::string cursor) {
  return impl_->remover.remove(std::move(ranges), std::move(cursor));
}

Task<Result<Damage>> BlockStore::damage(InodeNumber inode, BlockRun block, DamageMode mode, std::uint64_t seed) {
  return impl_->damager.damage(inode, block, mode, seed);
}

}  // namespace mendfs::store
