#include "metaserver/log/segmented_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace mendfs::metaserver {
namespace {

/// Where a segment is made until it is whole; left over from a crash, it is of no meaning.
constexpr const char* kUnfinishedName = "/unfinished";
/// What a full disk writes of it, it writes whole.
constexpr std::uint64_t kPageSize = 4096;
constexpr auto kSpacePause = std::chrono::milliseconds(200);
/// Bytes read at once: the greatest frame fits.
constexpr std::uint64_t kReadAhead = log_frame_span(kLogEntrySizeMax);

}  // namespace

Task<Result<void>> SegmentedLog::append(LogIndex first, std::vector<std::string> entries) {
  if (!failed_ && first != accepted_ + 1)
    co_return Error{ErrorCode::Stale, fmt::format("entry {} cannot follow entry {}", first, accepted_)};
  std::vector<std::size_t> sizes;
  sizes.reserve(entries.size());
  for (const std::string& entry : entries) sizes.push_back(entry.size());
  MENDFS_CO_TRY_VOID(co_await make_room(std::move(sizes)));
  Segment& segment = segments_.rbegin()->second;
  std::string bytes;
  LogIndex index = accepted_;
  std::uint64_t previous = previous_;
  for (const std::string& entry : entries) {
    LogFrame frame{.size = static_cast<std::uint32_t>(entry.size()),
                   .index = ++index,
                   .synced = durable_,
                   .previous = previous,
                   .checksum = 0};
    encode_log_frame(frame, segment.header.salt, entry, bytes);
    previous = frame.checksum;
  }
  MENDFS_CO_TRY_VOID(write_batch(segment, bytes_of(bytes)));
  segment.end += bytes.size();
  unsynced_ += bytes;
  accepted_ = index;
  previous_ = previous;
  // Once for each segment: on a full disk every attempt is long and in vain.
  if (!next_ && !next_tried_ && segment.end > options_.segment_size / 2) {
    next_tried_ = true;
    scope_.spawn(prepare_next_early());
  }
  co_return Result<void>();
}

Task<Result<void>> SegmentedLog::make_room(std::vector<std::size_t> sizes) {
  if (failed_) co_return *failed_;
  if (is_doubtful_) co_return Error{ErrorCode::NoSpace, "no space left to keep what the command log took before"};
  std::uint64_t span = 0;
  for (const std::size_t size : sizes) {
    span += log_frame_span(size);
    if (size > kLogEntrySizeMax || kLogHeaderSize + span > options_.segment_size)
      co_return Error{ErrorCode::TooBig, fmt::format("{} entries of {} bytes do not fit the log", sizes.size(), span)};
  }
  // A batch is never split, so that it is there whole or not at all.
  if (segments_.empty() || tail_dropped_ || segments_.rbegin()->second.end + span > options_.segment_size) {
    MENDFS_CO_TRY_VOID(co_await begin_segment());
  }
  co_return Result<void>();
}

/// All of it counts or nothing. The segment was reserved whole, but a filesystem that copies on write wants space for
/// each write all the same, and a disk may become full on the way: the page with the head of the first frame goes last,
/// and without that frame none behind it counts.
Result<void> SegmentedLog::write_batch(const Segment& segment, ByteView bytes) {
  const std::uint64_t end = segment.end + bytes.size();
  const std::size_t first_size = std::min<std::size_t>(bytes.size(), kPageSize - segment.end % kPageSize);
  // What a refused batch has left behind must not follow this one.
  const std::string zeros(refused_end_ > end ? refused_end_ - end : 0, '\0');
  const std::array<ByteView, 2> rest{bytes.subspan(first_size), bytes_of(zeros)};
  const std::array<ByteView, 1> first{bytes.first(first_size)};
  Result<void> written;
  if (!rest[0].empty() || !rest[1].empty()) written = segment.file->write(segment.end + first_size, rest);
  if (written.ok()) written = segment.file->write(segment.end, first);
  refused_end_ = written.ok() ? 0 : std::max(refused_end_, end);
  if (written.ok() || written.code() == ErrorCode::NoSpace) return written;
  return fail({ErrorCode::Io, written.error().message});
}

