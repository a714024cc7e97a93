// What a holder has that was away for a while, and nobody may ever have been told of: writes that its range's primary
// stored, or sent here, just before this server left. Nobody could read them since, so they must not appear now
// (docs/decisions/0025-lists-of-holders.md, rule 6). Loop thread only.
#pragma once

#include "base/error.h"
#include "block/types.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"

namespace mendfs::rebuild {

/// Has the primary write anew what it lacks of them. To be called when all that was written since has been pulled.
/// After Unavailable it may be called again.
Task<Result<void>> replace_doubtful_runs(replication::Node& node, Range range);

}  // namespace mendfs::rebuild
