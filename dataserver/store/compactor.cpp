#include "dataserver/store/compactor.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/number_survey.h"
#include "dataserver/store/run_lister.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

using namespace std::chrono_literals;

/// Index entries looked at between two breaths.
constexpr std::size_t kTrimStep = 256;
/// Files, likewise. Fewer if they take longer.
constexpr std::size_t kStepsMax = 256;
constexpr auto kWorkMax = 500us;
/// Records, likewise: what is in the page cache is read without waiting. Waiting for the device is rest for the others.
constexpr std::size_t kRecordsMax = 64;
/// Emptied segments whose space should be freed before more are looked at.
constexpr std::size_t kEmptiedMax = 16;
/// Files trimmed before segments are looked at again: the last ones can be emptied long before all files are trimmed.
constexpr std::size_t kTrimFilesMax = 4096;
constexpr auto kBreath = 5ms;
constexpr auto kBreathInHaste = 1ms;
constexpr auto kPauseMin = 1ms;
/// While there are too many dead bytes, records are moved so many times as fast.
constexpr std::uint64_t kHaste = 8;
/// Data that the disk fails to read again after so long counts as damaged.
constexpr auto kReadAgainAfter = 1min;
constexpr auto kReadAgainWhenFull = 1s;
constexpr auto kStuckAgainAfter = 24h;

/// On a disk that is nearly full segments are emptied up to this live share.
constexpr double kLiveMaxWhenScarce = 0.9;
/// The same for what a merge has left, while there is ample room.
constexpr double kLiveMaxWhenOwed = 0.75;
/// A smaller segment is not closed before its time.
constexpr std::uint64_t kClosedEarlyMin = 32U << 10;

struct TrimCandidate {
  ClassKey key;
  StoredRun run;
};

/// Work of many steps, which must not keep the loop from everybody else.
class Stretch {
 public:
  explicit Stretch(const Loop& loop) : loop_(loop) { begin(); }
  void begin() {
    steps_ = 0;
    began_ = loop_.now();
  }
  /// After each step: whether it is time for a breath.
  bool is_over() { return ++steps_ >= page_size(kStepsMax) || loop_.now() - began_ >= kWorkMax; }

 private:
  const Loop& loop_;
  std::size_t steps_ = 0;
  Time began_{};
};

/// A crash may keep any beginning of the index's changes. So the runs go before the note that they have to.
Result<void> end_trimming(StoreParts& parts, const std::vector<InodeNumber>& inodes) {
  MENDFS_TRY_VOID(parts.complete_index());
  return parts.checked(parts.cuts->trimmed(inodes));
}

/// A record of an older level grows when it is written again.
std::uint64_t moved_size(InodeNumber inode, const CutEntry& entry) {
  RecordBatch moved;
  moved.add(RecordType::Cuts, pack(CutsMeta{entry.record_of(inode)}));
  return moved.size();
}

/// Returns by how much this record of cuts is larger than it counts, once it is moved. That is 0 for a dead one.
std::uint64_t uncounted_size(StoreParts& parts, const FoundRecord& record) {
  const Result<CutsMeta> stored = decode_meta<CutsMeta>(record.prefix, record.head);
  if (!stored) return 0;
  const Result<const CutEntry*> entry = parts.checked(parts.cuts->get(stored->inode));
  if (!entry || (*entry)->position != record.position) return 0;
  const std::uint64_t size = moved_size(stored->inode, **entry);
  return size - std::min<std::uint64_t>(size, counted_size(stored->inode, **entry));
}

}  // namespace

Task<Result<bool>> Compactor::trim() {
  InodeNumber from = 0;
  for (std::size_t count = 0; count < page_size(kTrimFilesMax);) {
    MENDFS_CO_TRY(const std::vector<InodeNumber> files,
                  parts_.checked(parts_.cuts->next_to_trim(from, page_size(kTrimFilesMax) - count)));
    if (files.empty()) co_return co_await sweep();
    MENDFS_CO_TRY_VOID(co_await trim_files(files));
    if (files.back() == UINT64_MAX) co_return true;
    from = files.back() + 1;
    count += files.size();
  }
  co_return false;
}

