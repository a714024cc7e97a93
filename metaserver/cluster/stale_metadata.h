// Finds out that the metadata is older than the data, as in a directory from a backup: a dataserver was told of changes
// that are missing here. Then clients may change nothing, until somebody accepts the loss. Loop thread only.
#pragma once

#include <algorithm>

#include "env/env.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/standing.h"
#include "metaserver/commit/change_feed.h"
#include "metaserver/commit/incarnation.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// The end of a message that says that the metadata is older than the data.
constexpr const char* kOldMetadataAdvice =
    "Start it with a newer directory if there is one. Else restore this one: remove other metaservers (mend meta "
    "remove), stop this one, write - into the "
    "file restore in its directory, and start it. Only if not all dataservers can answer: ring.accept_old_metadata";

class StaleMetadata {
 public:
  StaleMetadata(Env& env, Namespace& names, Submitter& submitter, ChangeFeed& feed, Incarnation& incarnation,
                ReadOnlyMode& read_only, ClusterMap& map)
      : env_(env),
        names_(names),
        submitter_(submitter),
        feed_(feed),
        incarnation_(incarnation),
        read_only_(read_only),
        map_(map) {}

  /// Before anything else.
  Result<void> load();
  /// Whether a dataserver that was told of this change knows more than this metadata.
  bool is_behind(LogIndex told) const { return told > std::max(incarnation_.recovered, accepted_loss_); }
  /// A dataserver was told of this change: from now on clients may change nothing if this metadata is behind it.
  void compare_with_told(Slot slot, LogIndex told);
  /// Goes on with it, in a new epoch: new inodes get numbers that no file had. `poll`: of all dataservers.
  Task<Result<void>> begin_after_loss(Poll poll);
  /// What was told of changes up to this one, and is missing here, is given up.
  Task<Result<void>> accept_loss(LogIndex told) { return log_loss(told, true); }

 private:
  Task<Result<void>> log_loss(LogIndex told, bool is_late);

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  ChangeFeed& feed_;
  Incarnation& incarnation_;
  ReadOnlyMode& read_only_;
  ClusterMap& map_;
  LogIndex accepted_loss_ = 0;  // old metadata was accepted, although dataservers were told of changes up to this one
};

}  // namespace mendfs::metaserver