Task<Result<void>> SegmentedLog::begin_segment() {
  // All before it is durable when a segment gets its name: that makes damage in earlier ones a loss beyond doubt.
  MENDFS_CO_TRY_VOID(co_await sync(accepted_));
  // Until it has its name, an error (a full disk) costs nothing but this attempt.
  MENDFS_CO_TRY_VOID(co_await prepare_next());
  const std::uint64_t number = segments_.empty() ? 1 : segments_.rbegin()->first + 1;
  Segment segment;
  segment.header = {.number = number,
                    .size = options_.segment_size,
                    .first = accepted_ + 1,
                    .previous = previous_,
                    .salt = world_.random.next()};
  segment.file = next_;
  const std::string header = encode_log_segment_header(segment.header);
  const std::array<ByteView, 1> pieces{bytes_of(header)};
  MENDFS_CO_TRY_VOID(segment.file->write(0, pieces));
  next_.reset();  // made anew if any of this fails
  const Result<void> synced = co_await segment.file->sync();
  if (!synced.ok()) co_return fail(synced.error());
  MENDFS_CO_TRY_VOID(world_.disk.rename(options_.directory + kUnfinishedName, path_of(number)));
  tail_dropped_ = true;  // a segment of that name begins behind the last entry, whether or not it is kept
  const Result<void> named = co_await world_.disk.sync_directory(options_.directory);
  if (!named.ok()) co_return fail(named.error());
  segments_.emplace(number, std::move(segment));
  refused_end_ = 0;
  tail_dropped_ = false;
  next_tried_ = false;
  co_return Result<void>();
}

/// Makes and syncs the file of the next segment, which takes long, so that an append need not wait for it.
Task<Result<void>> SegmentedLog::prepare_next() {
  const Mutex::Lock lock = co_await preparing_.lock();
  if (next_) co_return Result<void>();
  MENDFS_CO_TRY(std::unique_ptr<File> file,
                world_.disk.open(options_.directory + kUnfinishedName, OpenMode::OpenOrCreate));
  MENDFS_CO_TRY_VOID(file->truncate(0));
  MENDFS_CO_TRY_VOID(file->preallocate(options_.segment_size));
  const Result<void> synced = co_await file->sync();
  if (!synced.ok()) co_return fail(synced.error());
  next_ = std::move(file);
  co_return Result<void>();
}

Task<void> SegmentedLog::prepare_next_early() {
  (void)co_await prepare_next();  // whoever needs it meets the error again
}

Task<Result<void>> SegmentedLog::sync(LogIndex index) {
  MENDFS_ASSERT(index <= accepted_);
  while (durable_ < index) {
    if (failed_) co_return *failed_;
    if (syncing_.is_locked()) {
      co_await syncing_.until_unlocked();
      continue;
    }
    const Mutex::Lock lock = co_await syncing_.lock();
    const LogIndex target = accepted_;
    // Entries that are not durable are all in the last segment; it stays open while this waits.
    const std::shared_ptr<File> file = segments_.rbegin()->second.file;
    const std::uint64_t end = segments_.rbegin()->second.end;
    Result<void> synced = write_doubtful();
    if (synced.ok()) synced = co_await file->sync();
    if (synced.code() == ErrorCode::NoSpace && durable_ < target) {
      doubt(synced.error());
      co_await sleep_for(world_.loop, kSpacePause);
    } else if (!synced.ok()) {
      co_return fail({ErrorCode::Io, synced.error().message});
    } else if (durable_ < target) {
      settle(target, segments_.rbegin()->second.end - end);
    }
  }
  co_return Result<void>();
}

