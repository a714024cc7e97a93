// WriteOrder: puts the writes to one range in order. A write waits behind those that overlap it. Then it is merged with
// the blocks that it changes in part, given a version and appended, in one step without a wait. It is committed once
// all replicas have it. Loop thread only.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/block_mutex.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/versions.h"
#include "dataserver/replication/base/write_operation.h"
#include "dataserver/replication/base/write_plan.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/replication/primary/promises.h"
#include "dataserver/replication/primary/replica_set.h"
#include "dataserver/replication/primary/write_gate.h"
#include "dataserver/replication/repair/old_blocks.h"
#include "dataserver/replication/repair/repairer.h"

namespace mendfs::replication {

class WriteOrder {
 public:
  /// The arguments outlive this object.
  WriteOrder(Node& node, Range range, WriteWindow& window, Repairer& repairer, const WriteGate& gate,
             ReplicaSet& replicas, Versions& versions, Promises& promises);

  Task<BlockMutex::Lock> lock(InodeNumber inode, std::vector<BlockRun> blocks) {
    return blocks_.lock(inode, std::move(blocks));
  }

  /// Says what becomes of a block that is lost and written in part.
  enum class LostBlocks { Refuse, StayLost };
  /// Appends the write under the next version and forwards it, or changes nothing. Requires: its blocks are locked.
  Task<Result<void>> apply(std::shared_ptr<WriteOperation> operation, const protocol::WriteRequest* request,
                           const WritePlan* plan, LostBlocks lost_blocks);
  /// Only appends, with one of `old_blocks` for each partial run. Requires: the gate is ready, and `version` was given
  /// and is not committed.
  Result<std::vector<Run>> append(WriteOperation& operation, const protocol::WriteRequest& request,
                                  const WritePlan& plan, const std::vector<OldBlock>& old_blocks, Version version);
  /// Appends whole runs of a sealed layer under the next version and forwards them, or changes nothing. They have only
  /// their kind, blocks and bytes. Requires: the gate is ready, and the cuts of the request were admitted.
  Result<void> put(const std::shared_ptr<WriteOperation>& operation, const protocol::WriteRequest& request,
                   std::vector<Run> runs);
  /// Ends when all replicas have the appended write. Its version is committed then.
  Task<void> commit(WriteOperation* operation);

 private:
  RunHeader header_of(const protocol::WriteRequest& request, Version version) const;
  Result<void> store_runs(WriteOperation& operation, const std::vector<Run>& runs, store::SpaceUse use);

  Node& node_;
  Range range_;
  WriteWindow& window_;
  const WriteGate& gate_;
  ReplicaSet& replicas_;
  Versions& versions_;
  Promises& promises_;
  OldBlocks old_blocks_;
  BlockMutex blocks_;
};

}  // namespace mendfs::replication
