#include "dataserver/store/recovery.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/run_lister.h"
#include "dataserver/store/segment_bytes.h"
#include "dataserver/store/segment_walk.h"
#include "protocol/common/fields.h"
#include "protocol/common/timing.h"

namespace mendfs::store {
namespace {

using namespace std::chrono_literals;

// Records in the page cache are read without waiting; others want the loop too.
constexpr std::uint64_t kRecordsPerBreath = 512;

/// The first number not used by anything that lies before `position`.
SegmentNumber number_after(Position position) { return segment_of(position) + (offset_of(position) > 0 ? 1 : 0); }

constexpr std::string_view kFoundDamaged = "it was found damaged before";
constexpr std::size_t kSeenWritesMax = 1'000'000;
/// An interrupted start reads at most so many tables of contents again.
constexpr std::size_t kSegmentsPerStep = 1024;
/// So many of the newest segments are always read, for the writes that a client may send again.
constexpr std::size_t kNewestSegments = 16;

}  // namespace

Task<Result<Recovery>> StoreRecovery::run() {
  progress_logged_ = parts_.env.loop.now();
  parts_.space.make_room_to_start();
  MENDFS_CO_TRY_VOID(co_await open_superblock());
  MENDFS_CO_TRY_VOID(co_await find_segments());
  inventory_ = load_inventory(parts_.env.disk, parts_.superblock.generation);
  MENDFS_CO_TRY_VOID(open_index());
  durable_ = std::max({durable_, parts_.superblock.durable, inventory_ ? inventory_->end : 0});
  look_for_known();
  if (!recovery_.index_rebuilt) MENDFS_CO_TRY_VOID(co_await survey());
  if (const std::string_view why = why_index_is_unusable(); !why.empty()) {
    // Without an inventory, only the old index can tell a missing segment from one that compaction has removed.
    MENDFS_CO_TRY_VOID(co_await save_losses());
    has_old_index_vouched_ = !recovery_.index_rebuilt && !parts_.may_lack_segments();
    MENDFS_CO_TRY_VOID(reset_index(why));
  }
  MENDFS_CO_TRY_VOID(adopt_summaries());
  if (recovery_.index_rebuilt) MENDFS_CO_TRY_VOID(co_await rebuild());
  MENDFS_CO_TRY_VOID(co_await write_tail_again());
  MENDFS_CO_TRY_VOID(co_await replay());
  if (are_counts_stale_) MENDFS_CO_TRY_VOID(co_await count_runs());
  MENDFS_CO_TRY_VOID(co_await judge_gaps());
  MENDFS_CO_TRY_VOID(co_await finish());
  if (recovery_.new_store) MENDFS_CO_TRY_VOID(co_await mark_new_index());
  parts_.space.end_start();
  co_return std::move(recovery_);
}

Uuid StoreRecovery::random_id() {
  const std::uint64_t high = parts_.env.random.next();
  return {high, parts_.env.random.next()};
}

Task<Result<void>> StoreRecovery::open_superblock() {
  Result<Superblock> loaded = load_superblock(parts_.env.disk);
  if (loaded) {
    use_level(loaded->level);
    parts_.superblock = std::move(*loaded);
    const std::string& known = parts_.superblock.boot_id;
    recovery_.rebooted = known.empty() || known != parts_.env.disk.boot_id();
    // The level is raised first, so that an earlier release stops at the superblock instead of taking newer records for
    // damage. A store of the first level is raised by finish(), because until then its level says that its runs must
    // be counted.
    Level& level = parts_.superblock.level;
    if (level == kFirstLevel || level >= kPromisedLevel) co_return Result<void>{};
    level = oldest_level();
    co_return co_await parts_.save_superblock();
  }
  const std::string& name = parts_.options.name;
  constexpr const char* kMoveAway =
      "move the directory away and start again: a new one is filled from the other copies. Keep the old one until "
      "`mend status` says that all is well";
  if (loaded.code() == ErrorCode::Corruption) {
    co_return Error{ErrorCode::Corruption, fmt::format("{}: {}; {}", name, loaded.error().message, kMoveAway)};
  }
  if (loaded.code() != ErrorCode::NotFound) co_return loaded.error();
  parts_.superblock.level = level_in_use();
  const Result<std::vector<DirectoryEntry>> segments = parts_.env.disk.list(kSegmentDirectory);
  if (segments && !segments->empty()) {
    co_return Error{ErrorCode::Corruption, fmt::format("{} has segments but no superblock; {}", name, kMoveAway)};
  }
  recovery_.new_store = true;
  parts_.superblock.generation = random_id();
  parts_.superblock.boot = random_id();
  parts_.superblock.boot_id = parts_.env.disk.boot_id();
  co_return co_await parts_.save_superblock();
}

Task<Result<void>> StoreRecovery::find_segments() {
  MENDFS_CO_TRY_VOID(parts_.env.disk.make_directory(kSegmentDirectory));
  MENDFS_CO_TRY_VOID(co_await parts_.env.disk.sync_directory(""));
  MENDFS_CO_TRY(const std::vector<DirectoryEntry> entries, parts_.env.disk.list(kSegmentDirectory));
  for (const DirectoryEntry& entry : entries)
    if (const auto number = parse_segment_name(entry.name)) sizes_[*number] = entry.size;
  co_return Result<void>{};
}

Result<void> StoreRecovery::open_index() {
  Result<std::unique_ptr<Kv>> opened = parts_.env.kv.open(kIndexName);
  const bool is_damaged = opened.code() == ErrorCode::Corruption || opened.code() == ErrorCode::Io;
  if (!opened && !is_damaged) return opened.error();
  if (!opened) return reset_index(opened.error().message);
  parts_.kv = std::move(*opened);
  if (Result<void> read = read_checkpoint(); !read) return reset_index(read.error().message);
  index_is_damaged_ |= parts_.superblock.index_damaged;
  // Even a damaged index is asked which segments there should be, if it knows.
  if (index_is_damaged_ && replay_from_ == 0) return reset_index(kFoundDamaged);
  return {};
}

Result<void> StoreRecovery::reset_index(std::string_view why) {
  if (!sizes_.empty())
    parts_.env.log.warn("building the index of {} anew from {} segments: {}", parts_.options.name, sizes_.size(), why);
  parts_.index.reset();
  parts_.cuts.reset();
  parts_.kv.reset();
  MENDFS_TRY_VOID(parts_.env.kv.destroy(kIndexName));
  MENDFS_TRY(parts_.kv, parts_.env.kv.open(kIndexName));
  index_is_damaged_ = false;
  recovery_.index_rebuilt = true;
  recovery_.blob.clear();
  known_.clear();
  are_counts_stale_ = false;
  for (const Gap& gap : std::exchange(gaps_, {})) with_gaps_.insert(segment_of(gap.position));
  replay_from_ = 0;
  parts_.index_end = 0;
  return {};
}

Result<void> StoreRecovery::read_checkpoint() {
  MENDFS_TRY(const std::optional<std::string> end, parts_.kv->get(keys::kEnd));
  MENDFS_TRY(std::optional<std::string> saved, parts_.kv->get(keys::kCheckpoint));
  MENDFS_TRY(parts_.index_end, end ? unpack<Position>(*end) : Result<Position>(Position{0}));
  MENDFS_TRY(const std::optional<std::string> changed, parts_.kv->get(keys::kRunsChanged));
  are_counts_stale_ = changed || parts_.superblock.level == kFirstLevel;
  if (!saved) {
    // Either nothing was ever flushed, then no segment was ever removed either; or what was flushed is gone.
    MENDFS_TRY(const std::optional<std::string> anew, parts_.kv->get(keys::kBuiltAnew));
    const bool had_segments = !sizes_.empty() || inventory_ || parts_.superblock.durable > position_of(1, 0);
    recovery_.index_rebuilt = had_segments && (!end || anew);
    MENDFS_TRY(saved, parts_.kv->get(keys::kBuiltUntil));
    if (!saved && end && anew) return Error{ErrorCode::Corruption, "the last start did not finish it"};
    if (!saved) return {};
  }
  MENDFS_TRY(Checkpoint checkpoint, unpack<Checkpoint>(*saved));
  if (checkpoint.generation != parts_.superblock.generation)
    return Error{ErrorCode::Corruption, "it belongs to another store"};
  bool sound = true;
  MENDFS_TRY_VOID(
      parts_.kv->scan(std::string(1, keys::kSegment), keys::end_of(keys::kSegment), [&](auto key, auto value) {
        const auto number = keys::number_of<SegmentNumber>(key);
        Result<SegmentSummary> summary = unpack<SegmentSummary>(value);
        sound = number && summary;
        if (sound) known_.emplace(*number, std::move(*summary));
        return sound;
      }));
  if (!sound) return Error{ErrorCode::Corruption, "it has an impossible entry"};
  replay_from_ = checkpoint.position;
  durable_ = checkpoint.position;
  recovery_.blob = std::move(checkpoint.blob);
  for (const Watermark& watermark : checkpoint.watermarks) parts_.watermarks[watermark.range] = watermark.version;
  return {};
}

std::string_view StoreRecovery::why_index_is_unusable() const {
  if (index_is_damaged_) return kFoundDamaged;
  if (recovery_.rebooted && parts_.index_end > durable_) return "it is ahead of what was durable";
  if (recovery_.records_lost) return "segments are missing or cut short";
  // An index that is still being built has emptied no segment, so it knows each one that it has passed.
  const auto is_back = [this](const auto& file) {
    return file.first < segment_of(replay_from_) && !known_.contains(file.first);
  };
  if (recovery_.index_rebuilt && std::ranges::any_of(sizes_, is_back)) return "a segment has come back";
  return {};
}

void StoreRecovery::look_for_known() {
  for (const auto& [number, summary] : known_) {
    const auto file = sizes_.find(number);
    if (file != sizes_.end() && file->second >= summary.size) continue;
    parts_.env.log.error("segment {} of {} is {}", number, parts_.options.name,
                         file == sizes_.end() ? "missing" : "cut short");
    recovery_.records_lost = true;
  }
}

Result<void> StoreRecovery::adopt_summaries() {
  for (auto segment = sizes_.begin(); segment != sizes_.end();) {
    const SegmentNumber number = segment->first;
    const auto known = known_.find(number);
    if (known != known_.end()) {
      are_counts_stale_ = are_counts_stale_ || !known->second.has_bytes_of_ranges();
      // The file of a segment that was closed may be longer than its records.
      if (number < segment_of(replay_from_)) segment->second = known->second.size;
      parts_.segments.adopt(number, std::move(known->second));
      known_.erase(known);
    } else if (number < segment_of(replay_from_)) {
      // Emptied before, and the kill came before its removal.
      rare_branch<"store: a start finds a segment that was emptied">();
      MENDFS_TRY_VOID(parts_.env.disk.remove_now(segment_file_name(number)));
      segment = sizes_.erase(segment);
      continue;
    }
    ++segment;
  }
  parts_.index = std::make_unique<RunIndex>(*parts_.kv, parts_.options.cached_runs_max);
  parts_.cuts = std::make_unique<CutTable>(*parts_.kv, parts_.options.cached_runs_max);
  return {};
}

Task<Result<void>> StoreRecovery::survey() {
  for (auto segment = sizes_.lower_bound(segment_of(replay_from_)); segment != sizes_.end(); ++segment)
    MENDFS_CO_TRY_VOID(co_await survey_segment(segment->first));
  if (durable_ > 0) expect_segment_before(durable_);
  co_return Result<void>{};
}

std::uint32_t StoreRecovery::first_offset(SegmentNumber number) const {
  return number == segment_of(replay_from_) ? offset_of(replay_from_) : 0;
}

std::uint64_t StoreRecovery::size_with_contents(SegmentNumber number) const {
  const auto contents = contents_sizes_.find(number);
  return sizes_.at(number) + (contents == contents_sizes_.end() ? 0 : contents->second);
}

Result<std::shared_ptr<File>> StoreRecovery::open_segment(SegmentNumber number) {
  MENDFS_TRY(std::unique_ptr<File> file, parts_.env.disk.open(segment_file_name(number), OpenMode::Existing));
  return std::shared_ptr<File>(std::move(file));
}

Task<Result<void>> StoreRecovery::survey_segment(SegmentNumber number) {
  MENDFS_CO_TRY(std::shared_ptr<File> file, open_segment(number));
  SegmentWalk walk(parts_, std::move(file), position_of(number, first_offset(number)));
  for (;;) {
    MENDFS_CO_TRY(const std::optional<FoundRecord> record, co_await walk.next());
    if (!record) break;
    if (log_progress("surveyed", number)) co_await sleep_for(parts_.env.loop, 1us);
    MENDFS_CO_TRY_VOID(survey_record(*record));
  }
  sizes_[number] = walk.records_end();
  contents_sizes_[number] = walk.contents_size();
  co_return Result<void>{};
}

Result<void> StoreRecovery::survey_record(const FoundRecord& record) {
  if (!record.intact) {
    gaps_.push_back({record.position, record.size, record.unfinished});
    return {};
  }
  last_intact_ = record.position;
  intact_ends_[segment_of(record.position)] = record.position + record.size;
  // A start may have laid it, and have ended before it saved what was kept.
  if (record.prefix.type == RecordType::Void) breaks_.insert(record.position);
  if (record.prefix.type == RecordType::Begin) return check_begin(record);
  if (record.prefix.type != RecordType::Sync) return {};
  MENDFS_TRY(const SyncMeta sync, decode_meta<SyncMeta>(record.prefix, record.head));
  durable_ = std::max(durable_, sync.durable);
  for (const Watermark& watermark : sync.watermarks) {
    Version& known = parts_.watermarks[watermark.range];
    known = std::max(known, watermark.version);
  }
  return {};
}

Result<void> StoreRecovery::check_begin(const FoundRecord& record) {
  MENDFS_TRY(const BeginMeta begin, decode_meta<BeginMeta>(record.prefix, record.head));
  const SegmentNumber number = segment_of(record.position);
  if (begin.generation != parts_.superblock.generation) {
    return Error{ErrorCode::Corruption,
                 fmt::format("{} of {} belongs to another store", segment_file_name(number), parts_.options.name)};
  }
  if (begin.previous_end <= (recovery_.index_rebuilt ? 0 : replay_from_)) return {};
  if (!expect_segment_before(begin.previous_end)) return {};
  const bool missing = !sizes_.contains(segment_of(begin.previous_end));
  if (!missing || is_torn({position_of(segment_of(begin.previous_end), 0), 0, false})) return {};
  // Known before the end of the survey: the index, which names what was in it, is built anew too.
  parts_.env.log.error("segment {} of {} is missing", segment_of(begin.previous_end), parts_.options.name);
  recovery_.records_lost = true;
  return {};
}

/// False when it is not known whether a segment that reached up to `end` is to be there.
bool StoreRecovery::expect_segment_before(Position end) {
  const SegmentNumber number = segment_of(end);
  const bool may_be_removed = !inventory_ || number < segment_of(inventory_->end);
  if (recovery_.index_rebuilt && may_be_removed && !sizes_.contains(number)) {
    // An index that is built anew does not know which segments compaction has removed.
    if (position_of(number, 0) >= durable_) breaks_.insert(position_of(number, 0));
    return false;
  }
  expect_end(end);
  return true;
}

/// A segment that ends exactly before a record shows nothing by itself; what came after it does.
void StoreRecovery::expect_end(Position end) {
  const SegmentNumber number = segment_of(end);
  const auto file = sizes_.find(number);
  const std::uint64_t size = file == sizes_.end() ? 0 : file->second;
  if (size >= offset_of(end)) return;
  const Position file_end = position_of(number, static_cast<std::uint32_t>(size));
  const auto open =
      std::find_if(gaps_.begin(), gaps_.end(), [&](const Gap& gap) { return gap.position + gap.size == file_end; });
  if (open != gaps_.end()) {
    open->size = end - open->position;
    open->unfinished = false;
  } else {
    gaps_.push_back({file_end, end - file_end, false});
  }
}

/// Unless the machine has rebooted, since a disk that fails a sync may also fail to store the news of that.
Task<Result<void>> StoreRecovery::write_tail_again() {
  if (recovery_.rebooted && !parts_.superblock.boot_id.empty()) co_return Result<void>{};
  for (auto segment = sizes_.lower_bound(segment_of(durable_)); segment != sizes_.end(); ++segment) {
    const SegmentNumber number = segment->first;
    MENDFS_CO_TRY(const std::shared_ptr<File> file, open_segment(number));
    const std::uint64_t begin = number == segment_of(durable_) ? offset_of(durable_) : 0;
    MENDFS_CO_TRY_VOID(co_await write_again(file, begin, size_with_contents(number)));
  }
  co_return Result<void>{};
}

/// Whether it may be what is left of a write that was never finished.
bool StoreRecovery::is_torn(const Gap& gap) const {
  return gap.position >= durable_ && (recovery_.rebooted || (gap.unfinished && gap.position > last_intact_));
}

/// Marks all ranges as incomplete, if durable records are known to be lost.
Task<Result<void>> StoreRecovery::save_losses() {
  recovery_.records_lost |= !std::ranges::all_of(gaps_, [this](const Gap& gap) { return is_torn(gap); });
  if (!recovery_.records_lost) co_return Result<void>{};
  rare_branch<"store: a start finds that durable records are lost">();
  for (RangeState& range : parts_.superblock.ranges) range.complete = false;
  parts_.superblock.complete_at_birth = false;
  // No position of the past tells a waiting fsync any more that its bytes are here.
  parts_.superblock.boot = random_id();
  parts_.superblock.earlier.clear();
  co_return co_await parts_.save_superblock();
}

Task<Result<void>> StoreRecovery::judge_gaps() {
  for (const Gap& gap : gaps_) {
    if (is_torn(gap)) {
      rare_branch<"store: the log has a torn record">();
      recovery_.discarded_bytes += gap.size;
      continue;
    }
    parts_.env.log.error("{} of {} is damaged at byte {}: {} bytes are no records",
                         segment_file_name(segment_of(gap.position)), parts_.options.name, offset_of(gap.position),
                         gap.size);
  }
  MENDFS_CO_TRY_VOID(co_await save_losses());
  // A damaged record that ends in zeros looks like one that a kill has torn, but it may have been acknowledged. That is
  // stored before the gap is closed, since the next start would not see it.
  if (!recovery_.rebooted && recovery_.discarded_bytes > 0) {
    MENDFS_CO_TRY_VOID(co_await sync_found());
    begin_new_boot();
    MENDFS_CO_TRY_VOID(co_await parts_.save_superblock());
  }
  // From the back, so that a gap before one that is cut off is cut off too.
  std::sort(gaps_.begin(), gaps_.end(), [](const Gap& a, const Gap& b) { return a.position > b.position; });
  for (const Gap& gap : gaps_) MENDFS_CO_TRY_VOID(co_await close_gap(gap));
  co_return Result<void>{};
}

Task<Result<void>> StoreRecovery::close_gap(Gap gap) {
  const SegmentNumber number = segment_of(gap.position);
  MENDFS_CO_TRY(std::unique_ptr<File> opened, parts_.env.disk.open(segment_file_name(number), OpenMode::OpenOrCreate));
  const std::shared_ptr<File> file = std::move(opened);
  MENDFS_CO_TRY(const std::uint64_t file_size, file->size());
  if (const std::uint64_t size = sizes_[number]; file_size > size) {
    // A table of contents would bring the record back that the void hides. It goes first, whenever the power does.
    if (contents_sizes_[number] > 0) rare_branch<"store: a gap ends a table of contents">();
    MENDFS_CO_TRY_VOID(file->truncate(size));
    MENDFS_CO_TRY_VOID(co_await file->sync());
  }
  contents_sizes_.erase(number);
  MENDFS_CO_TRY_VOID(co_await make_writable(file, offset_of(gap.position), kPrefixSize));
  MENDFS_CO_TRY_VOID(lay_void(*file, gap));
  // The later ones are synced together.
  if (number < segment_of(replay_from_)) MENDFS_CO_TRY_VOID(co_await file->sync());
  co_return Result<void>{};
}

/// Makes it a void record, or the end of the last segment.
Result<void> StoreRecovery::lay_void(File& file, const Gap& gap) {
  const SegmentNumber number = segment_of(gap.position);
  const std::uint32_t offset = offset_of(gap.position);
  std::uint64_t& size = sizes_[number];
  const std::uint64_t end = offset + gap.size;
  if (gap.size < kPrefixSize || (end == size && number == sizes_.rbegin()->first)) {
    size = offset;
    parts_.segments.set_size(number, size);
    return file.truncate(offset);
  }
  const std::string head =
      encode_head(RecordType::Void, gap.position, {}, {}, static_cast<std::uint32_t>(gap.size - kPrefixSize));
  const std::array<ByteView, 1> pieces{bytes_of(head)};
  MENDFS_TRY_VOID(file.write(offset, pieces));
  if (end <= size) return {};
  size = end;
  parts_.segments.set_size(number, size);
  return file.truncate(end);
}

/// Up to where nothing of what the life before wrote is missing. Requires: what was found is durable.
Position StoreRecovery::kept_until() const {
  // After a failed write-out the page cache may show what the device has not.
  if (parts_.superblock.boot_id.empty()) return durable_;
  const auto first_break = breaks_.lower_bound(durable_);
  Position broken = first_break == breaks_.end() ? UINT64_MAX : *first_break;
  for (const Gap& gap : gaps_) broken = std::min(broken, gap.position);
  if (broken < durable_ || (broken < UINT64_MAX && offset_of(broken) > 0)) return broken;
  // What is at the front of a segment says where the one before it ended. Without it, or when the power cut left the
  // segment empty, only what can be read of the one before is known.
  const auto after = broken == UINT64_MAX ? intact_ends_.end() : intact_ends_.lower_bound(segment_of(broken));
  return after == intact_ends_.begin() ? durable_ : std::max(durable_, std::prev(after)->second);
}

/// Bytes that were not synced may be lost. Requires: what was found is durable.
void StoreRecovery::begin_new_boot() {
  std::vector<protocol::EarlierLife>& earlier = parts_.superblock.earlier;
  earlier.push_back({parts_.superblock.boot, kept_until()});
  if (earlier.size() > kEarlierLivesMax) earlier.erase(earlier.begin());
  parts_.superblock.boot_id = parts_.env.disk.boot_id();
  parts_.superblock.boot = random_id();
  for (RangeState& range : parts_.superblock.ranges) {
    range.behind = range.complete;
    range.lost_below = std::max(range.lost_below, parts_.superblock.above_terms_of(range));
  }
}

/// Answers where it ends.
Task<Result<Position>> StoreRecovery::sync_found() {
  Position end = 0;
  for (const auto& [number, size] : sizes_) {
    end = position_of(number, static_cast<std::uint32_t>(size));
    if (number < segment_of(replay_from_)) continue;
    MENDFS_CO_TRY(const std::shared_ptr<File> file, open_segment(number));
    MENDFS_CO_TRY(const std::uint64_t file_size, file->size());
    if (file_size > size_with_contents(number)) MENDFS_CO_TRY_VOID(file->truncate(size_with_contents(number)));
    MENDFS_CO_TRY_VOID(co_await file->sync());
  }
  MENDFS_CO_TRY_VOID(co_await parts_.env.disk.sync_directory(kSegmentDirectory));
  co_return end;
}

/// What was found may be answered for from now on, so it is made durable; writing goes on in a new segment.
Task<Result<void>> StoreRecovery::finish() {
  MENDFS_CO_TRY(const Position end, co_await sync_found());
  const SegmentNumber next = std::max({sizes_.empty() ? 1 : sizes_.rbegin()->first + 1, number_after(durable_),
                                       number_after(replay_from_), number_after(parts_.index_end)});
  parts_.log.start(parts_.superblock.generation, next, end);
  parts_.flushed = recovery_.index_rebuilt ? 0 : replay_from_;
  // A loss is saved by now, and must not be found again.
  parts_.has_inventory = inventory_ && !recovery_.records_lost;
  if (!parts_.has_inventory) MENDFS_CO_TRY_VOID(co_await parts_.drop_inventory());
  recovery_.end = std::max(end, durable_);  // compaction may have taken the last segment
  // The newest segments may be gone with the index. No inventory names them yet, and they leave no hole in the numbers.
  const bool may_lack_tail = recovery_.index_rebuilt && !has_old_index_vouched_;
  if (may_lack_tail)
    parts_.env.log.info("{} had no index: it asks the other replicas for its newest writes", parts_.options.name);
  if (recovery_.rebooted || may_lack_tail) begin_new_boot();
  const bool is_more_here = note_ranges();
  const bool is_upgraded = parts_.superblock.level == kFirstLevel;
  if (is_upgraded) parts_.superblock.level = oldest_level();
  if (!recovery_.rebooted && !recovery_.index_rebuilt && !is_more_here && !is_upgraded) co_return Result<void>{};
  parts_.superblock.index_damaged = false;
  co_return co_await parts_.save_superblock();
}

/// Without this, a kill before the first flush would look like the loss of the index.
Task<Result<void>> StoreRecovery::mark_new_index() {
  KvBatch batch;
  batch.put(std::string(keys::kEnd), pack(Position{0}));
  MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->apply(batch)));
  co_return co_await flush_replayed();
}

