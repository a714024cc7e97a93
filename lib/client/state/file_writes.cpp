#include "client/state/file_writes.h"

#include "block/hole_size.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

constexpr std::size_t kHolesMax = 4096;

}  // namespace

FileWrites::FileWrites(const Layout& layout) { lay_out(layout); }

void FileWrites::lay_out(const Layout& layout) {
  layout_ = layout;
  promises_.assign(layout.slot_count, {});
  queues_.clear();
  for (const Range range : all_ranges(layout)) queues_.emplace_back(range, layout);
}

bool FileWrites::has_queued() const {
  return std::any_of(queues_.begin(), queues_.end(), [](const WriteQueue& queue) { return !queue.empty(); });
}

bool FileWrites::has_in_flight() const {
  return std::ranges::any_of(queues_, [](const WriteQueue& queue) { return queue.in_flight_count() > 0; });
}

std::size_t FileWrites::cost() const {
  std::size_t cost = 0;
  for (const WriteQueue& queue : queues_) cost += queue.cost();
  return cost;
}

QueuedPieces FileWrites::queued_pieces(std::uint64_t offset, std::uint64_t size) const {
  QueuedPieces found{layout_, {}};
  if (!has_queued()) return found;
  for (const ShareBytes& share : split_by_range(offset, size, layout_))
    for (Piece& piece : queues_[column_of(share.range)].pieces_of(share.begin, share.end))
      found.pieces.emplace_back(share.range, std::move(piece));
  return found;
}

Ticket FileWrites::oldest() const {
  Ticket oldest = kNoTicket;
  for (const WriteQueue& queue : queues_) oldest = std::min(oldest, queue.oldest());
  return oldest;
}

/// Where the first byte begins that is not committed, or UINT64_MAX.
std::uint64_t FileWrites::queued_begin() const {
  std::uint64_t first = UINT64_MAX;
  for (const Range range : all_ranges(layout_)) {
    const std::uint64_t place = queues_[column_of(range)].first_place();
    if (place != UINT64_MAX) first = std::min(first, offset_of(range, place, layout_));
  }
  return first;
}

/// Where the last queued byte ends, or 0.
std::uint64_t FileWrites::queued_end() const {
  std::uint64_t end = 0;
  for (const Range range : all_ranges(layout_))
    if (const std::uint64_t place = queues_[column_of(range)].end_place(); place > 0)
      end = std::max(end, offset_of(range, place - 1, layout_) + 1);
  return end;
}

void FileWrites::extend(Ticket ticket, std::uint64_t size, std::uint64_t end) {
  if (end > size) growths_.push_back({ticket, size});
  end_ = std::max(end_, end);
}

void FileWrites::lengthen(std::uint64_t end) {
  end_ = std::max(end_, end);
  lengthened_end_ = std::max(lengthened_end_, end);
}

void FileWrites::undo_lengthening(std::uint64_t known_size) {
  const std::uint64_t kept = std::max(stored_end_, known_size);
  if (lengthened_end_ <= kept) return;
  cut_by_other(kept);
  ++undo_count_;
}

void FileWrites::limit_settled_end(std::uint64_t limit) {
  stored_end_ = std::min(stored_end_, limit);
  lengthened_end_ = std::min(lengthened_end_, limit);
  closed_end_ = std::min(closed_end_, limit);
}

void FileWrites::settle() {
  if (!growths_.empty())
    for (const Ticket left = oldest(); !growths_.empty() && growths_.front().ticket < left;) growths_.pop_front();
  end_ = std::max(given_up_ ? std::min(settled_end(), given_up_->from) : settled_end(), queued_end());
}

void FileWrites::record_fsync() {
  has_fsync_each_ = change_count_ == synced_count_ + 1;
  synced_count_ = change_count_;
}

void FileWrites::leave_hole(std::uint64_t begin, std::uint64_t end) {
  has_left_gap_ = has_left_gap_ || begin < end;
  holes_.add(hole_unit_after(begin), hole_unit_before(end));
  if (holes_.stretch_count() <= kHolesMax) return;
  has_many_holes_ = true;
  holes_.clear();
}

void FileWrites::fill(std::uint64_t begin, std::uint64_t end) {
  if (!holes_.empty()) holes_.remove(hole_unit_before(begin), hole_unit_after(end));
}

