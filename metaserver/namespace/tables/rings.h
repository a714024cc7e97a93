// The rings of the filesystem, and who holds their ranges.
#pragma once

#include <vector>

#include "block/holders.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/tables/context.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::metaserver {

/// By index (lib/block/placement.h). Empty before the filesystem is made.
Result<std::vector<RingRecord>> load_rings(State& state);
Result<std::optional<RingRecord>> load_ring(State& state, std::uint32_t index);
/// InvalidArgument: there is none with this number.
Result<RingRecord> find_ring(State& state, RingNumber number);
void store_ring(State& state, const RingRecord& ring);
Result<HolderTable> load_lists(State& state);

/// Of a directory whose files are made in this ring.
Layout layout_of(const RingRecord& ring, std::uint32_t stripe_blocks = 1);
/// Of a directory that is made in one with this layout: its ring's, or that of the one that has taken its place.
Result<Layout> layout_for_new(State& state, const Layout& layout);
/// Returns true if both inodes have the same StorageSetting.
Result<bool> are_set_alike(State& state, const protocol::Attributes& one, const protocol::Attributes& other);
/// The files in the folder are migrated to its setting, and the folders in it that are set as `before`.
Result<void> begin_following(Context& context, InodeNumber folder, std::optional<StorageSetting> before);

/// Until this was called, the first ring is what the cluster and its root directory say. Before these change.
Result<void> keep_first_ring(State& state);
/// Keeps a new ring. Sets its number, and that of its first lists. InvalidArgument says what is wrong with it.
Result<void> add_ring(State& state, RingRecord& ring);

}  // namespace mendfs::metaserver