/// Whether it is time to let others run.
bool StoreRecovery::log_progress(std::string_view what, SegmentNumber number) {
  const bool breathe = ++records_seen_ % page_size(kRecordsPerBreath) == 0;
  const Time now = parts_.env.loop.now();
  if (now < progress_logged_ + timing::kProgressLogEvery) return breathe;
  progress_logged_ = now;
  parts_.env.log.info("opening {}: {} segment {} of {}", parts_.options.name, what, number,
                      sizes_.empty() ? 0 : sizes_.rbegin()->first);
  return breathe;
}

// The second reading of the log's tail: what it says is brought into the index.

Task<Result<void>> StoreRecovery::replay() {
  for (auto segment = sizes_.lower_bound(segment_of(replay_from_)); segment != sizes_.end(); ++segment)
    parts_.segments.set_size(segment->first, segment->second);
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
    MENDFS_CO_TRY(const bool is_half_written, co_await has_torn_data(&reader, &*record));
    if (is_half_written) {
      rare_branch<"store: a power cut left a record with torn data">();
      gaps_.push_back({record->position, record->size, false});
      continue;
    }
    MENDFS_CO_TRY_VOID(replay_record(*record));
    if (parts_.kv->unflushed_size() < parts_.sizes.index_flush) continue;
    // Memory stays bounded. The remembered position stays as well: a start after a crash now replays the same again.
    MENDFS_CO_TRY_VOID(co_await file->sync());
    MENDFS_CO_TRY_VOID(co_await flush_replayed());
  }
}