Task<Result<void>> Compactor::trim_files(std::vector<InodeNumber> inodes) {
  std::vector<InodeNumber> trimmed;
  const std::string end = keys::run_class({inodes.back(), UINT32_MAX});
  co_await parts_.kv->load(keys::numbered(keys::kRun, inodes.front()), end);
  MENDFS_CO_TRY_VOID(parts_.usable());
  MENDFS_CO_TRY_VOID(parts_.complete_index());
  Stretch stretch(parts_.env.loop);
  for (const InodeNumber inode : inodes) {
    MENDFS_CO_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(inode)));
    const CutEntry cut = *found;
    for (std::string cursor = keys::numbered(keys::kRun, inode); !cursor.empty();) {
      MENDFS_CO_TRY(cursor, trim_runs(inode, cut, cursor));
      if (cursor.empty()) {
        // Cut again meanwhile: it stays noted for another round.
        MENDFS_CO_TRY(const CutEntry* const now, parts_.checked(parts_.cuts->get(inode)));
        if (now->deleted == cut.deleted && now->cuts == cut.cuts) trimmed.push_back(inode);
      }
      if (cursor.empty() && !stretch.is_over()) continue;
      MENDFS_CO_TRY_VOID(end_trimming(parts_, std::exchange(trimmed, {})));
      co_await sleep_for(parts_.env.loop, breath());
      std::string next = cursor;
      if (next.empty()) next = keys::numbered(keys::kRun, inode + 1);
      co_await parts_.kv->load(std::move(next), end);
      MENDFS_CO_TRY_VOID(parts_.usable());
      MENDFS_CO_TRY_VOID(parts_.complete_index());
      stretch.begin();
    }
  }
  co_return end_trimming(parts_, trimmed);
}

/// Some of a file's entries; where to go on, or nothing. Requires: the store has all changes of this file's entries.
Result<std::string> Compactor::trim_runs(InodeNumber inode, const CutEntry& cut, const std::string& cursor) {
  std::vector<TrimCandidate> step;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const auto parsed = keys::parse_run(entry_key);
    Result<StoredRun> run = unpack<StoredRun>(value);
    if (!parsed || !run || !run->step.is_valid()) return true;  // whoever needs it finds it damaged
    run->first = parsed->unit;
    step.push_back({parsed->key, *run});
    return step.size() < page_size(kTrimStep);
  };
  MENDFS_TRY_VOID(parts_.checked(parts_.kv->scan(cursor, keys::run_class({inode, UINT32_MAX}), visit)));
  for (const TrimCandidate& candidate : step) {
    const StoredRun& run = candidate.run;
    const std::uint32_t visible = count_before(candidate.key, run, cut.limit_for(run.cut));
    if (visible == run.count) continue;
    RunChange change;
    change.removed.push_back(run);
    if (visible > 0) change.added.push_back(part_of(run, run.first, run.first + visible));
    MENDFS_TRY_VOID(parts_.checked(parts_.index->replace(candidate.key, run, change.added, parts_.log.end())));
    parts_.account(change);
  }
  return step.size() < page_size(kTrimStep) ? std::string() : keys::run(step.back().key, step.back().run.first + 1);
}

/// One page. False: there may be more to sweep, or to trim.
Task<Result<bool>> Compactor::sweep() {
  DeadNumbers& dead = parts_.cuts->dead();
  MENDFS_CO_TRY(const std::optional<InodeNumber> first, parts_.checked(dead.next_to_sweep()));
  if (!first) {
    if (std::exchange(has_swept_, false)) MENDFS_CO_TRY_VOID(co_await end_sweeps());
    co_return true;
  }
  MENDFS_CO_TRY(const DeadEntry* const entry, parts_.checked(dead.page_of(*first)));
  NumberPage numbers = entry->numbers;
  MENDFS_CO_TRY_VOID(co_await sweep_page(std::move(numbers)));
  co_return false;
}

