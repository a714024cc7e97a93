// The rings of the filesystem, and who holds their ranges.
#pragma once

#include <vector>

#include "block/holders.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// By index (lib/block/placement.h). Empty before the filesystem is made.
Result<std::vector<RingRecord>> load_rings(State& state);
Result<HolderTable> load_lists(State& state);

/// Of a directory whose files are made in this ring.
Layout layout_of(const RingRecord& ring);
/// Of what is made in a directory with this layout: its ring's, or that of the one that has taken its place.
Result<Layout> layout_for_new(State& state, const Layout& layout);

/// Until this was called, the first ring is what the cluster and its root directory say. Before these change.
Result<void> keep_first_ring(State& state);
/// Keeps a ring that begins with `ring.servers`. Sets its number, and that of its lists. InvalidArgument says what is
/// wrong with it.
Result<void> add_ring(State& state, RingRecord& ring);

}  // namespace mendfs::metaserver
