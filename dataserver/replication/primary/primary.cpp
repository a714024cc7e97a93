#include "dataserver/replication/primary/primary.h"

#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::replication {

using protocol::HolderPosition;
using protocol::WriteReply;
using protocol::WriteRequest;

Primary::Primary(Node& node, Range range, WriteWindow& window, Repairer& repairer, const Licence& licence)
    : node_(node),
      range_(range),
      window_(window),
      repairer_(repairer),
      promises_(versions_),
      replicas_(node, range, versions_),
      gate_(node, range, window, licence, replicas_),
      pending_(node.env.loop, replicas_),
      order_(node, range, window, repairer, gate_, replicas_, versions_, promises_),
      retries_(node, range, window),
      sync_(node),
      promised_(node, range, window, gate_, replicas_, versions_, promises_, order_, pending_),
      rollback_(node, range, gate_, order_, pending_),
      merger_(node, range, repairer, gate_, replicas_, versions_, order_, pending_) {}

void Primary::begin(std::uint64_t term, Version last_given) {
  gate_.open(term);
  versions_.begin(term, last_given.term == term ? last_given.count : 0);
  replicas_.begin(term);
}

void Primary::end() {
  gate_.close();
  scope_.cancel_all();
  promised_.end();
  rollback_.end();
  merger_.end();
  replicas_.end();
  pending_.fail_all(gate_.check_not_closed().error());
}

Task<WriteOutcome> Primary::write(WriteRequest request, Buffer data) {
  MENDFS_CO_TRY_VOID(gate_.check_request(request));
  window_.forget_below(request.id.session, request.answered_below);
  const WriteId id = request.id;
  const bool durable = request.durable;
  if (std::shared_ptr<WriteOperation> original = pending_.find(id))
    co_return co_await join(std::move(original), durable);
  if (std::optional<WriteWindow::Known> known = window_.find(id, range_); known && known->is_whole)
    co_return co_await answer_stored(known->version);
  MENDFS_CO_TRY_VOID(node_.admit_cuts(request.file));
  MENDFS_CO_TRY_VOID(co_await gate_.until_ready());
  if (!node_.is_complete(range_)) MENDFS_CO_TRY_VOID(co_await hear_of_seal(&request));
  if (request.retry && !window_.find(id, range_)) MENDFS_CO_TRY_VOID(co_await retries_.ask_others(id));
  // It may have arrived a second time while this one waited, and be on its way, or stored, or answered.
  MENDFS_CO_TRY_VOID(gate_.check_request(request));
  std::optional<WriteWindow::Known> known = window_.find(id, range_);
  std::shared_ptr<WriteOperation> operation = pending_.find(id);
  if (known && known->is_whole && !operation) co_return co_await answer_stored(known->version);
  if (!operation) {
    operation = pending_.add(id);
    scope_.spawn(run(operation, std::move(request), std::move(data)));
  }
  co_return co_await join(std::move(operation), durable);
}

/// A store that is being rebuilt may not know yet that the file has another top. What it took for the old one would lie
/// below the bytes of the new one. Later seals pass through here.
Task<Result<void>> Primary::hear_of_seal(const WriteRequest* request) {
  constexpr std::size_t kHeardMax = 1u << 16;
  const InodeNumber inode = request->file.inode;
  if (cuts_heard_.contains(inode) || request->parts.empty()) co_return Result<void>();
  BlockRun block = request->parts.front().blocks;
  block.count = 1;
  MENDFS_CO_TRY_VOID(co_await repairer_.fetch_cuts(inode, range_, block));
  if (cuts_heard_.size() >= kHeardMax) cuts_heard_.clear();
  cuts_heard_.insert(inode);
  co_return Result<void>();
}

