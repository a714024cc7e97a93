// PendingWrites: the writes at a primary that have no outcome yet. A retry finds its original here, and waits with it.
// Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/write_operation.h"
#include "dataserver/replication/primary/replica_set.h"
#include "env/task.h"

namespace mendfs::replication {

using WriteOutcome = Result<protocol::WriteReply>;

class PendingWrites {
 public:
  /// The arguments outlive this object.
  PendingWrites(Loop& loop, const ReplicaSet& replicas) : loop_(loop), replicas_(replicas) {}

  /// Returns nullptr if no such write is pending.
  std::shared_ptr<WriteOperation> find(const WriteId& id) const;
  /// Returns the pending writes that this server has already appended.
  std::vector<std::shared_ptr<WriteOperation>> appended() const;
  /// Requires: no pending write has this ID.
  std::shared_ptr<WriteOperation> add(const WriteId& id);
  /// Requires: the write is pending, and all replicas have it if the outcome is a success.
  void finish(WriteOperation& operation, WriteOutcome outcome);
  void fail_all(const Error& why);

  /// Returns the write's outcome. If a replica's disk is full, it fails with PartlyStored while the write goes on.
  Task<WriteOutcome> wait_for(std::shared_ptr<WriteOperation> operation);

 private:
  Loop& loop_;
  const ReplicaSet& replicas_;
  std::map<WriteId, std::shared_ptr<WriteOperation>> operations_;
};

}  // namespace mendfs::replication
