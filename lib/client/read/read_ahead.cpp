#include "client/read/read_ahead.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// Pieces end at its multiples, as the kernel's requests do: each is then answered from one piece.
constexpr std::uint64_t kPieceGrain = 1u << 20;
/// A file up to this size is fetched while it is being opened.
constexpr std::uint64_t kSmallFileMax = 64u << 10;

/// With more reads under way than this the servers have enough to do without anything that was not asked for yet. What
/// waits here leaves the processor's caches.
constexpr std::size_t kReadsFew = 2;

/// Who reads more slowly would find what was fetched ahead too old, and has it in time from the kernel's read-ahead.
bool is_slow(std::uint64_t size, Duration idle) {
  constexpr std::chrono::duration<double> kForAll = timing::kReadAheadKeep;
  return idle > kForAll / 2 * size / timing::kReadAheadPerHandleMax;
}

/// A read, for as long as it takes.
class UnderWay {
 public:
  UnderWay(Loop& loop, AheadPieces& ahead, std::shared_ptr<std::size_t> of_mount)
      : loop_(loop), ahead_(ahead), of_mount_(std::move(of_mount)) {
    ++ahead_.under_way;
    ++*of_mount_;
  }
  UnderWay(const UnderWay&) = delete;
  ~UnderWay() {
    --ahead_.under_way;
    --*of_mount_;
    ahead_.last_ended = loop_.now();
  }

 private:
  Loop& loop_;
  AheadPieces& ahead_;
  std::shared_ptr<std::size_t> of_mount_;
};

ContentMark content_mark_of(const OpenFile& file) { return {file.writes().change_count(), file.attributes().change}; }

/// Requires: the pieces, all here, contain [offset, offset + size).
Buffer joined(const std::deque<std::shared_ptr<AheadPiece>>& pieces, std::uint64_t offset, std::uint32_t size) {
  if (pieces.size() == 1) return pieces.front()->bytes.slice(offset - pieces.front()->begin, size);
  Buffer bytes = Buffer::allocate(size);
  for (const auto& piece : pieces) {
    const std::uint64_t from = std::max(offset, piece->begin);
    const std::uint64_t to = std::min(offset + size, piece->end);
    std::memcpy(bytes.writable().data() + (from - offset), piece->bytes.data() + (from - piece->begin), to - from);
  }
  return bytes;
}

}  // namespace

void AheadPieces::record_read(std::uint64_t offset, std::uint64_t size, Duration idle) {
  // The kernel, or threads that share the handle, may ask for neighbouring stretches in another order.
  const bool is_near = !pieces.empty() && offset + kPieceGrain >= pieces.front()->begin && offset <= pieces.back()->end;
  if (offset == expected || is_near) {
    in_order = is_slow(size, idle) ? 1 : in_order + 1;
    expected = std::max(expected, offset + size);
  } else {
    in_order = 0;
    expected = offset + size;
    pieces.clear();
  }
  while (pieces.size() > 1 && pieces[1]->end <= offset) pieces.pop_front();
  // Reads have gone by while nothing was fetched: what comes next begins here.
  if (!pieces.empty() && pieces.back()->end < offset) pieces.clear();
}

std::deque<std::shared_ptr<AheadPiece>> AheadPieces::covering(std::uint64_t offset, std::uint64_t size) const {
  std::deque<std::shared_ptr<AheadPiece>> found;
  for (const auto& piece : pieces)
    if (piece->end > offset && piece->begin < offset + size) found.push_back(piece);
  const bool all = !found.empty() && found.front()->begin <= offset && found.back()->end >= offset + size;
  if (!all) found.clear();
  return found;
}

Task<Result<Buffer>> ReadAhead::read(std::shared_ptr<Handle> handle, std::uint64_t offset, std::uint32_t size) {
  const File file = handle->file;
  AheadPieces& ahead = handle->ahead;
  const Duration idle = ahead.under_way > 0 ? Duration::zero() : loop_.now() - ahead.last_ended;
  const UnderWay under_way(loop_, ahead, reads_under_way_);
  forget_old(*handle);
  ahead.record_read(offset, size, idle);
  fetch_what_comes_next(*handle, offset);
  const std::deque<std::shared_ptr<AheadPiece>> pieces = ahead.covering(offset, size);
  bool all_count = !pieces.empty();
  for (std::size_t i = 0; i < pieces.size() && all_count; ++i) {
    while (pieces[i]->state == AheadPiece::State::OnItsWay) {
      auto ended = pieces[i]->ended.next();
      (void)co_await ended;
    }
    all_count = counts(*pieces[i], *file);
  }
  if (all_count) co_return joined(pieces, offset, size);
  co_return co_await reader_.read(file, offset, size);
}

