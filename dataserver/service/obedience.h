// Whom a dataserver obeys: one start of one metaserver (protocol/control/leader.h). Pure: the superblock, requests and
// times in, answers out.
#pragma once

#include <optional>

#include "base/error.h"
#include "dataserver/store/format/superblock.h"
#include "env/loop.h"
#include "protocol/control/leader.h"

namespace mendfs::dataserver {

/// When the leader may be alive, as this process can tell.
struct LeaderCalls {
  Time started{};                  // this process
  std::optional<Time> heard = {};  // the last call of the leader since then
  bool may_be_alive(Time now) const;
};

/// May change `leader`, `refused_groups` and `stores` of the superblock: to be saved before the answer.
protocol::LeadReply answer_lead(store::Superblock& superblock, const protocol::LeadRequest& request,
                                const LeaderCalls& calls, Time now);

/// Changes the superblock, which is to be saved before the answer. Busy: the leader may be alive.
Result<void> refuse_group(store::Superblock& superblock, const Uuid& group, const LeaderCalls& calls, Time now);

/// Stale unless `start` is obeyed. Who obeys nobody yet obeys anybody.
Result<void> check_leader(const store::Superblock& superblock, const Uuid& start);
/// The leader calls. Whether the superblock has changed and is to be saved.
bool record_leader(store::Superblock& superblock, const protocol::HeartbeatRequest& request);

}  // namespace mendfs::dataserver
