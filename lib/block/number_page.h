// A set of inode and data numbers within one page of them. Numbers are given out in order, so it is kept as spans: it
// takes space for each change between in and out, and none for how many there are. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"

namespace mendfs {

class NumberPage {
 public:
  static constexpr InodeNumber kSize = 1U << 16;
  /// No number at or above this one is given out.
  static constexpr InodeNumber kNumbersEnd = InodeNumber{1} << 63;
  static constexpr InodeNumber first_of(InodeNumber number) { return number / kSize * kSize; }

  /// A span counts from the page's first number, and includes both of its ends.
  struct Span {
    std::uint16_t first = 0;
    std::uint16_t last = 0;
    bool operator==(const Span&) const = default;
    template <class V>
    void fields(V& v) {
      v("first", first);
      v("last", last);
    }
  };

  NumberPage() = default;
  /// Makes an empty set, in the page of this number.
  explicit NumberPage(InodeNumber number) : first_(first_of(number)) {}

  InodeNumber first() const { return first_; }
  InodeNumber end() const { return first_ + kSize; }
  /// The spans are sorted, and no two of them touch.
  const std::vector<Span>& spans() const { return spans_; }
  bool empty() const { return spans_.empty(); }
  std::uint64_t count() const;
  bool contains(InodeNumber number) const { return next_outside(number) != number; }
  /// Returns the least number from this one on that is not in the set.
  InodeNumber next_outside(InodeNumber number) const;
  /// Check this before any other use of a page that was unpacked.
  bool is_sound() const;

  /// Numbers of other pages are left out.
  void add(InodeNumber first, InodeNumber last);
  void add(InodeNumber number) { add(number, number); }
  // These two require that `other` is of the same page.
  void add(const NumberPage& other);
  void remove(const NumberPage& other);

  bool operator==(const NumberPage&) const = default;
  template <class V>
  void fields(V& v) {
    v("first", first_);
    v("spans", spans_);
  }

 private:
  InodeNumber first_ = 0;
  std::vector<Span> spans_;
};

}  // namespace mendfs