Task<Result<void>> Compactor::sweep_page(NumberPage dead) {
  Stretch stretch(parts_.env.loop);
  for (const NumberPage::Span& span : dead.spans()) {
    const InodeNumber end = dead.first() + span.last + 1;
    for (InodeNumber from = dead.first() + span.first; from < end; from += kNumbersAtOnce) {
      if (stretch.is_over()) {
        co_await sleep_for(parts_.env.loop, breath());
        co_await parts_.kv->load(keys::numbered(keys::kCuts, from), keys::numbered(keys::kCuts, dead.end()));
        MENDFS_CO_TRY_VOID(parts_.usable());
        stretch.begin();
      }
      MENDFS_CO_TRY_VOID(sweep_numbers(from, std::min(from + kNumbersAtOnce, end)));
    }
  }
  co_return parts_.checked(parts_.cuts->dead().swept(dead));
}

/// Only a store that has missed their deletion still has runs.
Result<void> Compactor::sweep_numbers(InodeNumber from, InodeNumber until) {
  MENDFS_TRY(const CutTable::Entries entries, parts_.checked(parts_.cuts->stored(from, until)));
  std::vector<InodeNumber> with_runs;
  for (InodeNumber number = from;; with_runs.push_back(number++)) {
    MENDFS_TRY(number, next_with_runs(parts_, number, until));
    if (number == until) break;
  }
  for (const auto& [inode, entry] : entries) parts_.release_cuts(inode, entry);
  has_swept_ = has_swept_ || !entries.empty();
  return parts_.checked(parts_.cuts->sweep(entries, with_runs));
}

/// If nothing more is written, the newest segment and the index's files would stay as large as they are.
Task<Result<void>> Compactor::end_sweeps() {
  const SegmentNumber number = segment_of(parts_.log.end());
  if (!parts_.log.closed(number) && offset_of(parts_.log.end()) >= kClosedEarlyMin) {
    const SegmentSummary& newest = parts_.segments.at(number);
    // On a full disk it stays open.
    if (newest.live_bytes < newest.size / 4) (void)parts_.close_segment();
  }
  const Result<void> flushed = co_await flusher_.flush();
  if (flushed.code() == ErrorCode::NoSpace) co_return Result<void>();
  co_return flushed;
}

bool Compactor::is_worth_emptying(SegmentNumber number, const SegmentSummary& summary) const {
  if (!parts_.log.closed(number) || flusher_.is_retired(number)) return false;
  const auto stuck = stuck_.find(number);
  if (stuck != stuck_.end() && stuck->second.kept_bytes == summary.kept_bytes() &&
      parts_.env.loop.now() < stuck->second.next_try)
    return false;
  const std::uint64_t kept = number <= unsure_until_ ? summary.live_bytes : summary.kept_bytes();
  const auto overhead = overhead_.find(number);
  const std::uint64_t size =
      summary.size - (overhead == overhead_.end() ? 0 : std::min(summary.size, overhead->second));
  return static_cast<double>(kept) <= static_cast<double>(size) * live_max_;
}

void Compactor::look_at_space() {
  live_max_ = parts_.options.compaction_live_max;
  const SpaceGuard::Room room = parts_.space.room();
  if (owes_much()) live_max_ = std::max(live_max_, kLiveMaxWhenOwed);
  if (room == SpaceGuard::Room::Scarce ||
      (room == SpaceGuard::Room::Low && (owes_much() || parts_.space.has_much_dead())))
    live_max_ = std::max(live_max_, kLiveMaxWhenScarce);
}

bool Compactor::owes_much() const { return owed_ >= parts_.sizes.segment_for(parts_.segments.live_bytes()); }

/// Emptiest first: their space comes at the lowest price.
std::vector<SegmentNumber> Compactor::worth_emptying() const {
  // Those begun from here on hold what is being moved.
  const auto end = parts_.segments.all().lower_bound(segment_of(parts_.log.end()));
  std::vector<std::pair<std::uint64_t, SegmentNumber>> found;
  for (auto segment = parts_.segments.all().begin(); segment != end; ++segment)
    if (is_worth_emptying(segment->first, segment->second))
      found.emplace_back(segment->second.kept_bytes(), segment->first);
  std::sort(found.begin(), found.end());
  std::vector<SegmentNumber> numbers;
  for (const auto& [kept_bytes, number] : found) numbers.push_back(number);
  return numbers;
}

