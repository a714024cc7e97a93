// What a mount asks about no file: to begin, to go on, and how much space there is. Loop thread only.
#pragma once

#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/list_publisher.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/placement/cluster_creator.h"
#include "metaserver/placement/holder_keeper.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/sessions/lock_keeper.h"
#include "metaserver/sessions/session_keeper.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"

namespace mendfs::metaserver {

class MountCalls {
 public:
  MountCalls(Leading& leading, const RestoreGate& gate, Heartbeats& heartbeats, ListPublisher& lists,
             ClusterCreator& creator, SpaceMeter& space, const HolderKeeper& holders, LockKeeper& locks,
             SessionKeeper& sessions)
      : leading_(leading),
        gate_(gate),
        heartbeats_(heartbeats),
        lists_(lists),
        creator_(creator),
        space_(space),
        holders_(holders),
        locks_(locks),
        sessions_(sessions) {}

  /// Makes the cluster if there is none, and opens the session.
  Task<Result<protocol::OpenSessionRequest::Answer>> open(protocol::OpenSessionRequest request);
  /// Fails with Refused if the session has ended.
  Result<protocol::RenewRequest::Answer> renew(const protocol::RenewRequest& request);
  /// Uses the dataservers' last reports, since they may be down.
  Result<protocol::StatFsReply> stat_fs(const protocol::StatFsRequest& request);

 private:
  Leading& leading_;
  const RestoreGate& gate_;
  Heartbeats& heartbeats_;
  ListPublisher& lists_;
  ClusterCreator& creator_;
  SpaceMeter& space_;
  const HolderKeeper& holders_;
  LockKeeper& locks_;
  SessionKeeper& sessions_;
};

}  // namespace mendfs::metaserver