Task<Result<void>> Primary::settle() {
  MENDFS_CO_TRY_VOID(co_await gate_.until_ready());
  if (!node_.is_complete(range_)) co_return Error{ErrorCode::Unavailable, "this server is being rebuilt"};
  MENDFS_CO_TRY_VOID(co_await promised_.fetch_from_others());
  const std::vector<std::shared_ptr<WriteOperation>> appended = pending_.appended();
  for (const std::shared_ptr<WriteOperation>& operation : appended)
    MENDFS_CO_TRY_VOID(co_await pending_.wait_for(operation));
  while (replicas_.is_passing_on() && gate_.check_not_closed())
    co_await sleep_for(node_.env.loop, timing::kForwardAgainAfter);
  const std::vector<Slot> others = replicas_.slots();
  MENDFS_CO_TRY_VOID(co_await sync_.sync_all(others));
  co_return gate_.check_not_closed();
}

/// It may be a direct write that has reached only some holders. Once it is here, no pull finds it lacking any more.
void Primary::pass_on_repaired(const Run& run, Slot source) {
  if (node_.is_complete(range_) && run.header.version > node_.store.watermark(range_)) replicas_.pass_on(run, source);
}

Task<WriteOutcome> Primary::join(std::shared_ptr<WriteOperation> operation, bool durable) {
  WriteOutcome outcome = co_await pending_.wait_for(operation);
  if (!outcome || !durable || operation->is_durable) co_return outcome;
  std::vector<HolderPosition> positions = outcome->holders;
  Result<std::vector<HolderPosition>> synced = co_await sync_.sync(std::move(positions));
  // It is stored, and whoever asks again finds it: no reason to give it up.
  if (!synced) co_return Error{ErrorCode::Unavailable, synced.error().message};
  outcome->holders = std::move(*synced);
  co_return outcome;
}

/// It is on all copies already. Where in their logs nobody remembers: all that is there is made durable.
Task<WriteOutcome> Primary::answer_stored(Version version) {
  MENDFS_CO_TRY_VOID(co_await gate_.until_ready());
  const std::vector<Slot> others = replicas_.slots();
  MENDFS_CO_TRY(std::vector<HolderPosition> synced, co_await sync_.sync_all(others));
  co_return WriteReply{version, std::move(synced), {}};
}

Task<void> Primary::run(std::shared_ptr<WriteOperation> operation, WriteRequest request, Buffer data) {
  Result<void> applied = co_await apply(operation, &request, std::move(data));
  if (!applied) {
    pending_.finish(*operation, applied.error());
    co_return;
  }
  if (operation->was_stored) {
    WriteOutcome stored = co_await answer_stored(operation->version);
    operation->is_durable = true;
    pending_.finish(*operation, std::move(stored));
    co_return;
  }
  if (request.durable) {
    // The other holders make it durable before they answer, at the same time.
    Result<HolderPosition> synced = co_await node_.sync(operation->positions.front().position);
    operation->is_durable = synced.ok();
  }
  co_await order_.commit(operation.get());
  if (node_.store.is_compaction_behind()) co_await node_.store.wait_for_compaction();
  WriteReply reply{operation->version, operation->positions, {}};
  if (request.durable || request.is_first) reply.next = promised_.promise(request);
  pending_.finish(*operation, std::move(reply));
}

Task<Result<void>> Primary::apply(std::shared_ptr<WriteOperation> operation, WriteRequest* request, Buffer data) {
  MENDFS_CO_TRY(WritePlan plan, plan_write(*request, std::move(data)));
  const BlockMutex::Lock lock = co_await order_.lock(request->file.inode, plan.blocks());
  const std::optional<WriteWindow::Known> seen = window_.find(request->id, range_);
  if (seen) {
    std::vector<BlockRun> blocks = plan.blocks();
    MENDFS_CO_TRY(const bool is_stored, co_await retries_.is_everywhere(*request, std::move(blocks), seen->version));
    if (is_stored) {
      window_.remember_whole(request->id, range_, seen->version);
      operation->version = seen->version;
      operation->was_stored = true;
      co_return Result<void>();
    }
  }
  co_return co_await order_.apply(std::move(operation), request, &plan, WriteOrder::LostBlocks::Refuse);
}

}  // namespace mendfs::replication
