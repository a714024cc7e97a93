// The trash as a whole. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>

#include "answers/cluster_status.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// Whether the trash reaches back less far than was set.
struct TrashReach {
  std::optional<Slot> crowded;  // a dataserver for which it gives way now, if there is a trash
  bool is_in_use = false;
  bool has_gaps = false;  // entries have gone early that it would still have

  bool is_short() const { return has_gaps || (is_in_use && crowded); }
};
Result<TrashReach> trash_reach(Namespace& names, ClusterMap& map, WallTime now);

/// The member "trash" of ring.status.
Result<answers::TrashStatus> describe_trash(Namespace& names, const TrashReach& reach);

}  // namespace mendfs::metaserver