/// Entries up to `index` are durable, and all but the last `left` bytes of the last segment.
void SegmentedLog::settle(LogIndex index, std::uint64_t left) {
  durable_ = index;
  unsynced_.erase(0, unsynced_.size() - static_cast<std::size_t>(left));
  is_doubtful_ = false;
  doubts_ = 0;
}

/// After a sync that found no space the kernel may have dropped what was to be written: it is written again before the
/// next one, and nothing is taken until then.
void SegmentedLog::doubt(const Error& why) {
  is_doubtful_ = true;
  if (doubts_++ > 0) return;
  world_.log.warn("the command log waits for space: {}", why.message);
  scope_.spawn(sync_when_possible());  // whoever asked may not ask again
}

Result<void> SegmentedLog::write_doubtful() {
  if (!is_doubtful_) return {};
  const Segment& segment = segments_.rbegin()->second;
  const std::array<ByteView, 1> pieces{bytes_of(unsynced_)};
  return segment.file->write(segment.end - unsynced_.size(), pieces);
}

Task<void> SegmentedLog::sync_when_possible() { (void)co_await sync(accepted_); }

LogIndex SegmentedLog::first() const {
  return segments_.empty() ? accepted_ + 1 : segments_.begin()->second.header.first;
}

LogIndex SegmentedLog::first_of_last(std::size_t count) const {
  return segments_.size() <= count
             ? first()
             : std::prev(segments_.end(), static_cast<std::ptrdiff_t>(count))->second.header.first;
}

Result<std::vector<LogEntry>> SegmentedLog::read(LogIndex from, std::size_t size_max) {
  MENDFS_ASSERT(from >= first());
  std::vector<LogEntry> entries;
  if (from > accepted_) return entries;
  auto found = std::find_if(segments_.rbegin(), segments_.rend(),
                            [&](const auto& entry) { return entry.second.header.first <= from; });
  const Segment& segment = found->second;
  Place place{.segment = segment.header.number, .index = segment.header.first, .offset = kLogHeaderSize};
  if (reader_ && reader_->segment == place.segment && reader_->index <= from) place = *reader_;
  std::size_t size = 0;
  while (place.offset < segment.end && (entries.empty() || size < size_max)) {
    const std::uint64_t left = segment.end - place.offset;
    MENDFS_TRY(Buffer head, segment.file->read_now(place.offset, std::min<std::uint64_t>(left, kReadAhead)));
    std::uint64_t used = 0;
    while (used < head.size() && (entries.empty() || size < size_max)) {
      std::optional<LogFrame> frame = decode_log_frame(head.view().subspan(used), segment.header.salt);
      if (!frame) break;
      if (place.index >= from) {
        const ByteView payload = head.view().subspan(used + kLogFrameSize, frame->size);
        entries.push_back({place.index, std::string(text_of(payload))});
        size += frame->size;
      }
      ++place.index;
      used += log_frame_span(frame->size);
      place.offset += log_frame_span(frame->size);
    }
    if (used == 0)
      return Error{ErrorCode::Corruption,
                   fmt::format("{} is damaged at offset {}", path_of(segment.header.number), place.offset)};
  }
  reader_ = place;
  return entries;
}

Task<Result<void>> SegmentedLog::trim(LogIndex below) {
  while (segments_.size() > 1 && std::next(segments_.begin())->second.header.first <= below) {
    MENDFS_CO_TRY_VOID(world_.disk.remove_now(path_of(segments_.begin()->first)));
    segments_.erase(segments_.begin());
    // Each by itself: a power cut may keep any of the removals, and a gap between segments counts as a loss.
    MENDFS_CO_TRY_VOID(co_await world_.disk.sync_directory(options_.directory));
  }
  co_return Result<void>();
}

/// Final, but for a full disk: that has cost a segment without a name, or one that nothing was written to.
Error SegmentedLog::fail(Error error) {
  if (error.code == ErrorCode::NoSpace) return error;
  if (!failed_) failed_ = Error{error.code, "the command log cannot be written: " + error.message};
  return *failed_;
}

}  // namespace mendfs::metaserver
