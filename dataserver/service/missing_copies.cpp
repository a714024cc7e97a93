#include "dataserver/service/missing_copies.h"

#include <utility>

#include "block/placement.h"
#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::dataserver {

Task<Result<MissingCopies::Counts>> MissingCopies::repair(replication::Node* node, std::vector<RunHeader> runs) {
  std::vector<Task<Result<Counts>>> repairs;
  for (const RunHeader& run : runs) {
    const Range range = range_of(run.blocks.first, run.layout);
    if (run.kind != RunKind::Data || !node->holds(range) || !node->is_complete(range)) continue;
    for (const Slot holder : node->other_holders(range)) repairs.push_back(repair_on(node, holder, run));
  }
  const std::vector<Result<Counts>> each = co_await all_of(node->env.loop, std::move(repairs));
  Counts all;
  for (const Result<Counts>& result : each) {
    MENDFS_CO_TRY(const Counts counts, result);
    all = {all.missing + counts.missing, all.repaired + counts.repaired, all.unheard ? all.unheard : counts.unheard};
  }
  co_return all;
}

Task<Result<MissingCopies::Counts>> MissingCopies::repair_on(replication::Node* node, Slot holder, RunHeader run) {
  if (node->env.loop.now() < left_out_until_[holder]) co_return Counts{.unheard = holder};
  MENDFS_CO_TRY(const store::FileCuts cuts, node->store.cuts(run.inode));
  if (cuts.deleted) co_return Counts();
  protocol::RepairRequest lacking;
  lacking.file = {run.inode, run.layout, cuts.cuts};
  protocol::ReadRequest question{lacking.file, {}};
  question.parts.push_back({protocol::ReadMode::Index, run.blocks});
  Time deadline = node->env.loop.now() + timing::kPeerCallTimeout;
  // It may have restarted a moment ago.
  (void)co_await node->channel(holder).until_up(deadline);
  auto answer = co_await node->channel(holder).call(std::move(question), std::vector<Buffer>(), deadline);
  if (!answer && (answer.code() == ErrorCode::OutcomeUnknown || node->env.loop.now() >= deadline))
    left_out_until_[holder] = node->env.loop.now() + std::chrono::minutes(1);
  // It has heard of a later truncate or deletion.
  if (answer.code() == ErrorCode::Stale || answer.code() == ErrorCode::StaleHandle) co_return Counts();
  if (!answer) co_return Counts{.unheard = holder};

  Counts counts;
  for (const protocol::ReadRun& theirs : answer->reply.runs) {
    // In a range that was declared lost, an absent block reads as lost.
    const bool is_missing = theirs.state == protocol::BlockState::Absent || theirs.state == protocol::BlockState::Lost;
    if (!is_missing || !theirs.version.is_zero()) continue;
    // The file may have been cut since the run was listed.
    MENDFS_CO_TRY(const std::vector<store::Piece> own, node->store.find(run.inode, theirs.blocks));
    for (const store::Piece& piece : own) {
      if (piece.state != protocol::BlockState::Data || piece.version != run.version) continue;
      lacking.blocks.push_back(piece.blocks);
      counts.missing += piece.blocks.count;
    }
  }
  if (counts.missing == 0) co_return counts;
  deadline = node->env.loop.now() + timing::kForwardTimeout;
  auto repaired = co_await node->channel(holder).call(std::move(lacking), std::vector<Buffer>(), deadline);
  // The others were on their way, or are damaged here, which the scrub has counted.
  if (repaired) counts.missing = counts.repaired = repaired->reply.repaired;
  co_return counts;
}

}  // namespace mendfs::dataserver
