// Deletes the layers on which nobody lies, and merges those that nobody shares any more, one at a time
// (docs/decisions/0030-layers.md). What is left to do is in the metadata, and a merge can be stopped and begun again
// anywhere. Loop thread only.
#pragma once

#include <map>

#include "env/env.h"
#include "env/future.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/migrate/file_mover.h"
#include "metaserver/migrate/layer_settler.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class LayerKeeper {
 public:
  /// Nobody else uses `mover`.
  LayerKeeper(Env& env, Namespace& names, Submitter& submitter, const RestoreGate& gate, const ReadOnlyMode& read_only,
              ClusterMap& map, SpaceMeter& space, SessionKeeper& sessions, LayerSettler& settler, FileMover& mover)
      : env_(env),
        names_(names),
        submitter_(submitter),
        gate_(gate),
        read_only_(read_only),
        map_(map),
        space_(space),
        sessions_(sessions),
        settler_(settler),
        mover_(mover),
        merged_(env.loop) {}

  /// Once clients may ask, and a restore is over.
  void start() { scope_.spawn(run()); }

 private:
  /// A merge into the layer has failed.
  struct Pause {
    Duration length{};
    Time end{};
  };

  Task<void> run();
  Task<void> tidy(std::vector<TidyLayer> page);
  bool is_safe();
  bool has_room();
  Task<void> try_merge(TidyLayer step);
  Task<Result<void>> merge(EndMerge layers);

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  const RestoreGate& gate_;
  const ReadOnlyMode& read_only_;
  ClusterMap& map_;
  SpaceMeter& space_;
  SessionKeeper& sessions_;
  LayerSettler& settler_;
  FileMover& mover_;
  bool is_merging_ = false;
  std::map<InodeNumber, Pause> pauses_;
  Signal merged_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
