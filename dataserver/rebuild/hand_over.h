// Before a server frees a range that it has left, it makes sure that the present holders need none of its copies. They
// may: the copy from which they were filled was damaged, and this server was away with the good one. Loop thread only.
#pragma once

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"

namespace mendfs::rebuild {

/// Asks each holder which blocks it has lost, and offers all holders the copies that this server has of them. On
/// success the range may be freed here. Unavailable: not now, because a holder is missing, away or not complete.
Task<Result<void>> hand_over(replication::Node& node, Range range);

}  // namespace mendfs::rebuild
