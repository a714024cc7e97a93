// Decides who holds the columns of a new ring (docs/decisions/0027-hosts-and-narrow-rings.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/cluster/disk_use.h"
#include "metaserver/cluster/topology.h"
#include "metaserver/namespace/records/pool_commands.h"

namespace mendfs::metaserver {

/// A new ring has at most this many columns, and should have no more dataservers.
constexpr std::size_t kRingWidthMax = 8;

/// Returns the ring that has column i on the i-th dataserver and those after it. Returns nothing unless there are at
/// most eight dataservers, of one size, and no other order keeps copies further apart.
std::optional<Columns> promised_ring(const Topology& topology, const DiskUse& disks, std::uint32_t copy_count);
/// Returns whether the list is that column of `promised`, but for holders that are away or on their way.
bool is_as_promised(const Columns& promised, const HolderTable& lists, const HolderList& list);

/// Returns how close together copies may lie. A small rack or host is full long before the others. Shortly before that
/// it is spared, so that the rest can be used; but not the hosts that the write minimum needs.
Crowding tolerated_crowding(const Topology& topology, const DiskUse& disks, const Redundancy& setting);
/// The same, even if closer copies would gain little room. Unlike tolerated_crowding(), it never falls as disks fill.
Crowding most_tolerated_crowding(const Topology& topology, const DiskUse& disks, const Redundancy& setting);

class RingDesign {
 public:
  /// Keeps references to `topology` and `disks`. `room` is indexed by slot, and only dataservers with room are used.
  /// Requires: at least `copy_count` of them have room.
  RingDesign(const Topology& topology, const DiskUse& disks, std::vector<double> room, std::uint32_t copy_count,
             Crowding tolerated);

  /// Draws a ring. The copies of a column lie far enough apart, if they can. Beyond that, the dataservers whose room is
  /// used least get the most. `planned` says by slot what other rings will put there, and `range_bytes` what a range of
  /// this ring will get.
  Columns ring(std::vector<double> planned, double range_bytes) const;
  /// Each ring() has this many columns, chosen so that a single file can use most of the room.
  std::size_t column_count() const { return column_count_; }

 private:
  struct Draft;
  Columns draw(std::size_t column_count, std::vector<double> planned, double range_bytes) const;
  Slot next_holder(Draft& draft) const;

  const Topology& topology_;
  const DiskUse& disks_;
  std::vector<double> room_;  // no more than a copy of everything needs
  const std::uint32_t copy_count_;
  const Crowding tolerated_;
  std::vector<Slot> servers_;
  std::vector<double> host_room_;
  std::vector<double> rack_room_;
  double writable_ = 0;
  std::size_t column_count_ = kRingWidthMax;
};

}  // namespace mendfs::metaserver