Task<Result<Compactor::Emptied>> Compactor::empty_segments() {
  MENDFS_CO_TRY(Emptied emptied, co_await empty_some(false));
  if (emptied.count > 0 || !emptied.lacks_room || flusher_.has_retired()) co_return emptied;
  // Cuts, or other programs, have taken the room to move. Without the spare file it might never come back.
  const std::optional<std::uint64_t> size = least_to_borrow();
  if (!size || !fits_with_spare(*size)) co_return emptied;
  if (!fits_with_spare(with_index(*size)) && parts_.kv->unflushed_size() > 0) (void)co_await flusher_.flush();
  MENDFS_CO_TRY_VOID(parts_.usable());
  if (!fits_with_spare(with_index(*size))) co_return emptied;
  rare_branch<"compaction: the spare file is the room to move">();
  const Result<void> done = co_await parts_.with_spare(empty_and_remove(&emptied));
  if (!done && done.code() != ErrorCode::NoSpace) co_return done.error();
  co_return emptied;
}

/// Deletions are refused while the spare file is lent, so it is not lent for what is known not to fit.
std::optional<std::uint64_t> Compactor::least_to_borrow() const {
  std::optional<std::uint64_t> least;
  for (const SegmentNumber number : worth_emptying()) {
    if (damaged_.contains(number)) continue;
    std::uint64_t size = parts_.segments.at(number).kept_bytes();
    const auto measured = measured_.find(number);
    if (measured != measured_.end() && measured->second.kept_bytes == size) size = measured->second.size_to_move;
    least = std::min(size, least.value_or(size));
  }
  return least;
}

bool Compactor::fits_with_spare(std::uint64_t size) const {
  const std::uint64_t spare = parts_.space.spare().size();
  return spare > 0 && parts_.space.ask_disk() && size <= spare + parts_.space.free_bytes();
}

/// What a move takes, with the flush of the index that ends it.
std::uint64_t Compactor::with_index(std::uint64_t size) const { return size + size / 8 + parts_.kv->unflushed_size(); }

/// Borrowed space comes back only with the whole segment. Returns nothing if damage would keep that. The summary counts
/// cuts at their size of level 17, and later levels add to it.
Task<std::optional<std::uint64_t>> Compactor::size_to_move(SegmentNumber number) {
  const Result<std::shared_ptr<File>> file = parts_.log.file(number);
  if (!file) co_return std::nullopt;
  SegmentReader segment(parts_, *file, number, parts_.segments.at(number).size);
  std::uint64_t uncounted = 0;
  for (std::uint64_t offset = 0, records = 1;; ++records) {
    const Result<std::optional<FoundRecord>> record = co_await segment.at(offset);
    if (!record || (*record && !(*record)->intact)) co_return std::nullopt;
    if (!*record) co_return parts_.segments.at(number).kept_bytes() + uncounted;
    offset += (*record)->size;
    if ((*record)->prefix.type == RecordType::Cuts) uncounted += uncounted_size(parts_, **record);
    if (records % page_size(kRecordsMax) == 0) co_await rest(pause());
  }
}

Task<Result<void>> Compactor::empty_and_remove(Emptied* emptied) {
  MENDFS_CO_TRY(*emptied, co_await empty_some(true));
  if (emptied->count == 0) co_return Result<void>();
  co_return co_await flusher_.flush();
}

