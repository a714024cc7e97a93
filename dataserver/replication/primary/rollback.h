// Rollback: undoes divergent writes. A replica that has returned may have a newer version of a block, of which nobody
// was ever told. It must not appear now. Versions only rise, so the primary writes the block anew with what it has.
// Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/primary/pending_writes.h"
#include "dataserver/replication/primary/write_order.h"
#include "env/task.h"
#include "protocol/block/ring_data.h"

namespace mendfs::replication {

class Rollback {
 public:
  /// The arguments outlive this object.
  Rollback(Node& node, Range range, WriteGate& gate, WriteOrder& order, PendingWrites& pending)
      : node_(node), range_(range), gate_(gate), order_(order), pending_(pending) {}

  /// Requires: the request has runs, all of one file; whoever awaits it keeps this object.
  Task<Result<void>> write_anew(protocol::WriteAnewRequest request);
  /// Cancels the work that is under way. Requires: the gate is closed.
  void end() { scope_.cancel_all(); }

 private:
  WriteId next_id();
  Task<void> run(std::shared_ptr<WriteOperation> operation, protocol::WriteAnewRequest request);
  Task<Result<void>> apply(std::shared_ptr<WriteOperation> operation, protocol::WriteAnewRequest request);
  Result<WritePlan> plan_for(const std::vector<RunSummary>& newer) const;

  Node& node_;
  Range range_;
  WriteGate& gate_;
  WriteOrder& order_;
  PendingWrites& pending_;
  std::uint64_t next_sequence_ = 1;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::replication
