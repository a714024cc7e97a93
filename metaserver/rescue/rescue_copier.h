// Has up to three dataservers keep a rescue copy of the metadata (docs/decisions/0039-rescue-copies.md). No client
// waits for it. It rests while the leader is read-only. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/rescue/rescue_sender.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class RescueCopier {
 public:
  /// A copy with changes that this metadata lacks stays for `held_for`, unless a restore that undid them is accepted.
  RescueCopier(Leading& leading, SlotCalls& calls, const RestoreGate& gate, const RunningClock& clock,
               Duration held_for);

  void add_to(rpc::MethodTable& methods);

  /// Returns nothing if there is no filesystem.
  std::optional<answers::RescueStatus> status() const;
  /// The newest sound copy that is kept for changes which this metadata lacks.
  std::optional<protocol::RescueCopy> newest_undone() const;
  /// A drained dataserver may leave once its copies are deleted, as they have the users' secrets. It leaves with them
  /// only if it is silent, and none of them is known to be needed. When it runs again, it asks whether to delete them.
  bool may_leave(Slot slot) const;
  /// Sends the last changes without the usual pause. Returns whether some are still on their way.
  bool hurry();

 private:
  Task<Result<Progress>> step();
  bool answers(Slot slot) const { return leading_.map.watch()->view(slot).reachable; }
  bool is_current(Slot slot) const;
  /// Its store is volatile, or on the metaserver's own disk.
  bool is_frail(Slot slot) const;
  bool is_as_current(Slot slot, Slot other) const;
  bool counts_as_safe(Slot slot) const;
  /// If not, even an outdated copy of a drained dataserver may be the best one. So it has to wait.
  bool does_current_copy_stay(Slot leaver) const;
  bool knows_copies() const;
  /// Why the copies of a drained dataserver must not go yet, or empty.
  std::string why_to_stay(Slot slot) const;
  std::set<Slot> choose(const RingState& ring) const;
  std::uint64_t given_up_below(const std::vector<protocol::RescueCopy>& copies) const;
  Task<Result<rpc::Value>> needs_copy(std::vector<rpc::Value> parameters);

  Leading& leading_;
  SlotCalls& calls_;
  const RestoreGate& gate_;
  const RunningClock& clock_;
  Duration held_for_;
  std::map<Slot, RescueSender> senders_;  // of all that have not left
  std::uint64_t own_disk_id_ = 0;
  std::optional<Time> begun_;
  Time current_at_{};  // a dataserver that answered had all changes from before then
  Job job_;
};

}  // namespace mendfs::metaserver
