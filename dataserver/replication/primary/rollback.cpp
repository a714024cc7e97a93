#include "dataserver/replication/primary/rollback.h"

#include <utility>

#include "base/assert.h"
#include "base/rare.h"

namespace mendfs::replication {

using protocol::WriteAnewRequest;

Task<Result<void>> Rollback::write_anew(WriteAnewRequest request) {
  MENDFS_ASSERT(!request.runs.empty());
  const InodeNumber inode = request.runs.front().header.inode;
  // Writes may be waiting for the very server that asks: an old copy gets no term before it is complete for something.
  if (gate_.term() != 0 && node_.is_complete(range_)) {
    MENDFS_CO_TRY(const WritePlan plan, plan_for(request.runs));
    if (plan.runs.empty()) co_return Result<void>();
  }
  MENDFS_CO_TRY_VOID(co_await gate_.until_ready());
  if (!node_.is_complete(range_)) co_return Error{ErrorCode::Unavailable, "this server is being rebuilt itself"};
  std::shared_ptr<WriteOperation> operation = pending_.add(next_id());
  scope_.spawn(run(operation, std::move(request)));
  const WriteOutcome outcome = co_await pending_.wait_for(std::move(operation));
  MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(inode));
  if (outcome.ok() || known.deleted) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable, outcome.error().message};
}

/// The ID names a session that no client can have.
WriteId Rollback::next_id() {
  for (;;) {
    const WriteId id{{gate_.term(), static_cast<std::uint64_t>(range_)}, next_sequence_++};
    if (!pending_.find(id)) return id;
  }
}

Task<void> Rollback::run(std::shared_ptr<WriteOperation> operation, WriteAnewRequest request) {
  Result<void> applied = co_await apply(operation, std::move(request));
  if (!applied) {
    pending_.finish(*operation, applied.error());
    co_return;
  }
  if (!operation->version.is_zero()) co_await order_.commit(operation.get());
  pending_.finish(*operation, protocol::WriteReply{operation->version, operation->positions, {}});
}

Task<Result<void>> Rollback::apply(std::shared_ptr<WriteOperation> operation, WriteAnewRequest request) {
  const RunHeader& first = request.runs.front().header;
  std::vector<BlockRun> blocks;
  blocks.reserve(request.runs.size());
  for (const RunSummary& run : request.runs) blocks.push_back(run.header.blocks);
  const BlockMutex::Lock lock = co_await order_.lock(first.inode, std::move(blocks));
  MENDFS_CO_TRY(const WritePlan plan, plan_for(request.runs));
  if (plan.runs.empty()) co_return Result<void>();
  MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(first.inode));
  protocol::WriteRequest write;
  write.id = operation->id;
  write.file.inode = first.inode;
  write.file.layout = first.layout;
  write.file.lists = gate_.list();
  write.file.cuts = known.cuts;
  write.file.cuts.merge(request.cuts);
  co_return co_await order_.apply(std::move(operation), &write, &plan, WriteOrder::LostBlocks::StayLost);
}

/// Plans an empty partial write of each block that is older here. That keeps its bytes and gives it a new version.
Result<WritePlan> Rollback::plan_for(const std::vector<RunSummary>& newer) const {
  WritePlan plan;
  for (const RunSummary& run : newer) {
    const RunHeader& theirs = run.header;
    MENDFS_TRY(const std::vector<store::Piece> pieces, node_.store.find(theirs.inode, theirs.blocks));
    for (const store::Piece& here : pieces) {
      if (here.cut != theirs.cut ? here.cut > theirs.cut : here.version >= theirs.version) continue;
      // Theirs may have been acknowledged, and be the only copy.
      const bool is_missing = here.state == store::BlockState::Absent || here.state == store::BlockState::Lost;
      if (is_missing && node_.is_declared_lost(range_, theirs.inode)) continue;
      rare_branch<"rebuild: blocks are written anew over those of a returned holder">();
      for (std::uint32_t i = 0; i < here.blocks.count; ++i) {
        PlannedRun& planned = plan.runs.emplace_back();
        planned.blocks = {here.blocks.at(i), here.blocks.step, 1};
        planned.partial = true;
      }
    }
  }
  return plan;
}

}  // namespace mendfs::replication