Task<Result<Compactor::Emptied>> Compactor::empty_some(bool borrows) {
  is_borrowing_ = borrows;
  look_at_space();
  const std::uint64_t owed = owes_much() ? owed_ : 0;
  MENDFS_CO_TRY(const Position news_end, parts_.checked(parts_.cuts->dead().news_end()));
  unsure_until_ = segment_of(news_end);
  if (dead_.are_too_many()) MENDFS_CO_TRY_VOID(parts_.close_large_segment());
  Emptied emptied;
  std::uint64_t moved_bytes = 0;
  for (const SegmentNumber number : worth_emptying()) {
    const std::uint64_t live_bytes = parts_.segments.at(number).live_bytes;
    moved_bytes += live_bytes;
    if (borrows && emptied.count > 0) break;
    if (borrows && damaged_.contains(number)) continue;
    if (emptied.count == page_size(kEmptiedMax) || (emptied.count > 0 && moved_bytes > parts_.sizes.segment)) break;
    // Half a segment moved on a full disk would only make it fuller.
    const std::uint64_t kept_bytes = parts_.segments.at(number).kept_bytes();
    const std::uint64_t needed = is_borrowing_ ? with_index(kept_bytes) : live_bytes;
    if (needed > 0 && !room_.take(needed, is_borrowing_ ? SpaceUse::Reserve : SpaceUse::Moves)) {
      emptied.lacks_room = true;
      break;
    }
    if (borrows) {
      const std::optional<std::uint64_t> size = co_await size_to_move(number);
      if (!size) damaged_.insert(number);
      if (size) measured_[number] = {kept_bytes, *size};
      if (!size || !room_.take(with_index(*size), SpaceUse::Reserve)) {
        room_.give_back();
        continue;
      }
    }
    const Time begun = parts_.env.loop.now();
    const Result<bool> done = co_await empty_segment(number);
    room_.give_back();
    if (done.code() == ErrorCode::NoSpace) {
      rare_branch<"compaction: the disk fills up while a segment is emptied">();
      emptied.lacks_room = true;
      break;
    }
    if (!done) co_return done.error();
    if (*done) {
      stuck_.erase(number);
      damaged_.erase(number);
      measured_.erase(number);
      overhead_.erase(number);
      flusher_.retire(number);
      const std::uint64_t size = parts_.segments.at(number).size;
      emptied = {emptied.count + 1, emptied.dead_bytes + size - std::min(size, live_bytes)};
    } else {
      rare_branch<"compaction: damage keeps a segment from being emptied">();
      Stuck& stuck = stuck_[number];
      stuck.kept_bytes = parts_.segments.at(number).kept_bytes();
      // A head that could not be read may be readable later, and then no repair changes the kept bytes.
      if (stuck.next_try <= begun) stuck.next_try = begun + kStuckAgainAfter;
    }
  }
  // What no segment is worth is forgiven.
  owed_ -= std::min(owed_, emptied.count == 0 ? owed : emptied.dead_bytes);
  co_return emptied;
}

Duration Compactor::breath() const {
  return dead_.are_too_many() || parts_.space.room() == SpaceGuard::Room::Scarce ? kBreathInHaste : kBreath;
}

Duration Compactor::pause() const {
  if (dead_.are_too_many() || owes_much() || parts_.space.room() != SpaceGuard::Room::Ample) return breath();
  return std::max<Duration>(kBreath, parts_.clients.pause_of(BackgroundWork::Compaction));
}

