// Keeps the bytes that snapshots have of a file. Until they may change, a snapshot reads those of the file itself: so
// they are moved and merged with it. Only a writer, a cut and the deletion change them.
//
// These functions change `file`, which the caller stores. They do nothing unless a snapshot has its present bytes.
#pragma once

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Call it before a write mark or a cut. It gives the snapshots a frozen copy, and returns that, or 0.
Result<InodeNumber> save_bytes(Context& context, InodeRecord& file);
/// The snapshots have the bytes of `holder` from now on, which has no name and may be the file itself. The caller
/// stores both. Returns false if no snapshot has the present bytes.
Result<bool> hand_bytes_over(State& state, InodeRecord& file, InodeRecord& holder);
/// Stores and returns a copy of the file that has this number in a snapshot. The copy has no name.
Result<InodeRecord> copy_from_snapshot(Context& context, InodeNumber number);

}  // namespace mendfs::metaserver
