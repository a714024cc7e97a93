// Primary: blocks written anew with what they have, because a holder that has returned has something newer of them that
// nobody was ever told of. It must not appear now. Versions only rise, so it is overwritten, as by any write.
#include <algorithm>
#include <utility>

#include "dataserver/replication/primary/primary.h"

namespace mendfs::replication {

using protocol::WriteAnewRequest;
using protocol::WriteReply;
using protocol::WriteRequest;

Task<Result<void>> Primary::write_anew(WriteAnewRequest request) {
  const InodeNumber inode = request.runs.front().header.inode;
  MENDFS_CO_TRY_VOID(co_await until_ready());
  if (!node_.is_complete(range_)) co_return Error{ErrorCode::Unavailable, "this server is being rebuilt itself"};
  auto operation = std::make_shared<WriteOperation>(node_.env.loop);
  // No session has such a name.
  operation->id = {{term_, static_cast<std::uint64_t>(range_)}, next_anew_++};
  operations_.emplace(operation->id, operation);
  scope_.spawn(run_anew(operation, std::move(request)));
  Outcome outcome = co_await join(std::move(operation), false);
  MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(inode));
  if (outcome.ok() || known.deleted) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable, outcome.error().message};
}

Task<void> Primary::run_anew(std::shared_ptr<WriteOperation> operation, WriteAnewRequest request) {
  Result<void> applied = co_await apply_anew(operation.get(), std::move(request));
  if (!applied) {
    finish(operation.get(), applied.error());
    co_return;
  }
  if (!operation->version.is_zero()) co_await until_everywhere(operation.get());
  finish(operation.get(), WriteReply{operation->version, operation->positions, {}});
}

Task<Result<void>> Primary::apply_anew(WriteOperation* operation, WriteAnewRequest request) {
  const RunHeader& first = request.runs.front().header;
  std::vector<BlockRun> blocks;
  for (const RunSummary& run : request.runs) blocks.push_back(run.header.blocks);
  const BlockMutex::Lock lock = co_await blocks_.lock(first.inode, std::move(blocks));
  MENDFS_CO_TRY(const WritePlan plan, plan_anew(request.runs));
  if (plan.runs.empty()) co_return Result<void>();
  MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(first.inode));
  WriteRequest write;
  write.id = operation->id;
  write.file.inode = first.inode;
  write.file.layout = first.layout;
  write.file.lists = list_;
  write.file.cuts = known.cuts;
  write.file.cuts.merge(request.cuts);
  co_return co_await apply_locked(operation, &write, &plan, LostBlocks::StayLost);
}

/// Of those that are older here: nothing of each block.
Result<WritePlan> Primary::plan_anew(const std::vector<RunSummary>& newer) const {
  WritePlan plan;
  for (const RunSummary& run : newer) {
    const RunHeader& theirs = run.header;
    MENDFS_TRY(const std::vector<store::Piece> pieces, node_.store.find(theirs.inode, theirs.blocks));
    for (const store::Piece& here : pieces) {
      if (here.cut != theirs.cut ? here.cut > theirs.cut : here.version >= theirs.version) continue;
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
