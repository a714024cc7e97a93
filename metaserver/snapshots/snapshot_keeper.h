// Takes snapshots, and leads each one through its states (namespace/records/snapshot_records.h). What is left to do is
// in the metadata, so the next leader goes on with it. Loop thread only.
#pragma once

#include <map>
#include <string>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/migrate/layer_settler.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class SnapshotKeeper {
 public:
  SnapshotKeeper(Leading& leading, const RestoreGate& gate, const RunningClock& clock, SessionKeeper& sessions,
                 Delegations& delegations, LayerSettler& settler);

  /// Call it once clients may ask, and a restore is over.
  void start();

  /// The snapshot is pending at first. Fails with Busy while a restore may still hide that a file is open for writing.
  Task<Result<SnapshotId>> take(TakeSnapshot command);
  /// Waits for a few seconds until the snapshot is no longer pending, and all mounts know that. Fails with NotFound if
  /// it was deleted.
  Task<Result<SnapshotRecord>> until_shown(SnapshotId id);
  /// Afterwards no mount shows it. Its space is freed in the background. Fails with Refused while it is held, unless
  /// there is a permit (group/holds.h).
  Task<Result<void>> remove(SnapshotRecord snapshot);
  /// Holds it until that time, and until the filesystem has run for `length` more. It survives a power cut.
  Task<Result<void>> hold(SnapshotId id, WallTime until, Duration length);
  /// Zero: it is not held.
  Duration hold_left(const SnapshotRecord& snapshot) const {
    return snapshot.hold.left(leading_.loop.wall_now(), clock_.ran());
  }

 private:
  Task<Result<Progress>> step();
  Task<void> hear_of_settled();
  /// Answers whether it has come further. An error says what it waits for.
  Task<Result<bool>> advance(SnapshotId id);
  Task<Result<void>> check_showable(SnapshotRecord snapshot);
  Result<bool> may_release(SnapshotId id);
  Task<void> until_mounts_know();

  Leading& leading_;
  const RestoreGate& gate_;
  const RunningClock& clock_;
  SessionKeeper& sessions_;
  Delegations& delegations_;
  LayerSettler& settler_;
  SnapshotId synced_ = 0;  // what the dataservers had at this snapshot survives a power cut
  Result<void> last_sync_;
  Time last_sync_at_{};
  std::map<SnapshotId, Time> hidden_since_;
  Signal advanced_;
  // These come last, since their coroutines use all of the above.
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver
