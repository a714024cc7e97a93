// The ring at work: makes it at the first mount, and calls each of its dataservers every second.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/ring_creation.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/cluster/standing.h"
#include "metaserver/commit/core.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"

namespace mendfs::metaserver {

class RingKeeper {
 public:
  explicit RingKeeper(Core& core);

  /// `win_over`: called when a dataserver obeys another start of a metaserver; whether it obeys this one afterwards.
  void on_disobeyed(std::function<Task<bool>(Slot)> win_over) { win_over_ = std::move(win_over); }
  /// Before anything else.
  Result<void> load();
  /// Begins to call the dataservers, if there is a ring.
  Result<void> start();

  struct FirstMount {
    std::vector<std::string> addresses;
    std::uint32_t root_uid = 0;
    std::uint32_t root_gid = 0;
  };
  /// There is a ring, of these dataservers if any are named: made now if there was none.
  Task<Result<void>> ensure_ring(FirstMount mount);

  /// Nothing before the ring is made.
  Result<std::optional<RingState>> state();
  /// For a mount that knows the lists of holders up to this number; nothing: a new one.
  Result<protocol::RingInfo> info(std::optional<std::uint64_t> lists_known = {});
  /// No mount knows a newer list of holders, from this start of the metaserver or an earlier one.
  std::uint64_t newest_list_told() const { return newest_list_told_; }
  /// Null before the ring is made.
  const RingWatch* watch() const { return watch_.get(); }
  /// Nothing before the first reports of dataservers.
  Result<std::optional<RingWatch::Space>> space();
  /// Requires: there is a ring.
  SlotCalls& calls() { return calls_; }

  Task<Result<void>> declare_lost(std::vector<Range> ranges);
  /// Whether a dataserver that was told of this change knows more than this metadata.
  bool is_behind(LogIndex told) const { return told > std::max(core_.recovered, accepted_loss_); }
  /// A dataserver was told of this change: from now on clients may change nothing if this metadata is behind it.
  void compare_with_told(Slot slot, LogIndex told);
  /// Goes on with metadata that is an old backup: new inodes get numbers that no file had. `poll`: of all dataservers.
  Task<Result<void>> begin_after_loss(Poll poll);
  /// What was told of changes up to this one, and is missing here, is given up.
  Task<Result<void>> accept_loss(LogIndex told);
  bool fence_enforced(std::uint64_t number) const { return !watch_ || watch_->fence_enforced(number, core_.now()); }
  /// Something new is to be told: all are called at once.
  void call_all_now() { poke_.notify_all(); }
  /// A mount finds a dataserver gone: the same, but not again and again.
  void look_now();
  /// Those that have joined since the last state() are called from now on.
  void call_new_servers();
  /// A dataserver that has left for good may not know it.
  void tell_left(Slot slot, std::string address) { scope_.spawn(say_goodbye(slot, std::move(address))); }
  /// They may answer reads until they have not been called for a while (holder_plan.h).
  void do_not_call(std::set<Slot> slots) { not_called_ = std::move(slots); }
  /// Notified after each call and whenever the ring changes.
  Signal& changed() { return changed_; }

 private:
  Result<void> follow_moves(const std::vector<std::string>& ring, std::vector<std::string>& named);
  Task<void> run_creation(FirstMount mount);
  Task<Result<void>> create(FirstMount mount);
  Task<Result<std::vector<Candidate>>> reserve_all(std::vector<std::string> addresses, ClusterId cluster);
  Task<bool> reserve_one(Candidate* candidate, ClusterId cluster, Time deadline);
  Task<void> until_adopted(Time deadline);
  Result<void> read_accepted_loss();
  Result<void> begin_calling();
  std::uint64_t lists_for_mounts(const RingState& ring);
  Task<void> keep_calling(Slot slot);
  Task<bool> call_once(Slot slot);
  Task<void> say_goodbye(Slot slot, std::string address);
  Time next_call(Slot slot, Time last) const;
  Result<protocol::HeartbeatRequest> make_heartbeat(Slot slot);
  Task<bool> handle_heartbeat(Slot slot, const protocol::HeartbeatRequest* request);
  Task<void> find_lost_ranges();

  Core& core_;
  SlotCalls calls_;
  std::function<Task<bool>(Slot)> win_over_;
  std::unique_ptr<RingWatch> watch_;
  std::set<Slot> not_called_;
  Time looked_at_{};
  std::uint64_t newest_list_ = 0;
  Time newest_list_since_{};
  std::uint64_t newest_list_told_ = 0;
  Slot called_count_ = 0;  // dataservers for which keep_calling() runs
  /// Of the ring to be made: the same for every attempt, since dataservers keep themselves for it.
  ClusterId proposed_cluster_;
  bool creating_ = false;
  Result<void> creation_;       // how the last attempt ended
  LogIndex accepted_loss_ = 0;  // an old backup was accepted, although dataservers were told of changes up to this one
  Signal poke_;
  Signal changed_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
