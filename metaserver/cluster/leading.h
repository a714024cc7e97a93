// What every part of the leader works with. It exists while this metaserver leads, and outlives those parts. What only
// some of them need is an argument of their constructors. Loop thread only.
//
// If a read of `names` finds the store damaged, the metaserver stops. The reader only has to pass the error on.
#pragma once

#include "env/env.h"
#include "env/job.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/commit/change_feed.h"
#include "metaserver/commit/incarnation.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/group/member.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

struct Leading {
  Leading(Env& its_env, Member& its_member, raft::Term term, Incarnation its_incarnation);

  /// Logs the command durably and applies it. A refusal is an error too. Whoever needs the reply calls `submitter`.
  Task<Result<void>> commit(Command::Body command);
  /// Returns false before the first mount, and after this metaserver has failed.
  bool has_filesystem() { return !submitter.failure() && map.state().ok() && map.watch() != nullptr; }

  Env& env;
  Loop& loop;
  Member& member;
  Namespace& names;
  Incarnation incarnation;
  ReadOnlyMode read_only;
  ChangeFeed feed;
  Submitter submitter;
  ClusterMap map;
  JobRunner jobs;
};

}  // namespace mendfs::metaserver
