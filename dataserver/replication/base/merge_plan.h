// What one piece of a merge copies and drops (protocol/control/merge.h). Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/versions.h"
#include "protocol/control/check_blocks.h"
#include "protocol/control/merge.h"

namespace mendfs::replication {

/// What the index of one holder says of the blocks. Absent ones have neither a version nor a layer.
struct MergeView {
  protocol::CheckedPart source;  // the layer that loses blocks
  protocol::CheckedPart cover;   // the layers above it, as one
};

struct MergeWindow {
  protocol::MergeWay way = protocol::MergeWay::DropHidden;
  BlockRun blocks;
  std::uint32_t block_size = 0;
  bool is_beyond_limit = false;  // in these blocks the lowest layer shows not at all; downwards: not in full
};

struct MergePlan {
  std::vector<BlockRun> copied;
  std::vector<BlockRun> dropped;  // once the copies, and all that hides them, are synced on all holders
  /// The holders differ about the first blocks, so one of them has lost a record. Then nothing else is planned.
  std::optional<BlockRun> disputed;
  BlockIndex next = 0;
};

/// The primary's view is the first of `views`. Fails with Io if a block that has to move is lost.
Result<MergePlan> plan_merge(const MergeWindow& window, const std::vector<MergeView>& views, const Versions& versions);

}  // namespace mendfs::replication
