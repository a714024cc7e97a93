// Takes snapshots, and leads each one through its states (namespace/records/snapshot_records.h). What is left to do is
// in the metadata, so the next leader goes on with it. Loop thread only.
#pragma once

#include <map>
#include <string>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/migrate/layer_settler.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class SnapshotKeeper {
 public:
  SnapshotKeeper(Leading& leading, SessionKeeper& sessions, Delegations& delegations, LayerSettler& settler)
      : leading_(leading),
        sessions_(sessions),
        delegations_(delegations),
        settler_(settler),
        work_(leading.loop),
        advanced_(leading.loop) {}

  /// Once clients may ask, and a restore is over.
  void start();

  /// It is pending at first. Busy: a power cut may hide that a file is open for writing.
  Task<Result<SnapshotId>> take(TakeSnapshot command);
  /// Waits for a few seconds until it is pending no more, and all mounts know that. NotFound: it is deleted.
  Task<Result<SnapshotRecord>> until_shown(SnapshotId id);
  /// Afterwards no mount shows it. Its space is freed in the background.
  Task<Result<void>> remove(SnapshotId id);

 private:
  Task<void> run();
  Task<void> hear_of_settled();
  /// Whether it has come further.
  Task<Result<bool>> advance(SnapshotId id);
  Task<Result<bool>> may_show(SnapshotRecord snapshot);
  Result<bool> may_release(SnapshotId id);
  Task<void> until_mounts_know();

  Leading& leading_;
  SessionKeeper& sessions_;
  Delegations& delegations_;
  LayerSettler& settler_;
  SnapshotId synced_ = 0;  // what the dataservers had at this snapshot survives a power cut
  Time next_sync_{};       // after one that has failed
  std::map<SnapshotId, Time> hidden_since_;
  Signal work_;
  Signal advanced_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
