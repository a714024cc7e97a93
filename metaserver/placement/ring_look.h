// The dataservers at one moment, as the plan of who holds what sees them: who has failed, who is well, who has room.
// Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "metaserver/cluster/disk_use.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/cluster/topology.h"
#include "metaserver/placement/trust.h"

namespace mendfs::metaserver {

/// The holders of the list, with `taker` in place of `leaver`, or beside them if that is none of them.
std::vector<Slot> exchanged(const HolderList& list, Slot leaver, Slot taker);

/// Why copies that are due cannot begin.
struct RepairWaits {
  RoomRequests requests;     // of repairs and drains that are worth a purge of the trash
  bool is_at_limit = false;  // a stopgap (see RingLook::is_stopgap()) would fill a disk beyond 80 %
};

class RingLook {
 public:
  /// Keeps references to all of them.
  RingLook(const PlanOptions& options, const Trust& trust, const RingState& ring, const RingWatch& watch, Time now);

  bool is_silent(Slot slot) const { return now >= watch.view(slot).answered + options_.silent_max; }
  /// It serves nobody any more.
  bool has_failed(Slot slot) const;
  /// Others may take its place. A person gives a server up by replacing it, or by having it emptied while it is away.
  /// One that stops answering while it is emptied may just be starting again, and is waited for like any other.
  bool stays_away(Slot slot, Duration longer = {}) const;
  /// A person has said that it will not come back, or has it emptied and it stays away.
  bool is_given_up(Slot slot) const;
  /// It answers, and says that a request to its disk has not ended for a long time.
  bool hangs(Slot slot) const;
  /// Its disk is slow without hanging, and so is another one. That is load, and must cost no copy.
  bool is_slow_like_others(Slot slot, const HolderList& list) const;
  /// It answers, and says that it lacks some of what it is to hold.
  bool is_being_filled(Slot slot) const;
  /// It was complete until it lost power: at most what was not synced then is missing.
  bool is_behind(Slot slot, const HolderList& list) const;
  /// Who keeps the range's writes waiting.
  std::optional<Slot> blocker(const HolderList& list) const;

  bool has_source(const HolderList& list, const std::vector<Slot>& among) const;
  /// None of `among` is complete, and one of them would be if it did not have to hear the other holders after a reboot.
  bool wait_for_the_others(const HolderList& list, const std::vector<Slot>& among) const;
  /// All its holders are complete.
  bool is_whole(const HolderList& list) const;
  /// A holder has failed, blocks writes, or says that it is not complete.
  bool has_trouble(const HolderList& list) const;

  /// It answers with its own store, takes writes, and has not failed or been slow a moment ago.
  bool is_well(Slot slot) const;
  /// It is being given as many copies as it may at a time, or one that may take all its free space.
  bool is_busy(Slot slot) const {
    return servers_[slot].fillings >= options_.fillings_max || servers_[slot].gets_unknown_size;
  }

  /// Why a copy is made.
  enum class Purpose {
    Rescue,    // writes wait for it: also a busy server takes it
    Repair,    // one is missing
    Drain,     // a holder is being emptied. A better server is waited for, and the list keeps its hosts
    Spread,    // the same, and nobody has asked for it: more of the disk stays free
    Estimate,  // as Drain, if all were well and had nothing else to do
  };
  /// Whether a copy of the range leaves enough of its disk free.
  bool fits(Slot slot, Range range, Purpose purpose) const;
  /// What it is being given does not fit any more.
  bool is_overbooked(Slot slot) const;
  /// Who takes a copy of the range in place of `leaver`: as far from the other copies as there is room, and then where
  /// the disk is emptiest. Nothing: nobody has room, or the best have enough to do.
  std::optional<Slot> choose(const HolderList& list, Slot leaver, Purpose purpose) const;
  /// Records in `waits` what a copy waits for, if that is space. Call it when choose() has not helped.
  void note_wait(const HolderList& list, Slot leaver, Purpose purpose);
  /// Whether the disk of `giver` is so full that the range should live on `others`, even if these share a host.
  bool may_shed(const HolderList& list, Slot giver, const std::vector<Slot>& others) const;
  /// From now on it counts as given.
  void give(Slot slot, Range range);
  /// Of a list with a holder too many: who goes once all are complete.
  Slot leaver(Range range) const { return leavers_.at(range); }
  /// The list is about to have a holder too many. From now on its leaver counts as gone.
  void expect_leaver(const HolderList& list);
  /// Large ranges must choose first, or they find no room.
  void put_largest_first(std::vector<const HolderList*>& lists) const;

  struct Server {
    std::size_t held = 0;      // copies of ranges
    std::size_t fillings = 0;  // of these, not complete
    bool gets_unknown_size = false;
  };
  const Server& server(Slot slot) const { return servers_[slot]; }

  const RingState& ring;
  const RingWatch& watch;
  const Time now;
  const Topology topology;
  DiskUse disks;
  /// These answer, but block writes or slow them: they count as not well.
  std::set<Slot> muted;
  RepairWaits waits;

 private:
  std::optional<Slot> awaited(const HolderList& list) const;
  std::set<Slot> find_blockers() const;
  bool may_inherit(Slot heir) const;
  bool is_size_awaited(const HolderList& list) const;
  bool may_come_back(Slot leaver, Purpose purpose) const;
  std::vector<Slot> working_holders(const HolderList& list) const;
  bool is_stopgap(const HolderList& list, Slot leaver, Slot taker, Purpose purpose) const;
  RoomWanted room_for(const HolderList& list, Slot leaver, Slot taker, Purpose purpose) const;

  const PlanOptions& options_;
  const Trust& trust_;
  std::vector<Server> servers_;
  std::map<Range, Slot> leavers_;
  std::set<Slot> blockers_;
  bool is_any_offline_ = false;  // of the dataservers that are to stay
  double mean_free_part_ = 0;
};

}  // namespace mendfs::metaserver
