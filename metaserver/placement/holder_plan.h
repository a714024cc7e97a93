// Who shall hold what next (docs/decisions/0025-lists-of-holders.md, "When lists change"). A range's list changes only
// while a holder is there that is complete under the present list, and that one stays, or to give up those that burnt.
//
//   a holder does not answer, or blocks writes   it leaves, if `write_min` others stay, on enough hosts
//   its disk is slow, and the others' are not    the same, for a while, if no other copy is missing (slow_disks.h)
//   it is back                                   it comes in again, at the end
//   it stays away                                another server takes its place, at once
//   it is being emptied                          another one is filled first, then it leaves
//   its disk is much fuller than another one     the same (evenness.h)
//   it shares a host or rack with another one    the same
//
// Pure: the state, the heartbeats and the time go in, the next change comes out. It remembers only what a new leader
// may forget: since when somebody is missed, and who has failed again and again or has been slow.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "metaserver/placement/evenness.h"
#include "metaserver/placement/ring_look.h"
#include "metaserver/placement/slow_disks.h"
#include "metaserver/placement/trust.h"

namespace mendfs::metaserver {

class HolderPlan {
 public:
  explicit HolderPlan(const PlanOptions& options) : options_(options), trust_(options), evenness_(options) {}

  /// Called about every second, and whenever a heartbeat was answered or missed.
  std::vector<SetHolders::Change> next(const RingState& ring, const RingWatch& watch, Time now);
  /// These answer the metaserver but block writes or slow them. They may answer reads until they have not been called
  /// for a while (rule 8), so they are not called until they have left their lists.
  const std::set<Slot>& not_to_be_called() const { return muted_; }
  /// It has left lists for its slow disk, and is taken back then. Nothing: it has not.
  std::optional<Time> rests_until(Slot slot, Time now) const { return trust_.rests_until(slot, now); }
  /// Returns the copies that the last next() could not begin for lack of space.
  const RepairWaits& waits() const { return waits_; }

 private:
  struct Missing {
    Time since{};
    std::set<Slot> left;            // may come back
    std::optional<Slot> slow = {};  // of these, the one that has left for its slow disk
  };

  std::optional<std::vector<Slot>> next_holders(RingLook& look, const HolderList& list);
  std::optional<std::vector<Slot>> without_failed(RingLook& look, const HolderList& list);
  std::optional<std::vector<Slot>> without_slow(RingLook& look, const HolderList& list, Slot slow);
  std::optional<std::vector<Slot>> with_slow_back(RingLook& look, const HolderList& list);
  std::optional<std::vector<Slot>> with_former_holder(RingLook& look, const HolderList& list);
  bool awaits_slow(const RingLook& look, const Missing& missing) const;
  std::optional<std::vector<Slot>> with_replacements(RingLook& look, const HolderList& list);
  std::optional<std::vector<Slot>> with_one_more(RingLook& look, const HolderList& list);

  const PlanOptions options_;
  std::map<Range, Missing> missing_;  // of lists with fewer holders than wanted
  Trust trust_;
  SlowDisks slow_disks_;
  Evenness evenness_;
  std::set<Slot> muted_;
  RepairWaits waits_;
};

}  // namespace mendfs::metaserver
