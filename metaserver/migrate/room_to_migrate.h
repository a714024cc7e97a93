// Has the trash make room for the copy that the migration of a file needs. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/cluster/leading.h"
#include "metaserver/placement/pool_plan.h"
#include "metaserver/placement/space_meter.h"

namespace mendfs::metaserver {

/// Requests the room for a copy of `file` that has `size` bytes and this setting, unless even an empty trash would
/// leave too little. A migration leaves one part in `kept_one_in` of the filesystem free.
inline Result<void> request_room_to_migrate(Leading& leading, SpaceMeter& meter, InodeNumber file,
                                            const Redundancy& setting, std::uint64_t size, std::uint64_t kept_one_in) {
  // A file that is open for writing is not migrated, and may stay open for months.
  MENDFS_TRY(const std::vector<SessionId> writers, leading.names.writers(file));
  MENDFS_TRY(const std::optional<Space> stored, meter.measure());
  if (!writers.empty() || !stored) return {};
  MENDFS_TRY(const Space live, without_trash(leading.names, *stored));
  const std::uint64_t total = live.free + live.used;
  if (total == 0 || live.free < size + total / kept_one_in) return {};
  MENDFS_TRY(const SharedRing ring, leading.map.state());
  MENDFS_TRY(const std::vector<PoolRecord> pools, leading.names.pools());
  const auto pool = std::ranges::find(pools, setting, &PoolRecord::setting);
  if (pool == pools.end()) return {};
  for (const auto& [slot, room] : room_to_migrate(*pool, *ring->lists, DiskUse(*ring, *leading.map.watch()), size))
    meter.request_room(file, slot, room, leading.loop.now());
  return {};
}

}  // namespace mendfs::metaserver
