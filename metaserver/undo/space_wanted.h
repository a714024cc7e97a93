// How many bytes of the trash each dataserver needs back. The trash is purged only for space that is needed now: a
// small reserve for writes and compaction, and the room that a repair, a drain or a migration waits for. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "block/holders.h"
#include "metaserver/cluster/disk_use.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

class SpaceWanted {
 public:
  /// Bytes on the disks, by dataserver.
  using Bytes = std::map<Slot, double>;

  /// What the leader knows beyond the last heartbeats.
  struct Demand {
    Bytes written = {};  // in about the last minute
    Bytes stuck = {};    // dead bytes that compaction does not free
    RoomRequests requests = {};
    double trash_part = 0;  // of all stored bytes
    double largest_write = static_cast<double>(PlanOptions().largest_write);
  };

  /// Copies that are under way count as complete. A dataserver that is offline adds nothing to what the others need.
  SpaceWanted(const DiskUse& use, const RingWatch& watch, const Demand& demand);

  /// Lists only the dataservers that lack space.
  const Bytes& lacking() const { return lacking_; }
  const std::map<Range, Slot>& waiting_copies() const { return waiting_copies_; }
  /// Whether writes may be waiting for space on this dataserver.
  bool is_full(Slot slot) const { return full_.contains(slot); }
  /// Returns how many bytes the dataserver should have free. Requires: it has lacked space.
  double margin(Slot slot) const { return margins_.at(slot); }
  bool is_any_full() const;
  /// Files that take no more than this together are too small to help.
  std::uint64_t too_little() const { return too_little_; }
  /// Notes that so many bytes will soon be free on this dataserver.
  void expect(Slot slot, double bytes);

  /// Returns the space that the copies of a file take if it has no holes, including the copies that wait for room.
  Bytes taken_by(const Layout& layout, std::uint64_t size, const HolderTable& lists) const;

 private:
  Bytes lacking_;
  Bytes margins_;
  std::set<Slot> full_;
  std::map<Range, Slot> waiting_copies_;
  std::uint64_t too_little_ = UINT64_MAX;
};

}  // namespace mendfs::metaserver
