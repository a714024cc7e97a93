// How much user data the dataservers have, and how much more they can take, by their last heartbeats. Loop thread only.
#pragma once

#include <optional>

#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/disk_use.h"

namespace mendfs::metaserver {

class SpaceMeter {
 public:
  explicit SpaceMeter(ClusterMap& map) : map_(map) {}

  /// Returns nothing before the first reports of dataservers. It goes through all ranges.
  Result<std::optional<Space>> measure() {
    MENDFS_TRY(const SharedRing ring, map_.state());
    if (!ring) return std::optional<Space>();
    return DiskUse(*ring, *map_.watch()).space(Topology(*ring), ring->setting);
  }

 private:
  ClusterMap& map_;
};

}  // namespace mendfs::metaserver
