// The second reading of the log's tail: what it says is brought into the index.
#include <algorithm>

#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/recovery.h"
#include "dataserver/store/run_lister.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSeenWritesMax = 1'000'000;

}  // namespace

Task<Result<void>> StoreRecovery::replay() {
  for (auto segment = sizes_.lower_bound(segment_of(replay_from_)); segment != sizes_.end(); ++segment)
    MENDFS_CO_TRY_VOID(co_await replay_segment(segment->first));
  co_return Result<void>{};
}

Task<Result<void>> StoreRecovery::replay_segment(SegmentNumber number) {
  MENDFS_CO_TRY(std::shared_ptr<File> file, open_segment(number));
  SegmentReader reader(parts_, file, number, sizes_[number]);
  for (std::uint64_t offset = first_offset(number);;) {
    MENDFS_CO_TRY(std::optional<FoundRecord> record, co_await reader.at(offset));
    if (!record) co_return Result<void>{};
    offset += record->size;
    if (log_progress("replayed", number)) co_await sleep_for(parts_.env.loop, 1us);
    if (!record->intact) {
      // A failing disk may have given it to the survey still.
      const auto known = std::ranges::find(gaps_, record->position, &Gap::position);
      if (known == gaps_.end())
        gaps_.push_back({record->position, record->size, false});
      else if (known->size < record->size)
        *known = {record->position, record->size, false};
      continue;
    }
    if (record->prefix.type == RecordType::Cuts) MENDFS_CO_TRY_VOID(replay_cuts(*record));
    if (record->prefix.type == RecordType::Deletions) MENDFS_CO_TRY_VOID(replay_deletions(*record));
    if (record->prefix.type == RecordType::Dead) MENDFS_CO_TRY_VOID(replay_dead(*record));
    if (record->prefix.type == RecordType::Run) MENDFS_CO_TRY_VOID(co_await replay_run(&reader, std::move(*record)));
    if (parts_.kv->unflushed_size() < parts_.sizes.index_flush) continue;
    // Memory stays bounded. The remembered position stays as well: a start after a crash now replays the same again.
    MENDFS_CO_TRY_VOID(co_await file->sync());
    MENDFS_CO_TRY_VOID(parts_.complete_index());
    // On a full disk it stays in memory, as it does while the store runs.
    const Result<void> flushed = co_await parts_.kv->checkpoint();
    if (!flushed && flushed.code() != ErrorCode::NoSpace) co_return flushed;
  }
}

Task<Result<void>> StoreRecovery::replay_run(SegmentReader* reader, FoundRecord record) {
  const Result<RunHeader> header = decode_run(record.prefix, record.head);
  if (!header) {
    gaps_.push_back({record.position, record.size, false});
    co_return Result<void>{};
  }
  // A kill leaves a record short, but what is there is right; a power cut may leave any part of it.
  if (recovery_.rebooted && record.position >= durable_) {
    MENDFS_CO_TRY(const bool intact, co_await reader->data_is_intact(&record, header->layout.block_size));
    if (!intact) {
      rare_branch<"store: a power cut left a record with torn data">();
      gaps_.push_back({record.position, record.size, false});
      co_return Result<void>{};
    }
  }
  ++recovery_.replayed_runs;
  const StoredRun run = stored_run(*header, record.position);
  if (header->writer.sequence != 0) {
    std::vector<SeenWrite>& writes = recovery_.writes;
    if (writes.size() == kSeenWritesMax) writes.erase(writes.begin(), writes.begin() + kSeenWritesMax / 2);
    writes.push_back({header->writer, run.range, run.version});
  }
  MENDFS_CO_TRY(const std::vector<StoredRun> already, live_parts(parts_, *header, record.position));
  if (already.empty()) co_return parts_.index_run(*header, record.position, record.prefix.meta_size);
  // The index came back from after its last flush; only the counts are older.
  rare_branch<"store: a replayed run is in the index already">();
  parts_.segments.add_version(run);
  co_return Result<void>{};
}

/// A walk over the whole index: after an upgrade, or a crash during a replay.
Task<Result<void>> StoreRecovery::count_runs() {
  MENDFS_CO_TRY_VOID(parts_.complete_index());
  parts_.segments.clear_runs();
  for (std::string cursor(1, keys::kRun); !cursor.empty();) {
    std::string next;
    const auto visit = [&](std::string_view key, std::string_view value) {
      const Result<StoredRun> run = unpack<StoredRun>(value);
      if (!run || run->block_bits > 31) return true;  // whoever needs it finds it damaged
      parts_.segments.add_live(*run);
      if (log_progress("counted", segment_of(run->position))) next = std::string(key) + '\0';
      return next.empty();
    };
    MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(cursor, keys::end_of(keys::kRun), visit)));
    cursor = std::move(next);
    if (!cursor.empty()) co_await sleep_for(parts_.env.loop, 1us);
  }
  co_return Result<void>{};
}

Result<void> StoreRecovery::replay_cuts(const FoundRecord& record) {
  MENDFS_TRY(const CutsMeta stored, decode_meta<CutsMeta>(record.prefix, record.head));
  MENDFS_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(stored.inode)));
  parts_.segments.add_live_cuts(record.position, 0);
  if (found->is_dead) return {};
  CutEntry entry = *found;
  const bool is_news = entry.merge(stored);
  if (entry.is_said_by(stored)) entry.position = std::max(entry.position, record.position);
  if (!is_news && entry.position == found->position) {
    // As for runs: only the counts are older than the index.
    if (entry.position == record.position)
      parts_.segments.add_live_cuts(record.position, counted_size(stored.inode, entry));
    return {};
  }
  return parts_.index_cuts(stored.inode, std::move(entry), record.position);
}

Result<void> StoreRecovery::replay_deletions(const FoundRecord& record) {
  MENDFS_TRY(const DeletionsMeta stored, decode_meta<DeletionsMeta>(record.prefix, record.head));
  parts_.segments.add_live_cuts(record.position, record.size);
  std::vector<InodeNumber> news;
  for (const InodeNumber inode : stored.inodes) {
    MENDFS_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(inode)));
    if (!found->deleted) news.push_back(inode);
  }
  if (news.empty()) return {};
  return parts_.index_deletions(news, record.position);
}

Result<void> StoreRecovery::replay_dead(const FoundRecord& record) {
  MENDFS_TRY(const NumberPage stored, decode_dead(record.prefix, record.head));
  MENDFS_TRY(const DeadEntry* const found, parts_.checked(parts_.cuts->dead().page_of(stored.first())));
  // As for runs: only the counts may be older than the index.
  parts_.segments.add_live_cuts(record.position, found->position == record.position ? counted_size(stored) : 0);
  if (found->position >= record.position) return {};
  // A later record of a page has all that an earlier one had.
  DeadEntry entry{stored, record.position};
  entry.numbers.add(found->numbers);
  return parts_.index_dead(std::move(entry), record.position);
}

/// An index built anew may have found runs again of ranges that were given up, and freed.
bool StoreRecovery::note_ranges() {
  Superblock& superblock = parts_.superblock;
  const std::size_t known = superblock.ranges.size();
  if (!superblock.adopted) return false;
  for (const auto& [number, summary] : parts_.segments.all())
    for (const RangeShare& share : summary.ranges)
      if (share.block_count > 0 && superblock.range_state(share.range) == nullptr)
        superblock.ranges.emplace_back().range = share.range;
  return superblock.ranges.size() > known;
}

}  // namespace mendfs::store
