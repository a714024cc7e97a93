#include "dataserver/replication/primary/write_order.h"

#include "base/assert.h"

namespace mendfs::replication {

WriteOrder::WriteOrder(Node& node, Range range, WriteWindow& window, Repairer& repairer, const WriteGate& gate,
                       ReplicaSet& replicas, Versions& versions, Promises& promises)
    : node_(node),
      range_(range),
      window_(window),
      gate_(gate),
      replicas_(replicas),
      versions_(versions),
      promises_(promises),
      old_blocks_(node, range, repairer, versions),
      blocks_(node.env.loop) {}

/// Reads what partial blocks are merged with, then appends without a wait in between, as soon as what was read is still
/// what is there.
Task<Result<void>> WriteOrder::apply(std::shared_ptr<WriteOperation> operation, const protocol::WriteRequest* request,
                                     const WritePlan* plan, LostBlocks lost_blocks) {
  for (;;) {
    std::vector<OldBlock> old_blocks;
    for (const PlannedRun& run : plan->runs) {
      if (!run.partial) continue;
      protocol::FileRef file = request->file;
      MENDFS_CO_TRY(OldBlock old, co_await old_blocks_.read(std::move(file), run.blocks));
      if (old.is_lost && lost_blocks == LostBlocks::Refuse)
        co_return Error{ErrorCode::Io, "part of a block of which no good copy is left"};
      old_blocks.push_back(std::move(old));
    }
    // From here to the append nothing waits.
    MENDFS_CO_TRY_VOID(gate_.check_request(*request));
    MENDFS_CO_TRY_VOID(gate_.check_ready());
    MENDFS_CO_TRY_VOID(node_.admit_write(request->file));
    bool unchanged = true;
    auto old = old_blocks.begin();
    for (const PlannedRun& run : plan->runs) {
      if (!run.partial) continue;
      MENDFS_CO_TRY(const bool same, old_blocks_.is_unchanged(request->file.inode, run.blocks, *old++));
      unchanged = unchanged && same;
    }
    if (!unchanged) continue;
    promises_.take_back(request->file.inode, request->id.session);
    const Version version = versions_.give();
    const Result<std::vector<Run>> runs = append(*operation, *request, *plan, old_blocks, version);
    if (!runs) versions_.reached_all(version);
    if (!runs) co_return runs.error();
    replicas_.forward(operation, *request, *runs);
    co_return Result<void>();
  }
}

Result<std::vector<Run>> WriteOrder::append(WriteOperation& operation, const protocol::WriteRequest& request,
                                            const WritePlan& plan, const std::vector<OldBlock>& old_blocks,
                                            Version version) {
  MENDFS_ASSERT(version.term == gate_.term() && versions_.is_outstanding(version) && operation.version.is_zero());
  std::vector<Buffer> old_bytes;
  old_bytes.reserve(old_blocks.size());
  for (const OldBlock& old : old_blocks) old_bytes.push_back(old.bytes);
  std::vector<Run> runs = make_runs(plan, header_of(request, version), old_bytes);
  // A plan that only writes anew has a run for each block. An absent block stays absent, and a lost one stays lost.
  const bool is_anew = plan.runs.front().partial && plan.runs.front().patches.empty();
  for (std::size_t i = 0; is_anew && i < old_blocks.size(); ++i) {
    if (old_blocks[i].is_absent) runs.at(i).header.kind = RunKind::Unwritten;
    if (old_blocks[i].is_lost) runs.at(i).header.kind = RunKind::Lost;
  }
  MENDFS_TRY_VOID(replicas_.check_space());
  MENDFS_TRY_VOID(store_runs(operation, runs, store::SpaceUse::Normal));
  window_.remember_whole(request.id, range_, version);
  return runs;
}

Result<void> WriteOrder::put(const std::shared_ptr<WriteOperation>& operation, const protocol::WriteRequest& request,
                             std::vector<Run> runs) {
  // Drops are how a full disk gets space again.
  const bool drops = runs.front().header.kind == RunKind::Unwritten;
  if (!drops) MENDFS_TRY_VOID(replicas_.check_space());
  RunHeader header = header_of(request, versions_.give());
  for (Run& run : runs) {
    header.kind = run.header.kind;
    header.blocks = run.header.blocks;
    header.last_size = run.header.last_size;
    run.header = header;
  }
  Result<void> stored = store_runs(*operation, runs, drops ? store::SpaceUse::Copies : store::SpaceUse::Normal);
  if (stored)
    replicas_.forward(operation, request, runs);
  else
    versions_.reached_all(header.version);
  return stored;
}

RunHeader WriteOrder::header_of(const protocol::WriteRequest& request, Version version) const {
  RunHeader header;
  header.inode = request.file.inode;
  header.layout = request.file.layout;
  header.copy = node_.copy_of(range_, node_.slot());
  header.cut = request.file.cuts.number();
  header.writer = request.id;
  header.version = version;
  return header;
}

Result<void> WriteOrder::store_runs(WriteOperation& operation, const std::vector<Run>& runs, store::SpaceUse use) {
  MENDFS_TRY(const store::Position appended, node_.checked(node_.store.append(runs, use)));
  operation.version = runs.front().header.version;
  operation.appended_at = node_.env.loop.now();
  operation.positions.push_back(node_.position_here(appended));
  for (const Slot slot : replicas_.slots()) operation.waits_for.insert(slot);
  return {};
}

Task<void> WriteOrder::commit(WriteOperation* operation) {
  MENDFS_ASSERT(versions_.is_outstanding(operation->version));
  while (!operation->waits_for.empty()) {
    Future<Unit> change = operation->changed.next();
    (void)co_await change;
  }
  versions_.reached_all(operation->version);
  if (node_.is_complete(range_)) node_.store.set_committed(range_, versions_.committed());
}

}  // namespace mendfs::replication