void FileWrites::cut(std::uint64_t size) {
  ++change_count_;
  holes_.remove(hole_unit_before(size), UINT64_MAX);
  has_many_holes_ = has_many_holes_ && size > 0;
  for (const Range range : all_ranges(layout_)) queues_[column_of(range)].drop_from(place_before(range, size, layout_));
  limit_settled_end(size);
  std::erase_if(growths_, [size](const Growth& growth) { return growth.from >= size; });
  settle();
}

void FileWrites::cut_by_other(std::uint64_t limit) {
  limit_settled_end(limit);
  std::erase_if(growths_, [limit](const Growth& growth) { return growth.from >= limit; });
  // What was written over bytes that are gone makes the file longer now.
  if (queued_end() > limit) growths_.push_back({last_ticket(), limit});
  settle();
}

void FileWrites::move_to(const Layout& layout) {
  const QueuedPieces queued = queued_pieces(0, kFileSizeMax);
  // The migration may have copied what was on its way.
  if (has_in_flight()) unsure_end_ = std::max(unsure_end_, queued_end());
  lay_out(layout);
  ++move_count_;
  for (const auto& [range, piece] : queued.pieces) {
    if (piece.kind == RunKind::Hole) continue;
    const std::uint64_t block = queued.layout.block_size;
    for (std::uint64_t begin = piece.begin, end = 0; begin < piece.end; begin = end) {
      end = std::min(piece.end, (begin / block + 1) * block);
      const std::uint64_t offset = offset_of(range, begin, queued.layout);
      const Buffer bytes = piece.data.slice(begin - piece.begin, end - begin);
      for (const ShareBytes& share : split_by_range(offset, end - begin, layout))
        add(share.range,
            {share.begin, share.end, RunKind::Data, gather(bytes, offset, share, layout), {}, piece.ticket});
    }
  }
  settle();
}

void FileWrites::record_unsure(Range range, std::span<const Piece> pieces) {
  for (const Piece& piece : pieces) unsure_end_ = std::max(unsure_end_, offset_of(range, piece.end - 1, layout_) + 1);
}

void FileWrites::give_up(Range range, std::span<const Piece> pieces, std::uint64_t visible_end,
                         std::uint64_t known_size) {
  const std::uint64_t known = place_before(range, std::max(known_size, closed_end_), layout_);
  for (const Piece& piece : pieces) {
    const std::uint64_t first = std::max(piece.begin, known);
    if (first < std::min(piece.end, visible_end)) return end_at(offset_of(range, first, layout_));
  }
}

void FileWrites::give_up_all(std::uint64_t known_size) {
  // The first byte that is queued may lie in the middle of an append.
  const std::uint64_t first = is_appending_ ? known_size : std::max(queued_begin(), closed_end_);
  for (WriteQueue& queue : queues_) queue.drop_from(0);
  unsure_end_ = std::max(unsure_end_, end_);
  if (end_ > known_size) end_at(std::max(first, known_size));
  ++give_up_count_;
  ++change_count_;
}

void FileWrites::end_at(std::uint64_t offset) {
  if (!given_up_) given_up_ = GivenUp{.from = offset};
  given_up_->from = std::min(given_up_->from, offset);
  for (const Range range : all_ranges(layout_))
    queues_[column_of(range)].drop_from(place_before(range, offset, layout_));
  std::erase_if(growths_, [offset](const Growth& growth) { return growth.from >= offset; });
  settle();
  ++change_count_;
}

bool FileWrites::has_strays(std::uint64_t known_size) const {
  return given_up_ && std::max(settled_end(), unsure_end_) > kept_end(known_size);
}

void FileWrites::end_cutting_off(std::uint64_t known_size) {
  const std::uint64_t end = kept_end(known_size);
  limit_settled_end(end);
  unsure_end_ = std::min(unsure_end_, end);
  given_up_.reset();
}

std::optional<protocol::PromisedVersion> FileWrites::take_promise(Range range, Time now) {
  const Promise promise = std::exchange(promises_[column_of(range)], {});
  if (promise.version.version.is_zero() || now - promise.since >= timing::kPromiseUsed) return std::nullopt;
  return promise.version;
}

}  // namespace mendfs::client
