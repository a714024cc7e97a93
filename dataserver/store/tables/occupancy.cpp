#include "dataserver/store/tables/occupancy.h"

#include <algorithm>

namespace mendfs::store {
namespace {

/// The cache is emptied after this many refusals for each cached page: it may be full of files that nobody reads any
/// more.
constexpr std::size_t kRefusalsPerPage = 256;

}  // namespace

void Occupancy::Page::add(Unit begin, Unit end) {
  if (end <= begin_ || begin >= begin_ + kPageUnits) return;
  const auto from = static_cast<std::uint16_t>(std::max(begin, begin_) - begin_);
  const auto until = static_cast<std::uint16_t>(std::min(end - begin_, kPageUnits));
  if (!stretches_.empty() && stretches_.back().second == from)
    stretches_.back().second = until;
  else
    stretches_.emplace_back(from, until);
}

bool Occupancy::Page::has_any(Unit begin, Unit end) const {
  const auto next = std::partition_point(stretches_.begin(), stretches_.end(),
                                         [&](const auto& stretch) { return begin_ + stretch.second <= begin; });
  return next != stretches_.end() && begin_ + next->first < end;
}

const Occupancy::Page* Occupancy::find(const ClassKey& key, Unit number) const {
  const auto found = pages_.find({key, number});
  return found == pages_.end() ? nullptr : &found->second;
}

bool Occupancy::make_room() {
  if (size_ >= size_max_ && ++refused_ > kRefusalsPerPage * pages_.size()) clear();
  return size_ < size_max_;
}

const Occupancy::Page& Occupancy::keep(const ClassKey& key, Page page) {
  page.stretches_.shrink_to_fit();
  size_ += size_of(page);
  const Key place{key, page.begin_ / kPageUnits};
  return pages_.emplace(place, std::move(page)).first->second;
}

void Occupancy::drop(const ClassKey& key, Unit begin, Unit end) {
  for (Unit number = begin / kPageUnits; !pages_.empty() && number * kPageUnits < end; ++number) {
    const auto found = pages_.find({key, number});
    if (found == pages_.end()) continue;
    size_ -= size_of(found->second);
    pages_.erase(found);
  }
}

std::size_t Occupancy::size_of(const Page& page) {
  constexpr std::size_t kForItsPlace = 96;
  return kForItsPlace + page.stretches_.size() * sizeof(page.stretches_.front());
}

void Occupancy::clear() {
  pages_.clear();
  size_ = refused_ = 0;
}

}  // namespace mendfs::store
