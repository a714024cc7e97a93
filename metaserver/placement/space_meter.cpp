#include "metaserver/placement/space_meter.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "block/placement.h"
#include "metaserver/placement/ring_weights.h"

namespace mendfs::metaserver {
namespace {

/// What the rings of the root's setting can take that lie on fewer hosts than a new one must.
double room_on_fewer_hosts(const RingState& ring, const Topology& topology, const DiskUse& disks) {
  const Redundancy& setting = ring.setting;
  std::set<std::uint32_t> indexes;
  for (const auto& [range, list] : ring.lists->lists()) {
    const bool is_of_setting = list.copy_count == setting.copy_count && list.write_min == setting.write_min;
    if (is_of_setting && list.holders.size() >= list.copy_count &&
        topology.count_hosts(list.slots()) < topology.hosts_needed(list.write_min))
      indexes.insert(ring_index(range));
  }
  if (indexes.empty()) return 0;
  std::map<std::uint32_t, Columns> columns;
  for (const auto& [range, list] : ring.lists->lists())
    if (indexes.contains(ring_index(range))) columns[ring_index(range)].push_back(list.slots());
  std::vector<const Columns*> rings;
  rings.reserve(columns.size());
  for (const auto& [index, each] : columns) rings.push_back(&each);
  std::vector<double> room(ring.slots.size());
  for (const Slot slot : disks.members()) room[slot] = disks.free(slot);
  const double block_size = setting.block_size;
  return fill_rings(rings, room).sum * block_size / (block_size + static_cast<double>(sizeof(Digest)));
}

}  // namespace

std::optional<Space> measure_space(const RingState& ring, const RingWatch& watch) {
  const Topology topology(ring);
  const DiskUse disks(ring, watch);
  std::optional<Space> space = disks.space(topology, ring.setting);
  if (space)
    space->free = std::max(space->free, static_cast<std::uint64_t>(room_on_fewer_hosts(ring, topology, disks)));
  return space;
}

}  // namespace mendfs::metaserver
