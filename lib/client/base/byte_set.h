// A set of a file's bytes, as stretches that neither touch nor overlap. Pure; one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>

namespace mendfs::client {

class ByteSet {
 public:
  void add(std::uint64_t begin, std::uint64_t end) {
    if (begin >= end) return;
    auto next = first_ending_at(begin);
    while (next != stretches_.end() && next->first <= end) {
      begin = std::min(begin, next->first);
      end = std::max(end, next->second);
      next = stretches_.erase(next);
    }
    stretches_.emplace_hint(next, begin, end);
  }

  void add(const ByteSet& others) {
    for (const auto& [begin, end] : others.stretches_) add(begin, end);
  }

  void remove(std::uint64_t begin, std::uint64_t end) {
    if (begin >= end) return;
    auto next = first_ending_at(begin);
    while (next != stretches_.end() && next->first < end) {
      const auto [old_begin, old_end] = *next;
      next = stretches_.erase(next);
      if (old_begin < begin) stretches_.emplace_hint(next, old_begin, begin);
      if (old_end > end) stretches_.emplace_hint(next, end, old_end);
    }
  }

  bool empty() const { return stretches_.empty(); }
  std::size_t stretch_count() const { return stretches_.size(); }
  void clear() { stretches_.clear(); }

  /// The first byte from `offset` on that is in the set, or UINT64_MAX.
  std::uint64_t first_in(std::uint64_t offset) const {
    const auto next = first_ending_after(offset);
    return next == stretches_.end() ? UINT64_MAX : std::max(next->first, offset);
  }
  /// The first byte from `offset` on that is not.
  std::uint64_t first_not_in(std::uint64_t offset) const {
    const auto next = first_ending_after(offset);
    return next == stretches_.end() || next->first > offset ? offset : next->second;
  }
  /// How many of the bytes [begin, end) are in the set.
  std::uint64_t count(std::uint64_t begin, std::uint64_t end) const {
    std::uint64_t sum = 0;
    if (begin >= end) return sum;
    for (auto next = first_ending_after(begin); next != stretches_.end() && next->first < end; ++next)
      sum += std::min(next->second, end) - std::max(next->first, begin);
    return sum;
  }

 private:
  using Stretches = std::map<std::uint64_t, std::uint64_t>;  // ends by begins

  Stretches::const_iterator first_ending_after(std::uint64_t offset) const {
    auto next = stretches_.upper_bound(offset);
    if (next != stretches_.begin() && std::prev(next)->second > offset) --next;
    return next;
  }
  Stretches::iterator first_ending_at(std::uint64_t offset) {
    auto next = stretches_.upper_bound(offset);
    if (next != stretches_.begin() && std::prev(next)->second >= offset) --next;
    return next;
  }

  Stretches stretches_;
};

}  // namespace mendfs::client
