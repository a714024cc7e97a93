// How full the dataservers are, by their last heartbeats. Copies that are being made count as if they were complete.
// Dataservers that share a disk have an equal part of it each. A store with a limit counts as a disk, but those on one
// disk have no more free than it has. All sizes are bytes on the disks. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/cluster/topology.h"

namespace mendfs::metaserver {

/// Of files, as `df` shows it.
struct Space {
  std::uint64_t used = 0;  // one copy of everything
  std::uint64_t free = 0;  // can be written
};

class DiskUse {
 public:
  /// By range, what one copy of it takes.
  using RangeBytes = std::unordered_map<Range, double>;

  /// A dataserver that has never answered is taken to be like the mean of the others.
  DiskUse(const RingState& ring, const RingWatch& watch);

  /// Those whose space counts: they stay, and they answer or hold something.
  const std::vector<Slot>& members() const { return members_; }
  bool is_member(Slot slot) const { return servers_[slot].is_member; }

  const RangeBytes& range_bytes() const { return range_bytes_; }
  double bytes(Range range) const;

  /// What it can hold: the disk without its reserve, and without what others keep there. Never 0.
  double size(Slot slot) const { return disk(slot).size / disk(slot).sharers; }
  /// The same with all of that.
  double total(Slot slot) const { return disk(slot).total / disk(slot).sharers; }
  double used(Slot slot) const { return servers_[slot].used; }
  double share(Slot slot) const { return used(slot) / size(slot); }
  double free(Slot slot) const;
  /// Whether so much more leaves this part of its disk free.
  bool fits(Slot slot, double more, double part_kept) const;

  /// The mean size of the members' disks. Nothing if they all share one.
  std::optional<double> mean_disk_size() const;
  /// Pairs of these that are on one disk, and so are lost together.
  std::size_t count_disk_pairs(const std::vector<Slot>& slots) const;

  /// It is to get a copy of the range.
  void give(Slot slot, Range range);
  /// Its copy of the range is to go. The space is not free before that.
  void take(Slot slot, Range range) { servers_[slot].used -= bytes(range); }

  /// What is free depends on how files are kept. Nothing: no member has answered yet.
  std::optional<Space> space(const Topology& topology, const Redundancy& setting) const;

 private:
  struct Disk {
    double total = 0;
    double size = 0;
    double free = 0;  // below 0: more is on its way than fits
    double sharers = 0;
    double coming = 0;  // what copies under way still need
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
