// Makes the dataservers of the ring obey this start of the metaserver, and no other (protocol/control/leader.h). Until
// they do, nothing may be fenced, granted or created. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/cluster/stale_metadata.h"
#include "metaserver/cluster/standing.h"
#include "metaserver/recovery/newer_ring.h"

namespace mendfs::metaserver {

class Leadership {
 public:
  Leadership(Leading& leading, SlotCalls& calls, StaleMetadata& stale, Heartbeats& heartbeats)
      : leading_(leading), calls_(calls), stale_(stale) {
    heartbeats.on_disobeyed([this](Slot slot) { return win_over(slot); });
  }

  /// Ends once this start leads, or once its metadata turns out to be older than the data: then ReadOnlyMode says
  /// so. Refused: another metaserver leads, and is alive. `waiting` is told for what it waits.
  Task<Result<void>> take(std::function<void(std::string)> waiting);
  /// The metadata is an old backup, and its owner wants to go on with it, for ever, with those dataservers that are
  /// there now. `named`: addresses of some that this metadata may not know. Unavailable: fewer answer than are
  /// `wanted`. One that does not may know of later changes still, and says so when it comes back.
  Task<Result<void>> accept_old_metadata(Answers wanted = Answers::Half, std::vector<std::string> named = {});
  /// Those that did not answer when old metadata was accepted.
  const std::set<Slot>& absent() const { return absent_; }
  /// Whether this start leads: all that changes something may run.
  bool is_leading() const { return is_leading_; }
  /// Called once, when it begins to lead.
  void on_leading(std::function<Result<void>()> begin) { begin_ = std::move(begin); }

 private:
  enum class Over { KnownLeader, AnyDeadLeader };
  Task<Result<Poll>> poll(Over over, std::set<Slot> present = {});
  Task<std::optional<protocol::LeadReply>> ask(Slot slot, ClusterId cluster, Over over);
  protocol::LeadRequest make_request(ClusterId cluster) const;
  Task<void> keep_telling();
  Task<bool> tell(Slot slot, protocol::LeadRequest request);
  Task<bool> win_over(Slot slot);
  bool is_refused(const Uuid& group) const { return refused_groups_.contains(group); }
  bool is_successor(const protocol::LeadReply& reply);
  bool is_given_up(const protocol::Leader& leader);
  Result<void> lead();

  Leading& leading_;
  SlotCalls& calls_;
  StaleMetadata& stale_;
  std::function<Result<void>()> begin_;
  bool is_leading_ = false;
  std::set<Slot> absent_;
  std::set<Uuid> refused_groups_;  // as the dataservers have told
  std::string news_;               // packed: what all are to be told
  std::map<Slot, Uuid> told_;      // which of its processes has heard that
  Scope scope_;                    // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
