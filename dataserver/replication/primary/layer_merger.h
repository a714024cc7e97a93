// LayerMerger: does the pieces of merges in one range (protocol/control/merge.h). All layers of a file have the same
// holders, so the primary has what it copies.
//
// A block is dropped by a run of the kind Unwritten. That has a version and is forwarded like a write. So a rebuild, a
// repair and a replay take the drop for the newer state of the block, and compaction takes the old bytes for dead.
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/merge_plan.h"
#include "dataserver/replication/primary/pending_writes.h"
#include "dataserver/replication/primary/replica_sync.h"
#include "dataserver/replication/primary/write_order.h"
#include "env/mutex.h"
#include "env/task.h"
#include "protocol/control/merge.h"

namespace mendfs::replication {

class LayerMerger {
 public:
  /// The arguments outlive this object.
  LayerMerger(Node& node, Range range, Repairer& repairer, WriteGate& gate, ReplicaSet& replicas,
              const Versions& versions, WriteOrder& order, PendingWrites& pending)
      : node_(node),
        range_(range),
        repairer_(repairer),
        gate_(gate),
        replicas_(replicas),
        versions_(versions),
        order_(order),
        pending_(pending),
        sync_(node),
        working_(node.env.loop) {}

  /// Requires: the layout and the first block were checked; whoever awaits it keeps this object.
  Task<Result<protocol::MergePieceReply>> merge_piece(protocol::MergePieceRequest request);
  /// Cancels the work that is under way. Requires: the gate is closed.
  void end() {
    scope_.cancel_all();
    under_way_.clear();
  }

 private:
  struct Job;
  /// Maps the sequence number of each write that some holder lacks to the layer that it writes.
  using UnderWay = std::map<std::uint64_t, InodeNumber>;

  Result<void> check(const Job& job) const;
  Task<Result<BlockIndex>> find_work(Job* job);
  Task<Result<BlockIndex>> first_elsewhere(const Job* job);
  Task<Result<BlockIndex>> work(const Job* job);
  Task<Result<std::vector<MergeView>>> look(const Job* job);
  Task<Result<protocol::CheckedPart>> look_at(Slot holder, const protocol::FileRef* layers, BlockRun blocks);
  Task<Result<void>> repair(const Job* job, BlockRun blocks);
  Task<Result<std::vector<Run>>> read(const Job* job, std::vector<BlockRun> blocks);
  Task<Result<void>> write(const Job* job, const protocol::FileRef* layer, std::vector<Run> runs);
  Task<void> commit(std::shared_ptr<WriteOperation> operation, std::uint64_t sequence);

  Node& node_;
  Range range_;
  Repairer& repairer_;
  WriteGate& gate_;
  ReplicaSet& replicas_;
  const Versions& versions_;
  WriteOrder& order_;
  PendingWrites& pending_;
  ReplicaSync sync_;
  Mutex working_;
  std::uint64_t last_sequence_ = 0;
  UnderWay under_way_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::replication
