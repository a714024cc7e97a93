#include "dataserver/replication/primary/replica_sync.h"

#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::replication {

using protocol::HolderPosition;

Task<Result<ReplicaSync::Positions>> ReplicaSync::sync(Positions positions) {
  std::vector<Task<Result<HolderPosition>>> syncs;
  syncs.reserve(positions.size());
  for (const HolderPosition& replica : positions) syncs.push_back(sync_one(replica.slot, replica.position));
  const std::vector<Result<HolderPosition>> results = co_await all_of(node_.env.loop, std::move(syncs));
  Positions synced;
  synced.reserve(results.size());
  for (const Result<HolderPosition>& result : results) {
    if (!result) co_return result.error();
    synced.push_back(*result);
  }
  co_return synced;
}

Task<Result<ReplicaSync::Positions>> ReplicaSync::sync_all(const std::vector<Slot>& others) {
  Positions ends(1 + others.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    ends[i].slot = i == 0 ? node_.slot() : others[i - 1];
    ends[i].position = UINT64_MAX;
  }
  return sync(std::move(ends));
}

Task<Result<HolderPosition>> ReplicaSync::sync_one(Slot slot, std::uint64_t position) {
  if (slot == node_.slot()) co_return co_await node_.sync(position);
  protocol::SyncRequest request;
  request.position = position;
  const Time deadline = node_.env.loop.now() + timing::kForwardTimeout;
  auto answer = co_await node_.channel(slot).call(request, std::vector<Buffer>(), deadline);
  if (!answer) co_return Error{ErrorCode::Unavailable, answer.error().message};
  co_return answer->reply.durable;
}

}  // namespace mendfs::replication
