// PromisedWrites: the primary's part in direct writes. It reserves versions for a client, which sends its next write to
// all replicas itself, and it settles the versions that were not used (direct_writes.h). Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/primary/pending_writes.h"
#include "dataserver/replication/primary/write_order.h"
#include "env/task.h"

namespace mendfs::replication {

class PromisedWrites {
 public:
  /// The arguments outlive this object.
  PromisedWrites(Node& node, Range range, WriteWindow& window, const WriteGate& gate, ReplicaSet& replicas,
                 Versions& versions, Promises& promises, WriteOrder& order, PendingWrites& pending);

  /// Reserves a version for the client's next write. Call it after a synced write or a first write.
  protocol::PromisedVersion promise(const protocol::WriteRequest& request);
  /// Appends the blocks under the version that was promised, at once, or changes nothing. If the client does not say in
  /// time that the other replicas have them, they are forwarded. Answers the next promise.
  Result<protocol::PromisedVersion> write(protocol::WriteRequest request, Version promised, Buffer data);
  /// Notes the client's word that the write has reached all replicas of the list with this number.
  void confirm_copies(const WriteId& id, std::uint64_t list);

  /// Fetches what has reached only other replicas so far, and passes it on to the rest. All promises still hold.
  Task<Result<void>> fetch_from_others();

  /// Cancels the work that is under way. Requires: the gate is closed.
  void end() { scope_.cancel_all(); }

 private:
  Result<bool> is_untouched(InodeNumber inode, const WritePlan& plan) const;
  Task<void> settle_unused();
  Task<Result<void>> fetch_unused(Version up_to);
  Task<void> see_to_copies(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest request,
                           std::vector<Run> runs);

  Node& node_;
  Range range_;
  WriteWindow& window_;
  const WriteGate& gate_;
  ReplicaSet& replicas_;
  Versions& versions_;
  Promises& promises_;
  WriteOrder& order_;
  PendingWrites& pending_;
  bool is_settling_ = false;  // settle_unused() runs
  Scope scope_;               // last: its coroutines use all of the above
};

}  // namespace mendfs::replication
