// Who holds each range. The metaserver decides that, and numbers each decision. Dataservers and mounts keep the last
// lists they have heard. Nobody computes holders from anything else (docs/decisions/0025-lists-of-holders.md).
//
//   range 2, number 0    slots 2, 3       as its ring began
//   range 2, number 71   slots 3          slot 2 does not answer: 3 is primary now, and may take writes alone
//   range 2, number 90   slots 3, 2       it is back: it is given what it has missed
//   range 2, number 95   nobody           its ring has ended: no file is left in it, and none will be made there
//
// Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "block/placement.h"
#include "block/types.h"

namespace mendfs {

struct Holder {
  Slot slot = 0;
  /// Number of the list with which it came in last. A server that comes in has missed what was written before.
  std::uint64_t since = 0;
  bool operator==(const Holder&) const = default;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("since", since);
  }
};

struct HolderList {
  Range range{};
  /// Rises with each change, of any range. Drawn from the same count as terms, so it is above every term that was
  /// granted before: the primary of a new list begins a term with it.
  std::uint64_t number = 0;
  std::uint32_t copy_count = kCopyCountDefault;  // so many are wanted: R of the layout, or fewer (LimitCopies)
  std::uint32_t write_min = kCopyCountDefault;   // 1 .. R; a dead holder stays listed unless so many remain
  std::vector<Holder> holders;                   // the first is the primary; none: the ring has ended

  Slot primary() const { return holders.front().slot; }
  const Holder* find(Slot slot) const;
  bool has(Slot slot) const { return find(slot) != nullptr; }
  std::vector<Slot> slots() const;
  bool operator==(const HolderList&) const = default;
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("number", number);
    v("copy_count", copy_count);
    v("write_min", write_min);
    v("holders", holders);
  }
};

/// As a ring begins: the range of column i is held by servers[i] and those after it.
std::vector<HolderList> first_lists(RingNumber ring, const std::vector<Slot>& servers, std::uint32_t copy_count,
                                    std::uint32_t write_min, std::uint64_t number = 0);

/// The last list of each range that was heard of.
class HolderTable {
 public:
  /// Takes a list over if it is newer than the known one. Whether it was.
  bool update(HolderList list);
  /// Nullptr: a range that nobody has told of, or whose ring has ended.
  const HolderList* find(Range range) const;
  /// Whoever asks for such a range has an old layout: the file was moved or deleted.
  bool has_ended(Range range) const { return ended_.contains(range); }
  /// The greatest number of all lists. Whoever knows it knows all lists up to it.
  std::uint64_t newest() const { return newest_; }
  /// How many columns the ring of this range has: N.
  std::uint32_t column_count(Range range) const;
  /// The ranges of which `slot` has a copy, or is being given one, ascending.
  std::vector<Range> ranges_of(Slot slot) const;
  /// Without those of rings that have ended.
  const std::map<Range, HolderList>& lists() const { return lists_; }
  /// To store or to tell: also the last lists of rings that have ended.
  std::vector<HolderList> all() const;
  /// Those of all() above `number`.
  std::vector<HolderList> above(std::uint64_t number) const;

 private:
  std::map<Range, HolderList> lists_;
  std::map<Range, HolderList> ended_;
  std::uint64_t newest_ = 0;
};

}  // namespace mendfs
