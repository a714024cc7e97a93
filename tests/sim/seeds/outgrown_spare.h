// The simulation makes the spare file 48 times smaller than it can be, but not the replica sets in the superblock.
#pragma once

#include <cstdint>
#include <optional>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

/// Finds a dataserver where these alone are larger than the part that is kept for them, and have used it up.
inline std::optional<Slot> slot_with_outgrown_spare(Cluster& cluster) {
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.store(slot) == nullptr) continue;
    SimDisk& disk = cluster.data(slot).disk();
    const std::uint64_t least_spare = cluster.seat(slot).reserve_size() / 16;
    const std::uint64_t free_bytes = disk.space()->free_bytes;
    if (free_bytes >= least_spare) continue;
    const auto size_of = [&](const char* name) { return disk.content(name).value_or("").size(); };
    if (size_of("superblock.1") > least_spare && size_of("spare") + free_bytes < least_spare) return slot;
  }
  return std::nullopt;
}

/// specification/faults.md: "The administrator must then free as much of that disk as the reserve takes." These are the
/// 3 MiB of the least reserve, made smaller as the spare file is.
inline void relieve_outgrown_spare(Cluster& cluster, Journal& journal, Slot slot) {
  journal.excuse(true, "the replica sets have used up a spare file");
  cluster.grow_disk(slot, 64 << 10);
}

}  // namespace mendfs::sim