Task<Result<void>> StoreRecovery::flush_replayed() {
  MENDFS_CO_TRY_VOID(parts_.complete_index());
  const Result<void> flushed = co_await parts_.kv->checkpoint();
  // On a full disk it stays in memory, as it does while the store runs.
  if (flushed.code() == ErrorCode::NoSpace) co_return Result<void>{};
  co_return flushed;
}

/// A kill leaves a record short, but what is there is right; a power cut may leave any part of it.
Task<Result<bool>> StoreRecovery::has_torn_data(SegmentReader* reader, const FoundRecord* record) {
  if (!recovery_.rebooted || record->position < durable_ || record->prefix.type != RecordType::Run) co_return false;
  const Result<RunHeader> header = decode_run(record->prefix, record->head);
  if (!header) co_return true;
  MENDFS_CO_TRY(const bool intact, co_await reader->data_is_intact(record, header->layout.block_size));
  co_return !intact;
}

Result<void> StoreRecovery::replay_record(const FoundRecord& record) {
  if (record.prefix.type == RecordType::Cuts) return replay_cuts(record);
  if (record.prefix.type == RecordType::Deletions) return replay_deletions(record);
  if (record.prefix.type == RecordType::Dead) return replay_dead(record);
  if (record.prefix.type == RecordType::Run) return replay_run(record);
  return {};
}