void ReadAhead::forget_old(Handle& handle) const {
  AheadPieces& ahead = handle.ahead;
  const auto is_old = [&](const auto& piece) { return !counts(*piece, *handle.file); };
  if (std::none_of(ahead.pieces.begin(), ahead.pieces.end(), is_old)) return;
  ahead.pieces.clear();
  // Read slowly, or written meanwhile: not so far ahead again.
  ahead.in_order = std::min(ahead.in_order, 1u);
}

bool ReadAhead::counts(const AheadPiece& piece, const OpenFile& file) const {
  return piece.state != AheadPiece::State::Failed && piece.mark == content_mark_of(file) &&
         loop_.now() - piece.asked < timing::kReadAheadKeep;
}

std::shared_ptr<AheadPiece> ReadAhead::fetch_small(File file) {
  if (file->size() == 0 || file->size() > kSmallFileMax || *held_ + file->size() > timing::kReadAheadBytesMax)
    return nullptr;
  auto piece = std::make_shared<AheadPiece>(loop_, held_, 0, file->size());
  piece->mark = content_mark_of(*file);
  scope_.spawn(fetch(std::move(file), piece));
  return piece;
}

/// The window doubles with each read in order. Half of it is fetched at once whenever that much is free: each message
/// costs both ends the same, however large it is. While others read too, a whole window is fetched when its first byte
/// is asked for.
void ReadAhead::fetch_what_comes_next(Handle& handle, std::uint64_t asked) {
  AheadPieces& ahead = handle.ahead;
  if (ahead.in_order < 2) return;
  // More at a time would be too old when it is here.
  if (!ahead.pieces.empty() && ahead.pieces.back()->took > Duration(timing::kReadAheadKeep) / 4) ahead.in_order = 2;
  const File& file = handle.file;
  const std::uint64_t window =
      std::min<std::uint64_t>(timing::kReadAheadPerHandleMax, kPieceGrain << std::min(ahead.in_order - 2, 10u));
  const bool few = *reads_under_way_ <= kReadsFew;
  const std::uint64_t from = few ? ahead.expected : asked;
  const std::uint64_t begin = ahead.pieces.empty() ? from : ahead.pieces.back()->end;
  const bool is_time = few ? begin <= ahead.expected + window / 2 : begin < ahead.expected;
  if (!is_time) return;
  if (begin <= asked) ahead.pieces.clear();
  std::uint64_t end = std::min(file->size(), (from + window) / kPieceGrain * kPieceGrain);
  // A piece that ends within a large stripe costs its disk one more seek.
  const std::uint64_t stripe_begin = end - end % file->layout().stripe_size();
  const bool has_large_stripes = file->layout().stripe_size() > kPieceGrain;
  if (has_large_stripes && stripe_begin > begin && stripe_begin >= ahead.expected) end = stripe_begin;
  if (begin >= end || end < ahead.expected || *held_ + (end - begin) > timing::kReadAheadBytesMax) return;
  auto piece = std::make_shared<AheadPiece>(loop_, held_, begin, end);
  piece->mark = content_mark_of(*file);
  ahead.pieces.push_back(piece);
  scope_.spawn(fetch_in_turn(file, std::move(piece)));
}

Task<void> ReadAhead::fetch_in_turn(File file, std::shared_ptr<AheadPiece> piece) {
  const std::optional<Places::Guard> place = co_await places_.take(loop_.now() + timing::kReadAheadTurnMax);
  piece->asked = loop_.now();
  co_await fetch(std::move(file), std::move(piece));
}

Task<void> ReadAhead::fetch(File file, std::shared_ptr<AheadPiece> piece) {
  const auto size = static_cast<std::uint32_t>(piece->end - piece->begin);
  Result<Buffer> bytes = co_await reader_.read_at_once(std::move(file), piece->begin, size);
  piece->state = bytes ? AheadPiece::State::Here : AheadPiece::State::Failed;
  if (bytes) piece->bytes = std::move(*bytes);
  piece->took = loop_.now() - piece->asked;
  piece->ended.notify_all();
}

}  // namespace mendfs::client
