// Brings messages of written bytes to their primaries: sends each again, unchanged, until every copy has it or it can
// never be delivered. What to send, and when, is decided by Writer. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/base/retry.h"
#include "client/base/wait_log.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/state/servers.h"
#include "client/write/direct_write.h"
#include "client/write/full_disks.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "protocol/block/write_data.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

/// A message to the primary of a range.
struct Outgoing {
  Range range{};
  WriteMessage message;
  WriteId id;
  bool is_first = false;  // of a file that this mount has made, and small
  std::optional<protocol::PromisedVersion> promise;
  bool is_for_fsync = false;
};

/// A message on its way, and what came of it.
struct Delivery {
  Delivery(File written, Outgoing outgoing);

  File file;
  Range range;
  WriteMessage message;
  protocol::WriteRequest request;
  std::uint64_t give_up_count;     // of the file when it set out
  std::uint64_t move_count;        // the same
  bool may_be_stored = false;      // an attempt ended so that nobody knows
  std::optional<Time> full_since;  // it is refused for want of space
};

class Sender {
 public:
  /// `timeout`: as in Options.
  Sender(Loop& loop, Network& network, WaitLog& waits, MetaClient& meta, Inodes& inodes, Servers& servers,
         Duration timeout)
      : loop_(loop),
        network_(network),
        waits_(waits),
        meta_(meta),
        inodes_(inodes),
        servers_(servers),
        timeout_(timeout),
        full_disks_(attempt_limit(timing::kSpaceWait, timeout, Duration::zero())) {}

  /// Messages that set out together to different primaries have one id.
  WriteId new_id() { return {meta_.session(), next_sequence_++}; }
  /// Other processes have used the numbers below this one.
  void number_from(std::uint64_t first) { next_sequence_ = first; }
  /// A message with this id is about to be sent, and end() will be called for it.
  void begin(const WriteId& id) { unanswered_.insert(id.sequence); }

  /// Sends what can go to all holders at once: what has a promised version, and is fit for it. Null: nothing. Requires:
  /// all messages have one id, and all or none are first ones.
  std::shared_ptr<DirectWrite> send_directly(const OpenFile& file, const std::vector<Outgoing>& messages);
  /// Ends with an answer that will not change. Stale: nothing of it was applied, since the file was cut or moved.
  Task<Result<protocol::WriteReply>> send(Delivery* delivery, std::shared_ptr<DirectWrite> direct);
  void end(const Delivery& delivery, bool is_committed);

  /// Whether the mount is connected to all holders of the range, or has found them away. If not, it begins to connect.
  bool knows_holders(Range range);
  /// Waits a moment at most until it does.
  Task<void> connect(Range range);
  /// Whether a write to this range would have to wait for a server that is away, or be refused for want of space as the
  /// last one was.
  bool is_blocked(Range range) const;
  /// Files were deleted or cut: writes that are refused for want of space are worth trying again.
  void expect_space() { full_disks_.expect_space(); }

  // As in Inodes.
  bool may_be_frozen(const OpenFile& file) const { return inodes_.may_be_frozen(file); }
  Task<Result<void>> look_for_freeze(File file) { return inodes_.look_for_freeze(std::move(file)); }

 private:
  void record_direct(Delivery* delivery, const HolderList& holders, const Result<protocol::WriteReply>& reply);
  Task<void> await_new_session(File file, Retry* retry);
  Task<Error> find_new_place(const Delivery* delivery);
  void begin_anew(protocol::WriteRequest* request);
  Task<bool> is_full(Delivery* delivery);
  Task<bool> is_space_being_freed(Range range, Duration waited);
  bool are_all_up(Range range) const;
  std::uint64_t answered_below() const { return unanswered_.empty() ? next_sequence_ : *unanswered_.begin(); }

  Loop& loop_;
  Network& network_;
  WaitLog& waits_;
  MetaClient& meta_;
  Inodes& inodes_;
  Servers& servers_;
  const Duration timeout_;
  std::uint64_t next_sequence_ = 1;
  std::multiset<std::uint64_t> unanswered_;                          // one for each message
  std::map<Slot, std::vector<protocol::CopiedPart>> on_all_copies_;  // by primary: until it is told
  FullDisks full_disks_;
  std::map<Range, Time> space_asked_at_;
};

}  // namespace mendfs::client
