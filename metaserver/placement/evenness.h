// Moves that no failure calls for: copies that lie too close together are moved apart, and a dataserver whose disk is
// much fuller than another one's gives it ranges. Pure.
//
// What the dataservers say is up to a second old. So the first one that tells of a large write, or of its deletion,
// seems to have much more than the others, or much less. Only what lasts counts.
#pragma once

#include <deque>
#include <set>
#include <vector>

#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {

class Evenness {
 public:
  explicit Evenness(const PlanOptions& options) : options_(options) {}

  /// Called at least every second.
  void note(const RingLook& look);
  /// Called after that, while no copy is missing. Each change adds a holder; RingLook::leaver() goes when that one is
  /// complete.
  std::vector<SetHolders::Change> next(RingLook& look);

 private:
  class Round;
  struct Sample {
    Time time{};
    DiskUse::RangeBytes bytes;
  };

  const PlanOptions options_;
  std::deque<Sample> samples_;  // one a second, of the last `move_after`
  Time looked_at_{};
  bool was_busy_ = true;
  Slot known_count_ = 0;
  /// They have joined, or came back empty, and have not got their part yet. Others get ranges only to save space.
  std::set<Slot> newcomers_;
};

}  // namespace mendfs::metaserver
