// How many files and directories name each ring. Level 16 did not count them. So CountInodes goes through all inodes
// once, a page at a time, and the counts are those of the inodes that it has passed.
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state.h"

namespace mendfs::metaserver {

/// To be called for each inode that is made.
Result<void> enter_ring(State& state, const InodeRecord& record);
/// To be called for each inode whose record is removed.
Result<void> leave_ring(State& state, const InodeRecord& record);
/// The only way to give an inode another layout. The caller stores it.
Result<void> change_layout(State& state, InodeRecord& record, const Layout& layout);

/// Returns whether the counts are those of all inodes.
Result<bool> are_inodes_counted(State& state);
Result<RingUse> load_ring_use(State& state, RingNumber ring);

}  // namespace mendfs::metaserver
