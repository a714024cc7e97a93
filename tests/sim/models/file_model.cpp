#include "tests/sim/models/file_model.h"

#include <fmt/core.h>

#include <algorithm>

namespace mendfs::sim {

void FileModel::change(std::uint64_t cell, std::size_t begin, std::string_view bytes) {
  Cell& changed = cells_[cell];
  changed.now.resize(cell_size_);
  changed.now.replace(begin, bytes.size(), bytes);
  changed.changes.push_back({last_, begin, std::string(bytes)});
}

void FileModel::write(std::uint64_t offset, std::string_view bytes) {
  ++last_;
  if (offset > size()) last_gap_ = last_;
  sizes_[last_] = std::max(size(), offset + bytes.size());
  while (!bytes.empty()) {
    const std::size_t begin = offset % cell_size_;
    const std::size_t count = std::min(bytes.size(), cell_size_ - begin);
    change(offset / cell_size_, begin, bytes.substr(0, count));
    bytes.remove_prefix(count);
    offset += count;
  }
}

void FileModel::truncate(std::uint64_t size) {
  ++last_;
  sizes_[last_] = size;
  last_truncate_ = last_;
  strays_end_ = std::min(strays_end_, size);
  clear_from(size);
}

void FileModel::clear_from(std::uint64_t size) {
  for (auto cell = cells_.lower_bound(size / cell_size_); cell != cells_.end(); ++cell) {
    const std::size_t keep = size - std::min(size, cell->first * cell_size_);
    change(cell->first, keep, std::string(cell_size_ - keep, '\0'));
  }
}

void FileModel::settle(Mark mark) {
  settle_bytes(mark);
  settle_size(mark);
}

void FileModel::change_writer() {
  report_loss();
  others_until_ = last_;
}

void FileModel::lose_writer() {
  change_writer();
  lost_.push_back({settled_, last_, false, true});
  lost_.push_back({size_settled_, last_, true, true});
}

void FileModel::give_up() {
  may_have_cut_strays_ = may_have_strays();
  lose_writer();
  lost_.push_back({settled_, last_, false, true, size_bounds(size_settled_).first});
}

void FileModel::lose_power(const Hits& hits) {
  const Mark synced = std::max(durable_, aged_);
  if (synced < others_until_) lost_.push_back({synced, others_until_, false, true, UINT64_MAX, hits});
  lost_.push_back({std::max(synced, others_until_), last_, false, false, UINT64_MAX, hits});
}

void FileModel::report_loss() {
  for (Lost& lost : lost_) lost.for_good = true;
}

std::optional<std::string> FileModel::adopt_size(std::uint64_t size) {
  const auto [least, most] = size_bounds(size_settled_);
  if (size < least || size > most) return fmt::format("{} bytes, not {} to {}", size, least, most);
  sizes_[++last_] = size;
  if (size < most) strays_end_ = std::max(strays_end_, most);
  // A truncate that was in doubt has left the strays of an earlier writer, unless the next size shows that it happened.
  const auto has_happened = [this](Mark mark) {
    const auto cut = sizes_.find(mark);
    return is_certain_size(mark, size_settled_) ||
           (std::next(cut)->second == cut->second && std::prev(cut)->second != cut->second);
  };
  for (auto cell = cells_.lower_bound(size / cell_size_); cell != cells_.end(); ++cell) {
    std::size_t stored = 0;
    for (const Change& change : cell->second.changes) {
      const std::size_t end = change.begin + change.bytes.size();
      if (change.bytes.find_first_not_of('\0') != std::string::npos)
        stored = std::max(stored, end);
      else if (end == cell_size_ && has_happened(change.mark))
        stored = std::min(stored, change.begin);
    }
    const std::uint64_t stored_end = cell->first * cell_size_ + stored;
    if (stored > 0 && stored_end > size) strays_end_ = std::max(strays_end_, stored_end);
  }
  if (strays_end_ > size) last_strays_ = last_;
  // specification/faults.md: "The file ends at the first byte that was refused". That is a truncate, and takes strays
  // along.
  if (std::exchange(may_have_cut_strays_, false)) {
    clear_from(size);
    lost_.push_back({last_ - 1, last_, false, true});
  }
  return std::nullopt;
}

bool FileModel::may_have_strays() const {
  return last_strays_ != 0 && (last_truncate_ < last_strays_ || !is_certain_size(last_truncate_, size_settled_));
}

void FileModel::forget_after(Mark mark) {
  sizes_.erase(sizes_.upper_bound(mark), sizes_.end());
  for (auto& [index, cell] : cells_) {
    std::erase_if(cell.changes, [mark](const Change& later) { return later.mark > mark; });
    cell.now.assign(cell_size_, '\0');
    for (const Change& kept : cell.changes) cell.now.replace(kept.begin, kept.bytes.size(), kept.bytes);
  }
}

void FileModel::make_durable(Mark mark) {
  durable_ = std::max(durable_, mark);
  for (Lost& lost : lost_)
    if (!lost.for_good) lost.after = std::max(lost.after, mark);
  settle(mark);
}

std::pair<std::uint64_t, std::uint64_t> FileModel::size_bounds(Mark seen, Losses losses) const {
  auto size = std::prev(sizes_.upper_bound(seen));
  while (losses == Losses::Counted && !is_certain_size(size->first, seen) && size != sizes_.begin()) --size;
  std::uint64_t least = size->second;
  std::uint64_t most = size->second;
  for (; size != sizes_.end(); ++size) {
    least = std::min(least, size->second);
    most = std::max(most, size->second);
  }
  return {least, losses == Losses::Counted ? std::max(most, shown_end_) : most};
}

bool FileModel::may_be(std::uint64_t offset, std::string_view bytes, Mark seen, Losses losses) const {
  const auto found = cells_.find(offset / cell_size_);
  if (found == cells_.end()) return bytes.find_first_not_of('\0') == std::string_view::npos;
  if (std::string_view(found->second.now).substr(offset % cell_size_, bytes.size()) == bytes) return true;
  // The reader may not have seen the newest changes.
  for (std::span<const Change> changes = found->second.changes;; changes = changes.first(changes.size() - 1)) {
    if (is_left_by(changes, offset, bytes, losses)) return true;
    if (changes.empty() || changes.back().mark <= seen) return false;
  }
}

/// From the newest change back: each explains the bytes that no later one has, or it must be one that may be lost.
bool FileModel::is_left_by(std::span<const Change> changes, std::uint64_t offset, std::string_view bytes,
                           Losses losses) const {
  const std::size_t begin = offset % cell_size_;
  std::vector<char> is_explained(bytes.size(), 0);
  for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
    const std::size_t from = std::max(begin, change->begin);
    const std::size_t to = std::min(begin + bytes.size(), change->begin + change->bytes.size());
    std::size_t same = from;
    while (same < to && (is_explained[same - begin] != 0 || bytes[same - begin] == change->bytes[same - change->begin]))
      ++same;
    if (same < to) {
      const std::optional<std::uint64_t> cut_from =
          losses == Losses::Counted ? loss_of(change->mark, offset) : std::nullopt;
      if (!cut_from) return false;
      if (offset - begin + same < *cut_from) continue;
    }
    for (std::size_t i = from; i < same; ++i) is_explained[i - begin] = 1;
  }
  for (std::size_t i = 0; i < bytes.size(); ++i)
    if (is_explained[i] == 0 && bytes[i] != '\0') return false;
  return true;
}

