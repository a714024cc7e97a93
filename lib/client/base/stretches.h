// Parts of a file, as few stretches of bytes. Pure; one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace mendfs::client {

struct Stretch {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  bool operator==(const Stretch&) const = default;
};

/// Ascending, with gaps between them. There are never many: the smallest gap is closed when one more would be too many.
class Stretches {
 public:
  static constexpr std::size_t kCountMax = 16;

  void add(Stretch added) {
    const auto first = std::lower_bound(all_.begin(), all_.end(), added.begin,
                                        [](const Stretch& known, std::uint64_t begin) { return known.end < begin; });
    auto last = first;
    for (; last != all_.end() && last->begin <= added.end; ++last) {
      added.begin = std::min(added.begin, last->begin);
      added.end = std::max(added.end, last->end);
    }
    all_.insert(all_.erase(first, last), added);
    if (all_.size() > kCountMax) close_smallest_gap();
  }
  const std::vector<Stretch>& all() const { return all_; }

 private:
  void close_smallest_gap() {
    std::size_t best = 1;
    for (std::size_t i = 2; i < all_.size(); ++i)
      if (all_[i].begin - all_[i - 1].end < all_[best].begin - all_[best - 1].end) best = i;
    all_[best - 1].end = all_[best].end;
    all_.erase(all_.begin() + static_cast<std::ptrdiff_t>(best));
  }

  std::vector<Stretch> all_;
};

}  // namespace mendfs::client
