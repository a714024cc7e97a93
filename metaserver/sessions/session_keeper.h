// Sessions and what they leave behind: leases, fences for those that lapse, the sizes of files that a dead session was
// writing, and files without a name that nobody has open any more.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "answers/mount_events.h"
#include "env/future.h"
#include "env/job.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/sessions/leases.h"
#include "metaserver/sessions/left_open.h"
#include "metaserver/sessions/lock_keeper.h"
#include "metaserver/sessions/orphan_poll.h"
#include "metaserver/sessions/recovered_size.h"

namespace mendfs::metaserver {

class SessionKeeper {
 public:
  /// `keep_left_open`: files without a name are kept so long for a client that has lapsed with them open.
  SessionKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, Heartbeats& heartbeats, SpaceMeter& space,
                CutTeller& cuts, LockKeeper& locks, const RunningClock& clock, Duration keep_left_open);

  /// Gives every session a full lease, whenever the metaserver before this one has last heard of it.
  Result<void> load();
  /// Begins to end those that lapse, and to work off what they leave. Requires: load(), and that this start leads.
  void start();
  /// Fences the sessions from before the conversion at once. Otherwise a call that has waited for the conversion would
  /// be carried out, although its mount cannot understand the reply. Requires: start().
  Task<Result<void>> end_sessions_of_earlier_releases();

  bool is_open(const SessionId& session) const { return leases_.is_open(session); }
  Task<Result<void>> open(OpenSession command);
  Task<Result<void>> close(SessionId session);
  /// As protocol::TakeOverRequest. Unavailable: the fence does not hold yet.
  Task<Result<void>> take_over(SessionId heir, SessionId before);
  const answers::MountEvents& events() const { return events_; }
  /// Another lease; answers what the session is to be asked. Refused: it has ended.
  Result<std::vector<InodeNumber>> renew(const SessionId& session, const std::vector<InodeNumber>& not_open);
  /// A file without a name was deleted: nobody need be asked for it any more.
  void forget_orphan(InodeNumber inode) { poll_.forget_inode(inode); }
  /// The session has said that it will never open this file again.
  bool has_let_go(const SessionId& session, InodeNumber inode) const { return poll_.has_let_go(session, inode); }

  /// Whether no session that has lapsed can write any more.
  bool are_lapsed_fenced() const { return leading_.map.fence_enforced(newest_fence_); }

  std::size_t open_count() const { return leases_.count(); }
  Duration lease_left(const SessionId& session) const { return leases_.left(session, leading_.loop.now()); }

 private:
  Task<Result<Progress>> step();
  Task<void> watch_time();
  void notice_standstill();
  Task<Result<void>> end_lapsed();
  Task<Result<void>> fence(SessionId session, std::vector<InodeNumber> left_open);
  Task<void> until_recovered(std::uint64_t fence, Time deadline);
  std::optional<std::string> name_of_mount(const SessionId& session);
  void record_event(const char* what, const std::optional<std::string>& mount);
  std::vector<InodeNumber> may_have_open(const SessionId& session);
  std::vector<InodeNumber> to_keep_for(const SessionId& session);
  void keep_left_open(const LeftOpenInfo& left, std::uint64_t fence);
  Task<void> fit_left_open();
  Task<void> give_up_left_open();
  std::set<Slot> recover_sizes();
  Task<void> recover_ring(RingNumber number, std::vector<PendingRecovery> pending);
  Task<void> ask_for_sizes(std::vector<PendingRecovery> pending);
  Result<DeadWritersFile> known_of(InodeNumber inode);
  Task<void> delete_orphans();
  Task<void> delete_if_unused(std::vector<InodeNumber> orphans);

  Leading& leading_;
  const RestoreGate& gate_;
  SlotCalls& calls_;
  Heartbeats& heartbeats_;
  SpaceMeter& space_;
  CutTeller& cuts_;
  LockKeeper& locks_;
  const RunningClock& clock_;
  Duration left_open_for_;
  Leases leases_;
  OrphanPoll poll_;
  LeftOpen left_open_;
  answers::MountEvents events_;
  Time started_at_{};
  Time awake_at_{};  // when this process was last seen to run
  std::uint64_t newest_fence_ = 0;
  std::map<SessionId, InodeNumber> asked_up_to_;  // where each session's questions go on
  InodeNumber deleted_up_to_ = 0;
  InodeNumber recovered_up_to_ = 0;
  std::set<RingNumber> recovering_;  // their holders are being asked for sizes
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver
