// Primary: takes the writes to the blocks of one range, and answers each once all copies have it. It lasts as long as
// the range's list of holders: with the next list another one begins, as after a start (primaries.h).
//
// A write passes these steps; where it waits it is a parked coroutine, which goes on when its client has gone:
//   checked                                         (WriteGate)
//   joined to its original, if it is a retry        (PendingWrites, WriteWindow)
//   put in order behind overlapping ones            (WriteOrder)
//   answered, if all of it is on all copies already (Retries)
//   merged, given a version and appended            (WriteOrder)
//   forwarded, synced if it asks, then answered     (ReplicaSet, ReplicaSync)
// Before the append every refusal leaves no trace; after it the write is never given up, though whoever waits may be
// told that it is stuck. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <set>

#include "base/error.h"
#include "dataserver/replication/primary/layer_merger.h"
#include "dataserver/replication/primary/pending_writes.h"
#include "dataserver/replication/primary/promised_writes.h"
#include "dataserver/replication/primary/replica_set.h"
#include "dataserver/replication/primary/replica_sync.h"
#include "dataserver/replication/primary/retries.h"
#include "dataserver/replication/primary/rollback.h"
#include "dataserver/replication/primary/write_gate.h"
#include "dataserver/replication/primary/write_order.h"

namespace mendfs::replication {

class Primary {
 public:
  Primary(Node& node, Range range, WriteWindow& window, Repairer& repairer, const Licence& licence);

  /// Once. Its versions are of this term, and above `last_given`.
  void begin(std::uint64_t term, Version last_given);
  /// Another list of holders is in force: nothing is written here any more. Whoever waits is told to ask again; what
  /// was appended and is not on all copies, the next primary finds at its handshakes.
  void end();
  /// The greatest version it has given.
  Version last_given() const { return versions_.last_given(); }

  /// Requires: whoever awaits it keeps this object.
  Task<WriteOutcome> write(protocol::WriteRequest request, Buffer data);
  /// See protocol::SettleRingRequest. Requires: whoever awaits it keeps this object.
  Task<Result<void>> settle();
  /// A repair has brought this run from `source`. Unless it is committed, the other holders are sent it too.
  void pass_on_repaired(const Run& run, Slot source);
  PromisedWrites& promised_writes() { return promised_; }
  Rollback& rollback() { return rollback_; }
  LayerMerger& merger() { return merger_; }

  /// Nothing but the write itself is in its way.
  bool takes_writes() const { return gate_.check_ready().ok(); }
  BlockedWrites blocked() const { return replicas_.blocked(); }

 private:
  Task<Result<void>> hear_of_seal(const protocol::WriteRequest* request);
  Task<WriteOutcome> join(std::shared_ptr<WriteOperation> operation, bool durable);
  Task<WriteOutcome> answer_stored(Version version);
  Task<void> run(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest request, Buffer data);
  Task<Result<void>> apply(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest* request, Buffer data);

  Node& node_;
  Range range_;
  WriteWindow& window_;
  Repairer& repairer_;
  Versions versions_;
  Promises promises_;
  ReplicaSet replicas_;
  WriteGate gate_;
  PendingWrites pending_;
  WriteOrder order_;
  Retries retries_;
  ReplicaSync sync_;
  PromisedWrites promised_;
  Rollback rollback_;
  LayerMerger merger_;
  std::set<InodeNumber> cuts_heard_;  // from another holder, while this one is being rebuilt
  Scope scope_;                       // last: its coroutines use all of the above
};

}  // namespace mendfs::replication
