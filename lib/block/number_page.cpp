#include "block/number_page.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace mendfs {
namespace {

NumberPage::Span span_between(InodeNumber first, InodeNumber last) {
  return {static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(last)};
}

}  // namespace

std::uint64_t NumberPage::count() const {
  std::uint64_t count = 0;
  for (const Span& span : spans_) count += span.last - span.first + 1U;
  return count;
}

InodeNumber NumberPage::next_outside(InodeNumber number) const {
  if (first_of(number) != first_) return number;
  const InodeNumber place = number - first_;
  const auto span = std::partition_point(spans_.begin(), spans_.end(), [&](Span one) { return one.last < place; });
  return span != spans_.end() && span->first <= place ? first_ + span->last + 1 : number;
}

bool NumberPage::is_sound() const {
  InodeNumber least = 0;
  for (const Span& span : spans_) {
    if (span.first < least || span.last < span.first) return false;
    least = span.last + InodeNumber{2};
  }
  return first_ == first_of(first_) && first_ < kNumbersEnd;
}

void NumberPage::add(InodeNumber first, InodeNumber last) {
  if (first > last || last < first_ || first >= end()) return;
  Span added = span_between(std::max(first, first_) - first_, std::min(last, end() - 1) - first_);
  const auto from =
      std::partition_point(spans_.begin(), spans_.end(), [&](Span one) { return one.last + 1 < added.first; });
  auto until = from;
  for (; until != spans_.end() && until->first <= added.last + 1; ++until)
    added = {std::min(added.first, until->first), std::max(added.last, until->last)};
  spans_.insert(spans_.erase(from, until), added);
}

void NumberPage::add(const NumberPage& other) {
  MENDFS_ASSERT(first_ == other.first_);
  std::vector<Span> all;
  all.reserve(spans_.size() + other.spans_.size());
  std::merge(spans_.begin(), spans_.end(), other.spans_.begin(), other.spans_.end(), std::back_inserter(all),
             [](Span a, Span b) { return a.first < b.first; });
  spans_.clear();
  for (const Span& span : all) {
    if (!spans_.empty() && span.first <= spans_.back().last + 1)
      spans_.back().last = std::max(spans_.back().last, span.last);
    else
      spans_.push_back(span);
  }
}

void NumberPage::remove(const NumberPage& other) {
  MENDFS_ASSERT(first_ == other.first_);
  std::vector<Span> left;
  auto next = other.spans_.begin();
  for (const Span& span : spans_) {
    InodeNumber from = span.first;
    for (; next != other.spans_.end() && next->first <= span.last; ++next) {
      if (next->first > from) left.push_back(span_between(from, next->first - 1U));
      from = std::max(from, next->last + InodeNumber{1});
      // The removed span may reach into our next one.
      if (next->last > span.last) break;
    }
    if (from <= span.last) left.push_back(span_between(from, span.last));
  }
  spans_ = std::move(left);
}

}  // namespace mendfs
