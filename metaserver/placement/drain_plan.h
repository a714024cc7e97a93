// What a drain would come to, and what is left over when it is stopped. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

/// The bytes of the dataservers in `ring.leaving` that find no room on the others. Nothing: all of their ranges do.
std::optional<std::uint64_t> space_missing(const PlanOptions& options, const RingState& ring, const RingWatch& watch,
                                           Time now);

/// These dataservers stay after all: the lists without the copies that were begun in place of theirs.
std::vector<SetHolders::Change> without_half_made(const RingState& ring, const RingWatch& watch,
                                                  const std::vector<Slot>& staying);

}  // namespace mendfs::metaserver
