// What a drain would come to, and what is left over when it is stopped. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

/// Returns how many bytes of the dataservers in `ring.leaving` find no room on the others, or nothing if all their
/// ranges do. The trash is purged for a drain, so its part of the data (see part_in_trash()) needs no room.
std::optional<std::uint64_t> space_missing(const PlanOptions& options, const RingState& ring, const RingWatch& watch,
                                           Time now, double trash_part = 0);

/// Returns whether files wait, after a reboot, for the offline dataservers in `ring.leaving`, and all placement groups
/// keep their write minimum, on enough hosts, without them.
bool unblocks_files(const PlanOptions& options, const RingState& ring, const RingWatch& watch, Time now);

/// Returns the changes that drop the unfinished copies which were begun for dataservers that now stay after all.
std::vector<SetHolders::Change> without_half_made(const RingState& ring, const RingWatch& watch,
                                                  const std::vector<Slot>& staying);

}  // namespace mendfs::metaserver
