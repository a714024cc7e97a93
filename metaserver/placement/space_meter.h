// How much user data the dataservers have, and how much more they can take, by their last heartbeats. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/disk_use.h"
#include "metaserver/commit/restore_gate.h"

namespace mendfs::metaserver {

bool lacks_a_replica(const HolderTable& lists);

/// As DiskUse::space(), but without the free space that writes cannot be relied on to reach. Moves and new rings even
/// out the disks only until these are nearly full. The last part of each disk therefore counts only as far as any one
/// new file can fill it. On disks that fill evenly, that is all of it. While a replica is missing, only the space that
/// the present rings reach is counted.
std::optional<Space> shown_space(const RingState& ring, const DiskUse& disks, const std::vector<PoolRecord>& pools);

class SpaceMeter {
 public:
  explicit SpaceMeter(ClusterMap& map) : map_(map) {}

  /// Returns nothing before the first reports of dataservers. It goes through all ranges.
  Result<std::optional<Space>> measure() {
    MENDFS_TRY(const SharedRing ring, map_.state());
    if (!ring) return std::optional<Space>();
    return DiskUse(*ring, *map_.watch()).space(Topology(*ring), ring->setting);
  }
  /// The same for `df`: see shown_space().
  Result<std::optional<Space>> measure_shown(Namespace& names);

  /// The migration of `file` waits for this room. The trash is purged for it, if that is enough. The request expires by
  /// itself.
  void request_room(InodeNumber file, Slot slot, RoomWanted room, Time now);
  /// Call it when the copying begins. Otherwise the room that the copy takes would be purged a second time.
  void withdraw_requests(InodeNumber file);
  RoomRequests room_requests(Time now) const;

 private:
  struct Request {
    RoomWanted room;
    Time at{};
    InodeNumber file = 0;
  };

  ClusterMap& map_;
  std::map<Slot, Request> requests_;
};

/// Returns an upper bound for the size of the orphans in the trash, without reading their entries.
Result<std::uint64_t> orphan_bytes_max(Namespace& names);

/// Counts the space that the trash takes as free. Orphans stay used, because they are never purged for their space.
Result<Space> without_trash(Namespace& names, Space space);

/// Returns the part of all stored bytes that belongs to the trash. It serves as the estimate for each disk too.
/// During the undo window of a restore the trash cannot be purged, so the part is 0.
Result<double> part_in_trash(Namespace& names, const RestoreGate& gate, const DiskUse& disks);

}  // namespace mendfs::metaserver
