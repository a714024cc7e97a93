// How full the dataservers are, by their last heartbeats. Copies that are being made count as if they were complete.
// Dataservers that share a disk have an equal part of it each. A store with a limit counts as a disk, but those on one
// disk have no more free than it has. All sizes are bytes on the disks. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/cluster/topology.h"

namespace mendfs::metaserver {

/// These are bytes of files. The trash counts as used, unlike in `df`: see without_trash().
struct Space {
  std::uint64_t used = 0;   // one copy of everything
  std::uint64_t free = 0;   // can be written
  bool is_partial = false;  // a dataserver has not answered this leader yet, and is left out
};

/// The room that a repair, a drain or a migration waits for on one dataserver, in the terms of DiskUse::fits().
struct RoomWanted {
  double bytes = 0;
  double part_kept = 0;
  std::optional<Range> range = {};  // the copy of this range takes the bytes, so it shrinks with the range
};
using RoomRequests = std::multimap<Slot, RoomWanted>;

class DiskUse {
 public:
  /// Maps each range to the bytes that one copy of it takes.
  using RangeBytes = std::unordered_map<Range, double>;

  /// A dataserver that has never answered is taken to be like the mean of the others.
  DiskUse(const RingState& ring, const RingWatch& watch);

  /// Returns the dataservers whose space counts: they stay, and they answer or hold something.
  const std::vector<Slot>& members() const { return members_; }
  bool is_member(Slot slot) const { return servers_[slot].is_member; }

  const RangeBytes& range_bytes() const { return range_bytes_; }
  double bytes(Range range) const;

  /// Returns what the dataserver can hold: its disk without the reserve, and without what others keep there. It is
  /// never 0.
  double size(Slot slot) const { return disk(slot).size / disk(slot).sharers; }
  /// Returns the dataserver's part of the whole disk, including the reserve and what others keep there.
  double total(Slot slot) const { return disk(slot).total / disk(slot).sharers; }
  double used(Slot slot) const { return servers_[slot].used; }
  double share(Slot slot) const { return used(slot) / size(slot); }
  /// Dead bytes count as free, as far as compaction is sure to give them back.
  double free(Slot slot) const;
  /// The same without any dead bytes.
  double free_now(Slot slot) const;
  /// Returns whether `more` bytes would leave `part_kept` of the dataserver's disk free.
  bool fits(Slot slot, double more, double part_kept) const { return lack(slot, {more, part_kept}) <= 0; }
  /// Returns how many bytes the dataserver must free to have that room. The result is at most 0 if it has the room.
  double lack(Slot slot, const RoomWanted& room) const;

  /// Scales down a part of the disk that is kept free for writes, if the disk is larger than 1.6 TB. A disk does not
  /// write faster for being larger, and 2 % of that size are what a fast disk takes in a minute.
  double capped(Slot slot, double part) const;

  /// Returns the mean size of the members' disks, or nothing if they all share one.
  std::optional<double> mean_disk_size() const;
  /// Counts the pairs of these dataservers that are on one disk, and so are lost together.
  std::size_t count_disk_pairs(const std::vector<Slot>& slots) const;

  /// Books a new copy of the range on the dataserver.
  void give(Slot slot, Range range);
  /// Notes that the dataserver's copy of the range is to go. Its space does not count as free yet.
  void take(Slot slot, Range range) { servers_[slot].used -= bytes(range); }
  /// Changes all figures to what they would be after the deletion of this part of every range.
  void assume_deleted(double part);

  /// Returns the space for files with this setting, or nothing if no member has answered yet.
  std::optional<Space> space(const Topology& topology, const Redundancy& setting) const;

 private:
  struct Disk {
    double total = 0;
    double size = 0;
    double free = 0;  // below 0: more is on its way than fits
    double sharers = 0;
    double coming = 0;  // what copies under way still need
    double reclaimable = 0;
  };
  struct Server {
    bool is_member = false;
    bool has_answered = false;
    std::size_t disk = 0;
    std::size_t whole = 0;  // the same for all parts of one disk
    double used = 0;
  };
  const Disk& disk(Slot slot) const { return disks_[servers_[slot].disk]; }
  void measure_ranges(const RingState& ring, const RingWatch& watch);
  void measure_disks(const RingWatch& watch);
  void settle_disks();
  void share_whole_disks(const RingWatch& watch);
  void count_copies_under_way(const RingState& ring, const RingWatch& watch);

  std::vector<Server> servers_;
  std::vector<Disk> disks_;
  std::vector<Slot> members_;
  RangeBytes range_bytes_;
};

}  // namespace mendfs::metaserver
