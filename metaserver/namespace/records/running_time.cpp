#include "metaserver/namespace/records/running_time.h"

#include <algorithm>
#include <cstddef>

namespace mendfs::metaserver {
namespace {

/// Marks may be apart by one part in so many of their age. Ten busy years then have fewer than 2000.
constexpr std::int64_t kMarksApartPart = 100;

}  // namespace

std::uint64_t TimeMark::newest(Series series) const {
  if (series == Series::Epochs) return epoch;
  if (series == Series::Inodes) return inode;
  return series == Series::TrashEntries ? trash_entry : fence;
}

void RunningTime::advance(TimeMark now) {
  ran = std::max(ran, now.ran);
  if (!marks.empty()) now.ran = marks.back().ran;
  if (!marks.empty() && now == marks.back()) return;
  now.ran = ran;
  marks.push_back(now);
  // When a mark is dropped, what was made before it counts as made at the next mark.
  std::size_t kept = 1;
  for (std::size_t i = 1; i + 1 < marks.size(); ++i) {
    const std::int64_t next = marks[i + 1].ran;
    if (next - marks[kept - 1].ran > (ran - next) / kMarksApartPart) marks[kept++] = marks[i];
  }
  if (kept < marks.size()) marks.erase(marks.begin() + static_cast<std::ptrdiff_t>(kept), marks.end() - 1);
}

Duration RunningTime::age(Series series, std::uint64_t number) const {
  const auto made =
      std::ranges::partition_point(marks, [&](const TimeMark& mark) { return mark.newest(series) < number; });
  return Duration(made == marks.end() ? 0 : ran - made->ran);
}

}  // namespace mendfs::metaserver
