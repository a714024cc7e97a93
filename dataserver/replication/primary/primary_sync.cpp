// Primary: what has been written is made durable on all copies.
#include <utility>

#include "dataserver/replication/primary/primary.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

using protocol::HolderPosition;

/// Makes what lies before these positions durable, and says up to where it is now.
Task<Result<std::vector<HolderPosition>>> Primary::sync_everywhere(std::vector<HolderPosition> positions) {
  std::vector<Task<Result<HolderPosition>>> syncs;
  for (const HolderPosition& holder : positions) syncs.push_back(sync_holder(holder.slot, holder.position));
  std::vector<Result<HolderPosition>> results = co_await all_of(node_.env.loop, std::move(syncs));
  std::vector<HolderPosition> synced;
  for (const Result<HolderPosition>& result : results) {
    if (!result) co_return result.error();
    synced.push_back(*result);
  }
  co_return synced;
}

Task<Result<HolderPosition>> Primary::sync_holder(Slot slot, std::uint64_t position) {
  if (slot == node_.slot()) co_return co_await node_.sync(position);
  protocol::SyncRequest request;
  request.position = position;
  const Time deadline = node_.env.loop.now() + timing::kForwardTimeout;
  auto answer = co_await node_.channel(slot).call(std::move(request), std::vector<Buffer>(), deadline);
  if (!answer) co_return Error{ErrorCode::Unavailable, answer.error().message};
  co_return answer->reply.durable;
}

}  // namespace mendfs::replication
