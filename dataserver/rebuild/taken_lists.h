// What new lists of holders make of a store's ranges (docs/decisions/0025-lists-of-holders.md). Pure.
#pragma once

#include <vector>

#include "block/types.h"
#include "dataserver/store/format/superblock.h"
#include "protocol/control/control.h"

namespace mendfs::rebuild {

/// All its holders hold the range since it was made, so one that has nothing of it lacks nothing.
bool nobody_came_later(const HolderList& list);

/// Takes over the lists of a heartbeat that are newer than those known. Answers the ranges they are of; none: nothing
/// has changed. To be called before the heartbeat's term is taken over.
///
/// A range that this slot comes to hold lacks everything, unless the range is new. One that it held before is behind
/// since then. The state of one that it holds no more stays, as its data does.
std::vector<Range> take_lists(store::Superblock& superblock, const protocol::HeartbeatRequest& request);

/// It does not hold the range any more, and may have data of it.
bool is_left(const store::Superblock& superblock, Range range);
std::vector<Range> left_ranges(const store::Superblock& superblock);

}  // namespace mendfs::rebuild