Result<void> StoreRecovery::replay_run(const FoundRecord& record) {
  const Result<RunHeader> header = decode_run(record.prefix, record.head);
  if (!header) {
    gaps_.push_back({record.position, record.size, false});
    return {};
  }
  ++recovery_.replayed_runs;
  const StoredRun run = stored_run(*header, record.position);
  if (header->writer.sequence != 0) {
    std::vector<SeenWrite>& writes = recovery_.writes;
    if (writes.size() == kSeenWritesMax) writes.erase(writes.begin(), writes.begin() + kSeenWritesMax / 2);
    writes.push_back({header->writer, run.range, run.version});
  }
  MENDFS_TRY(const std::vector<StoredRun> already, live_parts(parts_, *header, record.position));
  if (already.empty()) return parts_.index_run(*header, record.position, record.prefix.meta_size);
  // The index came back from after its last flush; only the counts are older.
  rare_branch<"store: a replayed run is in the index already">();
  parts_.segments.add_version(run);
  return {};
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

// Only a store without its index needs what follows.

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
    const bool is_step = left >= page_size(kNewestSegments) && !has_gap;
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
  // It was the old index that was damaged. The next start must not discard this one.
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
    // Old segments have come back, and may hide the lack of others, or have replaced newer ones of the same number.
    inventory_.reset();
    if (!has_old_index_vouched_) return distrust_ranges();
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
