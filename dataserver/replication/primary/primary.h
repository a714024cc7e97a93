// Primary: makes the order of the writes to the blocks of one range, and answers each once all copies have it. It lasts
// as long as the range's list of holders: with the next list another one begins, as after a start (primaries.h).
//
// A write passes these steps; where it waits it is a parked coroutine, which goes on when its client has gone:
//   joined to its original, if it is a retry        (WriteWindow, Retries)
//   checked, put in order behind overlapping ones   (plan_write, BlockMutex)
//   answered, if all of it is on all copies already (Retries)
//   merged, given a version and appended            (one step without a wait, repeated when something changed)
//   forwarded, then answered                        (Forwarder)
// Before the append every refusal leaves no trace; after it the write is never given up, though whoever waits may be
// told that it is stuck. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/block_mutex.h"
#include "dataserver/replication/base/licence.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/versions.h"
#include "dataserver/replication/base/write_operation.h"
#include "dataserver/replication/base/write_plan.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/replication/primary/forwarder.h"
#include "dataserver/replication/primary/promises.h"
#include "dataserver/replication/primary/retries.h"
#include "dataserver/replication/repair/handshake.h"
#include "dataserver/replication/repair/old_blocks.h"
#include "dataserver/replication/repair/repairer.h"
#include "env/future.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/write_data.h"

namespace mendfs::replication {

class Primary {
 public:
  Primary(Node& node, Range range, WriteWindow& window, Repairer& repairer, const Licence& licence);
  ~Primary();

  /// Once. Its versions are of this term, and above `last_given`.
  void begin(std::uint64_t term, Version last_given);
  /// Another list of holders is in force: nothing is written here any more. Whoever waits is told to ask again; what
  /// was appended and is not on all copies, the next primary finds at its handshakes.
  void end();
  /// The greatest version it has given.
  Version last_given() const { return versions_.last_given(); }

  /// Requires: whoever awaits it keeps this object.
  Task<Result<protocol::WriteReply>> write(protocol::WriteRequest request, Buffer data);
  /// Appends the blocks under the version that was promised, at once, or changes nothing. The client sends them to the
  /// other holders itself; if it does not say in time that they have them, they are forwarded. What it may use for its
  /// next write.
  Result<protocol::PromisedVersion> write_promised(protocol::WriteRequest request, Version promised, Buffer data);
  /// What a holder that has returned has of these blocks, and this server lacks, is never to be seen: they are written
  /// anew with what is here. Requires as write().
  Task<Result<void>> write_anew(protocol::WriteAnewRequest request);
  /// All holders that the range had under the list of this number have the direct write, says its client.
  void confirm_copies(const WriteId& id, std::uint64_t list);

  /// Nothing but the write itself is in its way.
  bool takes_writes() const { return check_ready().ok(); }
  struct Blocked {
    std::uint64_t count = 0;
    Slot on = 0;
    Duration longest{};  // also of a handshake, before which no write begins
  };
  /// Writes that have waited for another holder for kBlockedAfter.
  Blocked blocked() const;

 private:
  struct Holder;
  using Outcome = Result<protocol::WriteReply>;

  Result<void> check_not_ended() const;
  Result<void> check_request(const protocol::WriteRequest& request) const;
  Result<void> check_ready() const;
  Task<Result<void>> until_ready();
  Task<Outcome> join(std::shared_ptr<WriteOperation> operation, bool durable);
  Result<void> check_progress(const WriteOperation& operation) const;
  Task<Outcome> answer_stored(Version version);
  Task<Result<std::vector<protocol::HolderPosition>>> sync_everywhere(std::vector<protocol::HolderPosition> positions);
  Task<Result<protocol::HolderPosition>> sync_holder(Slot slot, std::uint64_t position);

  Task<void> run(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest request, Buffer data);
  Task<Result<void>> apply(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest* request, Buffer data);
  /// What becomes of a block that is lost and written in part.
  enum class LostBlocks { Refuse, StayLost };
  Task<Result<void>> apply_locked(WriteOperation* operation, protocol::WriteRequest* request, const WritePlan* plan,
                                  LostBlocks lost_blocks);
  Result<std::vector<Run>> append(WriteOperation* operation, const protocol::WriteRequest& request,
                                  const WritePlan& plan, const std::vector<OldBlock>& old_blocks, Version version);
  Task<void> run_anew(std::shared_ptr<WriteOperation> operation, protocol::WriteAnewRequest request);
  Task<Result<void>> apply_anew(WriteOperation* operation, protocol::WriteAnewRequest request);
  Result<WritePlan> plan_anew(const std::vector<RunSummary>& newer) const;
  void forward(const protocol::WriteRequest& request, const std::vector<Run>& runs);
  void pass_on(const Run& run, Slot source);
  protocol::PromisedVersion promise(const protocol::WriteRequest& request);
  Result<bool> is_untouched(InodeNumber inode, const WritePlan& plan) const;
  Task<void> close_promises();
  Task<Result<void>> fetch_promised(Version up_to);
  Task<void> see_to_copies(std::shared_ptr<WriteOperation> operation, protocol::WriteRequest request,
                           std::vector<Run> runs);
  Task<void> until_everywhere(WriteOperation* operation);
  Result<void> check_space();
  void on_delivered(std::uint64_t entry_id, const protocol::HolderPosition& position);
  void finish(WriteOperation* operation, Outcome outcome);

  Node& node_;
  Range range_;
  std::uint64_t list_;  // number of the range's list
  std::uint32_t write_min_;
  WriteWindow& window_;
  const Licence& licence_;
  std::uint64_t term_ = 0;  // 0: none yet
  Time begun_{};
  bool has_ended_ = false;
  Versions versions_;
  Promises promises_;
  bool closes_promises_ = false;  // close_promises() runs
  Retries retries_;
  OldBlocks old_blocks_;
  BlockMutex blocks_;
  std::map<WriteId, std::shared_ptr<WriteOperation>> operations_;
  std::map<std::uint64_t, std::shared_ptr<WriteOperation>> appended_;  // by entry id, until every holder has it
  std::uint64_t next_entry_id_ = 1;
  std::uint64_t next_anew_ = 1;
  std::vector<std::unique_ptr<Holder>> holders_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::replication