Duration Compactor::time_for(std::uint64_t size) const {
  const std::uint64_t per_second = parts_.options.compaction_bytes_per_second * (dead_.are_too_many() ? kHaste : 1);
  return std::chrono::nanoseconds(size * 1'000'000'000 / per_second);
}

Task<void> Compactor::rest(Duration duration) {
  const Time end = parts_.env.loop.now() + duration;
  do {
    co_await sleep_until(parts_.env.loop, std::min<Time>(end, parts_.env.loop.now() + 4 * kBreath));
  } while (parts_.env.loop.now() < end && !dead_.are_too_many());
}

/// False when something in it counts that cannot be read.
Task<Result<bool>> Compactor::empty_segment(SegmentNumber number) {
  const Result<std::shared_ptr<File>> file = parts_.log.file(number);
  if (file.code() == ErrorCode::NotFound) co_return false;
  if (!file) co_return file.error();
  SegmentReader segment(parts_, *file, number, parts_.segments.at(number).size);
  bool all_moved = true;
  bool all_intact = true;
  std::size_t records = 0;
  Duration owed{};  // pauses for what was moved
  std::vector<InodeNumber> deleted;
  std::uint64_t deletion_bytes = 0;
  for (std::uint64_t offset = 0;;) {
    MENDFS_CO_TRY(std::optional<FoundRecord> record, co_await segment.at(offset));
    if (!record) break;
    offset += record->size;
    if (++records % page_size(kRecordsMax) == 0 || owed >= kPauseMin)
      co_await rest(std::max(std::exchange(owed, {}), pause()));
    if (!record->intact) {
      all_intact = false;
    } else if (record->prefix.type == RecordType::Cuts) {
      MENDFS_CO_TRY_VOID(move_cuts(*record));
    } else if (record->prefix.type == RecordType::Deletions) {
      MENDFS_CO_TRY_VOID(keep_deletions(*record, deleted));
      deletion_bytes += record->size;
    } else if (record->prefix.type == RecordType::Dead) {
      MENDFS_CO_TRY_VOID(move_dead(*record));
    } else if (record->prefix.type == RecordType::Run) {
      const Position before = parts_.log.end();
      MENDFS_CO_TRY(const bool moved, co_await move_run(*file, *record));
      all_moved = all_moved && moved;
      if (parts_.log.end() != before) owed += time_for(record->size);
    }
    MENDFS_CO_TRY_VOID(parts_.usable());
  }
  // What is still held is the room for the rest.
  room_.give_back();
  if (!all_intact) MENDFS_CO_TRY_VOID(co_await move_unreadable_dead(number));
  // What cannot be read may have been a part of what counts.
  if (!all_moved || (!all_intact && parts_.segments.at(number).kept_bytes() > deletion_bytes)) co_return false;
  MENDFS_CO_TRY_VOID(co_await move_deletions(std::move(deleted)));
  co_return true;
}

template <class Write>
Result<void> Compactor::append_moved(Write write) {
  if (!is_borrowing_) MENDFS_TRY_VOID(parts_.check_not_lent());
  const auto uncounted_in = [this](SegmentNumber number) -> std::uint64_t {
    const auto found = parts_.segments.all().find(number);
    if (found == parts_.segments.all().end()) return 0;
    return found->second.size - std::min(found->second.size, found->second.kept_bytes());
  };
  const SegmentNumber newest = segment_of(parts_.log.end());
  const std::uint64_t before = uncounted_in(newest);
  MENDFS_TRY_VOID(write());
  parts_.moved_end = parts_.log.end();
  const SegmentNumber number = segment_of(parts_.moved_end);
  const std::uint64_t after = uncounted_in(number);
  overhead_[number] += number == newest ? after - std::min(after, before) : after;
  return {};
}

/// What many records said of a few files each is one record afterwards.
Task<Result<void>> Compactor::move_deletions(std::vector<InodeNumber> inodes) {
  Stretch stretch(parts_.env.loop);
  for (std::size_t begin = 0; begin < inodes.size(); begin += kDeletionsMax) {
    const auto some = std::span(inodes).subspan(begin, std::min(kDeletionsMax, inodes.size() - begin));
    const auto write = [&]() -> Result<void> {
      MENDFS_TRY_VOID(parts_.write_deletions(some));
      return {};
    };
    MENDFS_CO_TRY_VOID(append_moved(write));
    if (!stretch.is_over()) continue;
    co_await rest(pause());
    MENDFS_CO_TRY_VOID(parts_.usable());
    stretch.begin();
  }
  co_return Result<void>{};
}

Task<Result<bool>> Compactor::move_run(std::shared_ptr<File> file, FoundRecord record) {
  const Result<RunHeader> header = decode_run(record.prefix, record.head);
  if (!header) co_return false;
  const ClassKey key = class_of(header->inode, header->blocks);
  co_await load_live_parts(parts_, *header);
  for (;;) {
    MENDFS_CO_TRY(const std::vector<StoredRun> live, live_parts(parts_, *header, record.position));
    if (live.empty()) co_return true;
    const StoredRun part = live.front();
    const std::uint64_t filled_reads = parts_.filled_reads;
    RunReader::Source source{key, part, file};
    MENDFS_CO_TRY(const RunReader::Loaded loaded, co_await reader_.load(std::move(source)));
    if (!loaded.intact) co_return false;
    // Data that does not verify is moved as it is, to be found damaged there as well as here. But a read error may
    // pass.
    if (parts_.filled_reads != filled_reads &&
        std::ranges::count(verified_blocks(loaded, part.block_size()), false) > 0) {
      const AfterReadError next = note_read_error(record.position);
      if (next == AfterReadError::Leave) co_return false;
      if (next == AfterReadError::ReadAgain) {
        co_await sleep_for(parts_.env.loop, kReadAgainWhenFull);
        continue;
      }
    }
    // What was cut, overwritten or repaired while it was read must not come back; from here on all happens at once.
    MENDFS_CO_TRY(const std::vector<StoredRun> still_live, live_parts(parts_, *header, record.position));
    if (still_live.empty() || !(still_live.front() == part)) {
      rare_branch<"compaction: a run changes while it is read">();
      continue;
    }
    Run moved;
    moved.header = part_header(loaded.header, part);
    moved.digests = loaded.digests;
    moved.data = loaded.data;
    RecordBatch batch;
    batch.add(moved);
    const auto write = [&]() -> Result<void> {
      MENDFS_TRY_VOID(parts_.write(batch, room_.use(batch.size())));
      return parts_.index_run(moved.header, batch.position(0), batch.meta_size(0));
    };
    MENDFS_CO_TRY_VOID(append_moved(write));
    // The next part of the record gets its own second try.
    if (const auto stuck = stuck_.find(segment_of(record.position)); stuck != stuck_.end())
      stuck->second.first_errors.erase(record.position);
  }
}

Compactor::AfterReadError Compactor::note_read_error(Position record) {
  const Time now = parts_.env.loop.now();
  Stuck& stuck = stuck_[segment_of(record)];
  const Duration failing_for = now - stuck.first_errors.try_emplace(record, now).first->second;
  // The room to move comes back only with the whole segment, and a full disk may have no other.
  if (is_borrowing_ || parts_.space.room() == SpaceGuard::Room::Scarce)
    return failing_for < kReadAgainWhenFull ? AfterReadError::ReadAgain : AfterReadError::MoveDamage;
  if (failing_for >= kReadAgainAfter) return AfterReadError::MoveDamage;
  stuck.next_try = now + kReadAgainAfter;
  return AfterReadError::Leave;
}

Result<void> Compactor::move_cuts(const FoundRecord& record) {
  const Result<CutsMeta> stored = decode_meta<CutsMeta>(record.prefix, record.head);
  if (!stored) return stored.error();
  MENDFS_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(stored->inode)));
  if (found->position != record.position) return {};
  (void)room_.use(moved_size(stored->inode, *found));
  return append_moved([&] { return parts_.write_cuts(stored->inode, *found); });
}