std::optional<std::uint64_t> FileModel::loss_of(Mark mark, std::uint64_t offset) const {
  std::optional<std::uint64_t> cut_from;
  for (const Lost& lost : lost_)
    if (!lost.sizes && lost.after < mark && mark <= lost.last && (!lost.hits || lost.hits(offset)))
      cut_from = std::min(cut_from.value_or(UINT64_MAX), lost.cut_from);
  return cut_from;
}

bool FileModel::is_certain_size(Mark mark, Mark seen) const {
  const auto has = [mark](const Lost& lost) { return lost.sizes && lost.after < mark && mark <= lost.last; };
  return mark <= seen && std::none_of(lost_.begin(), lost_.end(), has);
}

std::optional<std::string> FileModel::check(std::uint64_t offset, std::uint64_t asked, std::string_view bytes,
                                            Seen seen) const {
  const auto [least, most] = size_bounds(seen.size);
  const std::uint64_t end = offset + bytes.size();
  if (bytes.size() > asked) return fmt::format("{} bytes for {}", bytes.size(), asked);
  if (!bytes.empty() && end > most) return fmt::format("bytes up to {} of a file of at most {}", end, most);
  if (bytes.size() < asked && end < least)
    return fmt::format("an end at {} in a file of at least {} bytes", end, least);
  ++counts_.checks;
  const auto [sure_least, sure_most] = size_bounds(seen.size, Losses::Ignored);
  if ((!bytes.empty() && end > sure_most) || (bytes.size() < asked && end < sure_least)) ++counts_.excused_sizes;
  bool is_excused = false;
  while (!bytes.empty()) {
    const std::size_t count = std::min<std::size_t>(bytes.size(), cell_size_ - offset % cell_size_);
    is_excused = is_excused || !may_be(offset, bytes.substr(0, count), seen.bytes, Losses::Ignored);
    if (is_excused && !may_be(offset, bytes.substr(0, count), seen.bytes, Losses::Counted)) {
      const bool zeros = bytes.substr(0, count).find_first_not_of('\0') == std::string_view::npos;
      return fmt::format("block {}: {} that no write since change {} (of {}; durable {}, settled {}) has left there",
                         offset / 512, zeros ? "zeros" : "bytes", seen.bytes, last_, durable_, settled_);
    }
    bytes.remove_prefix(count);
    offset += count;
  }
  if (is_excused) ++counts_.excused_bytes;
  return std::nullopt;
}

}  // namespace mendfs::sim
