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
  /// Both outlive it.
  PendingWrites(Loop& loop, const ReplicaSet& replicas) : loop_(loop), replicas_(replicas) {}

  /// Nullptr: none.
  std::shared_ptr<WriteOperation> find(const WriteId& id) const;
  /// Those that are appended here.
  std::vector<std::shared_ptr<WriteOperation>> appended() const;
  /// Requires: none has this id.
  std::shared_ptr<WriteOperation> add(const WriteId& id);
  /// Requires: it is pending. A success is on all replicas.
  void finish(WriteOperation& operation, WriteOutcome outcome);
  void fail_all(const Error& why);

  /// Its outcome; or PartlyStored, and the write goes on.
  Task<WriteOutcome> wait_for(std::shared_ptr<WriteOperation> operation);

 private:
  Loop& loop_;
  const ReplicaSet& replicas_;
  std::map<WriteId, std::shared_ptr<WriteOperation>> operations_;
};

}  // namespace mendfs::replication
