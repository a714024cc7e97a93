// The pool of each setting: the rings in which its new files are made.
#pragma once

#include <vector>

#include "metaserver/namespace/records/pool_commands.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

Result<std::vector<PoolRecord>> load_pools(State& state);

/// Chooses the layout of a new file: that of a ring in the pool of its directory's setting. Without a pool it is
/// the directory's own ring. Unavailable: that one has ended, and the leader is about to make others.
Result<Layout> layout_for_file(State& state, const Layout& directory, InodeNumber inode);

/// Makes these rings, and keeps `pool` with them. InvalidArgument says what is wrong with one.
Result<void> store_pool(State& state, const ClusterRecord& cluster, PoolRecord pool, const std::vector<NewRing>& added);
/// Call this before a ring ends, or before its setting changes.
Result<void> take_out_of_pool(State& state, const RingRecord& ring);

}  // namespace mendfs::metaserver