Result<void> Compactor::move_dead(const FoundRecord& record) {
  MENDFS_TRY(const NumberPage stored, decode_dead(record.prefix, record.head));
  MENDFS_TRY(const DeadEntry* const found, parts_.checked(parts_.cuts->dead().page_of(stored.first())));
  if (found->position != record.position) return {};
  (void)room_.use(record.size);
  return append_moved([&] { return parts_.write_dead(found->numbers); });
}

/// From the index. A page that is all dead never has news, so nothing else would write it again.
Task<Result<void>> Compactor::move_unreadable_dead(SegmentNumber number) {
  DeadNumbers& dead = parts_.cuts->dead();
  for (InodeNumber from = 0;;) {
    MENDFS_CO_TRY(const std::vector<NumberPage> pages, parts_.checked(dead.list(from)));
    if (pages.empty()) co_return Result<void>();
    for (const NumberPage& page : pages) {
      MENDFS_CO_TRY(const DeadEntry* const entry, parts_.checked(dead.page_of(page.first())));
      if (segment_of(entry->position) == number) MENDFS_CO_TRY_VOID(parts_.write_dead(page));
    }
    from = pages.back().end();
    co_await rest(pause());
  }
}

/// A page says it of the others, and is durable before this segment goes (IndexFlusher).
Result<void> Compactor::keep_deletions(const FoundRecord& record, std::vector<InodeNumber>& deleted) {
  MENDFS_TRY(const DeletionsMeta stored, decode_meta<DeletionsMeta>(record.prefix, record.head));
  for (const InodeNumber inode : stored.inodes) {
    MENDFS_TRY(const bool is_dead, parts_.checked(parts_.cuts->dead().contains(inode)));
    if (!is_dead) deleted.push_back(inode);
  }
  return {};
}

}  // namespace mendfs::store
