#include "dataserver/replication/primary/layer_merger.h"

#include <algorithm>
#include <utility>

#include "base/rare.h"
#include "block/placement.h"
#include "dataserver/replication/base/layer_view.h"
#include "protocol/block/map_data.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

constexpr BlockIndex kNoBlock = UINT64_MAX;
constexpr std::uint64_t kMergeWindowMax = 1u << 15;

/// Returns the layers from `begin` to before `end`, as a file.
protocol::FileRef some_layers(const protocol::FileRef& file, std::uint32_t begin, std::uint32_t end) {
  protocol::FileRef some{file.number_of(begin), file.layout, file.cuts_of(begin), file.lists};
  some.below.assign(file.below.begin() + begin, file.below.begin() + (end - 1));
  return some;
}

BlockIndex first_listed(const std::vector<BlockRun>& runs, BlockIndex known_until) {
  return runs.empty() ? known_until : runs.front().first;
}

/// Returns the first block that both list, or where one of the lists ends.
BlockIndex first_in_both(const store::DataBlocks& one, const store::DataBlocks& other) {
  auto a = one.runs.begin();
  auto b = other.runs.begin();
  while (a != one.runs.end() && b != other.runs.end()) {
    if (a->last() < b->first)
      ++a;
    else if (b->last() < a->first)
      ++b;
    else
      return std::max(a->first, b->first);
  }
  return std::max(a == one.runs.end() ? one.known_until : a->first,
                  b == other.runs.end() ? other.known_until : b->first);
}

BlockIndex blocks_in(std::uint64_t size, std::uint32_t block_size) {
  return (std::min(size, kFileSizeMax) + block_size - 1) / block_size;
}

protocol::CheckedRun as_compared(const BlockRun& blocks, protocol::BlockState state, Version version,
                                 std::uint32_t layer) {
  if (state == protocol::BlockState::Absent) return {blocks.count, state, {}, 0};
  return {blocks.count, state, version, layer};
}

bool is_unknown(const protocol::CheckedPart& part) {
  return std::ranges::contains(part.runs, protocol::BlockState::Unknown, &protocol::CheckedRun::state);
}

Error being_rebuilt() { return {ErrorCode::Unavailable, "a replica is being rebuilt"}; }

/// Requires: the piece is a hole, or verified data.
Run run_to_move(store::ReadPiece piece) {
  Run run;
  run.header.blocks = piece.blocks;
  run.header.kind = piece.state == protocol::BlockState::Data ? RunKind::Data : RunKind::Hole;
  if (run.header.kind == RunKind::Hole) return run;
  run.header.last_size = piece.last_size;
  run.digests = std::move(piece.digests);
  // Any further buffer has the zeros that fill the last block up.
  run.data = piece.data.front();
  return run;
}

}  // namespace

struct LayerMerger::Job {
  explicit Job(protocol::MergePieceRequest request) : layers(std::move(request.layers)) {
    const std::uint32_t count = layers.layer_count();
    const std::uint32_t block_size = layers.layout.block_size;
    for (const Layer& layer : layers.below) limit = std::min(limit, layer.limit);
    window = {request.way, {request.first, layers.layout.striping(), 0}, block_size};
    source = some_layers(layers, count - 1, count);
    other = some_layers(layers, 0, count - 1);
    if (is_downwards()) std::swap(source, other);
    // The lower layer's block that contains the limit still shows in part, but cannot stand in for the upper layer's
    // block.
    const BlockIndex beyond =
        is_downwards() && limit < kFileSizeMax ? limit / block_size : blocks_in(limit, block_size);
    window.is_beyond_limit = request.first >= beyond;
    end = window.is_beyond_limit ? blocks_in(kFileSizeMax, block_size) : beyond;
  }
  bool is_downwards() const { return window.way == protocol::MergeWay::Downwards; }
  bool moves() const { return window.way != protocol::MergeWay::DropHidden; }
  /// Returns how many blocks of the range lie from the first one to before `block`.
  std::uint64_t count_until(BlockIndex block) const {
    return window.blocks.step.count_between(window.blocks.first, block);
  }

  protocol::FileRef layers;
  protocol::FileRef source;  // it loses blocks
  protocol::FileRef other;   // it hides them, or gets them
  std::uint64_t limit = kEndless;
  BlockIndex end = 0;  // the window does not reach over the limit
  MergeWindow window;
};

Task<Result<protocol::MergePieceReply>> LayerMerger::merge_piece(protocol::MergePieceRequest request) {
  const std::size_t below = request.layers.below.size();
  if (below == 0 || (below > 1 && request.way != protocol::MergeWay::DropHidden))
    co_return Error{ErrorCode::Malformed, "a merge of other than two layers"};
  Job job(std::move(request));
  if (!job.source.cuts.is_sealed() || (job.moves() && !job.other.cuts.is_sealed()))
    co_return Error{ErrorCode::Malformed, "a merge of a layer that is not sealed"};
  const Mutex::Lock lock = co_await working_.lock();
  MENDFS_CO_TRY_VOID(co_await gate_.until_ready());
  MENDFS_CO_TRY_VOID(check(job));
  Result<BlockIndex> next = co_await find_work(&job);
  if (next && *next == job.window.blocks.first) next = co_await work(&job);
  if (!next) co_return next.error();
  // The blocks that were not found must really have been absent, and not cut off or forgotten meanwhile.
  MENDFS_CO_TRY_VOID(check(job));
  protocol::MergePieceReply reply;
  if (*next < blocks_in(kFileSizeMax, job.window.block_size)) reply.next = *next;
  co_return reply;
}

/// The result holds only until the next co_await.
Result<void> LayerMerger::check(const Job& job) const {
  MENDFS_TRY_VOID(gate_.check_ready());
  MENDFS_TRY_VOID(node_.check_knows_list(job.layers.lists, range_));
  if (!node_.is_complete(range_)) return being_rebuilt();
  // Only this file waits for its last piece. The drops of other files may be what gives a holder room for that piece.
  for (std::uint32_t layer = 0; layer < job.layers.layer_count(); ++layer)
    if (std::ranges::contains(under_way_, job.layers.number_of(layer), &UnderWay::value_type::second))
      return Error{ErrorCode::Unavailable, "the last piece has not reached all replicas"};
  MENDFS_TRY_VOID(node_.admit_cuts(job.layers));
  // In a layer that was declared lost, an absent block reads as lost.
  const bool is_lost =
      node_.is_declared_lost(range_, job.source.inode) || node_.is_declared_lost(range_, job.other.inode);
  if (is_lost && job.moves()) return Error{ErrorCode::Io, "blocks of these layers were declared lost"};
  return {};
}

/// Returns the first block that may need work. If that is the job's first block, it also sets the job's window.
Task<Result<BlockIndex>> LayerMerger::find_work(Job* job) {
  const BlockIndex first = job->window.blocks.first;
  MENDFS_CO_TRY(const store::DataBlocks own, co_await list_layers(node_, &job->source, first, true));
  BlockIndex next = first_listed(own.runs, own.known_until);
  BlockIndex end = std::min(job->end, own.known_until);
  if (next > first && job->moves()) {
    MENDFS_CO_TRY(const BlockIndex elsewhere, co_await first_elsewhere(job));
    next = std::min(next, elsewhere);
  }
  if (next > first) co_return next;
  if (!job->is_downwards() && !job->window.is_beyond_limit) {
    MENDFS_CO_TRY(const store::DataBlocks cover, co_await list_layers(node_, &job->other, first, true));
    end = std::min(end, cover.known_until);
    const BlockIndex beyond = job->window.blocks.step.advance(first, job->count_until(job->end));
    if (!job->moves()) next = std::min(first_in_both(own, cover), beyond);
  }
  job->window.blocks.count = static_cast<std::uint32_t>(std::min(job->count_until(end), kMergeWindowMax));
  co_return job->window.blocks.count == 0 ? kNoBlock : next;
}

/// Returns the source's first block on any other holder. A record that has vanished here must not be left behind in the
/// layer that goes.
Task<Result<BlockIndex>> LayerMerger::first_elsewhere(const Job* job) {
  BlockIndex first = kNoBlock;
  for (const Slot holder : replicas_.slots()) {
    protocol::MapRequest request{job->source, job->window.blocks.first, true};
    const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
    auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
    if (!answer) co_return answer.error();
    const auto map = std::ranges::find(answer->reply.ranges, range_, &protocol::RangeMap::range);
    if (map == answer->reply.ranges.end()) co_return being_rebuilt();
    first = std::min(first, first_listed(map->data, map->known_until));
  }
  co_return first;
}

/// Returns the block at which the next piece begins.
Task<Result<BlockIndex>> LayerMerger::work(const Job* job) {
  MENDFS_CO_TRY(const std::vector<MergeView> views, co_await look(job));
  MENDFS_CO_TRY(MergePlan plan, plan_merge(job->window, views, versions_));
  if (plan.disputed) MENDFS_CO_TRY_VOID(co_await repair(job, *plan.disputed));
  if (!plan.copied.empty()) {
    MENDFS_CO_TRY(std::vector<Run> copies, co_await read(job, plan.copied));
    MENDFS_CO_TRY_VOID(co_await write(job, &job->other, std::move(copies)));
  }
  if (plan.copied.empty() && plan.dropped.empty()) co_return plan.next;
  const std::vector<Slot> others = replicas_.slots();
  MENDFS_CO_TRY_VOID(co_await sync_.sync_all(others));
  if (plan.dropped.empty()) co_return plan.next;
  std::vector<Run> drops(plan.dropped.size());
  for (std::size_t i = 0; i < drops.size(); ++i) {
    drops[i].header.kind = RunKind::Unwritten;
    drops[i].header.blocks = plan.dropped[i];
  }
  MENDFS_CO_TRY_VOID(co_await write(job, &job->source, std::move(drops)));
  co_await node_.store.free_dropped();
  co_return plan.next;
}

Task<Result<std::vector<MergeView>>> LayerMerger::look(const Job* job) {
  const BlockRun blocks = job->window.blocks;
  std::vector<Slot> holders = replicas_.slots();
  holders.insert(holders.begin(), node_.slot());
  std::vector<MergeView> views;
  for (const Slot holder : holders) {
    MergeView view;
    MENDFS_CO_TRY(view.source, co_await look_at(holder, &job->source, blocks));
    view.cover.runs.push_back(as_compared(blocks, protocol::BlockState::Absent, {}, 0));
    if (!job->is_downwards()) {
      MENDFS_CO_TRY(view.cover, co_await look_at(holder, &job->other, blocks));
    }
    const bool is_rebuilt = is_unknown(view.source) || is_unknown(view.cover);
    if (is_rebuilt && job->moves()) co_return being_rebuilt();
    // A holder that is being rebuilt does not hold up drops: it is no copy yet, and may need the space to become one.
    if (!is_rebuilt) views.push_back(std::move(view));
  }
  co_return views;
}

Task<Result<protocol::CheckedPart>> LayerMerger::look_at(Slot holder, const protocol::FileRef* layers,
                                                         BlockRun blocks) {
  protocol::CheckedPart seen;
  if (holder == node_.slot()) {
    co_await load_layers(node_, layers, blocks);
    MENDFS_CO_TRY(const std::vector<LayerPiece> pieces, find_in_layers(node_, *layers, blocks));
    for (const LayerPiece& found : pieces)
      seen.runs.push_back(as_compared(found.piece.blocks, found.piece.state, found.piece.version, found.layer));
    co_return seen;
  }
  protocol::ReadRequest request{*layers, {}};
  request.parts.push_back({protocol::ReadMode::Index, blocks});
  const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
  MENDFS_CO_TRY(auto answer, co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline));
  for (const protocol::ReadRun& run : answer.reply.runs)
    seen.runs.push_back(as_compared(run.blocks, run.state, run.version, run.layer));
  co_return seen;
}

/// Each holder fetches what it lacks of both layers. Fails with Unavailable if none fetched anything, or the piece
/// would be tried for ever.
Task<Result<void>> LayerMerger::repair(const Job* job, BlockRun blocks) {
  rare_branch<"layers: the holders differ about a block to merge">();
  std::uint64_t repaired = 0;
  for (const protocol::FileRef* layer : {&job->source, &job->other}) {
    MENDFS_CO_TRY(const RepairOutcome own, co_await repairer_.repair(layer->inode, range_, blocks, Finder()));
    repaired += own.repaired;
    for (const Slot holder : replicas_.slots()) {
      protocol::RepairRequest request{*layer, std::vector<BlockRun>(1, blocks)};
      const Time deadline = node_.env.loop.now() + timing::kForwardTimeout;
      auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
      if (!answer) co_return answer.error();
      repaired += answer->reply.repaired;
    }
  }
  if (repaired == 0) co_return Error{ErrorCode::Unavailable, "the replicas differ about a block"};
  co_return Result<void>();
}

/// Reads and verifies blocks of the source. Those that are damaged here are repaired first.
Task<Result<std::vector<Run>>> LayerMerger::read(const Job* job, std::vector<BlockRun> blocks) {
  const std::uint64_t limit = job->is_downwards() ? kEndless : job->limit;
  for (bool is_mended = false;; is_mended = true) {
    std::vector<store::ReadWish> wishes;
    wishes.reserve(blocks.size());
    for (const BlockRun& run : blocks) wishes.push_back({run, store::ReadWhat::VerifiedData, 0, limit});
    MENDFS_CO_TRY(auto found, node_.checked(co_await node_.store.read_all(job->source.inode, std::move(wishes))));
    std::vector<Run> runs;
    std::vector<BlockRun> bad;
    for (std::vector<store::ReadPiece>& pieces : found) {
      for (store::ReadPiece& piece : pieces) {
        if (piece.state == protocol::BlockState::Data || piece.state == protocol::BlockState::Hole)
          runs.push_back(run_to_move(std::move(piece)));
        else
          bad.push_back(protocol::blocks_from(piece.blocks, 0, Repairer::kBlocksMax));
      }
    }
    if (bad.empty()) co_return runs;
    rare_branch<"layers: a block to merge is damaged">();
    MENDFS_CO_TRY_VOID(check(*job));
    if (is_mended) co_return Error{ErrorCode::Io, "no good copy of a block can be had"};
    for (const BlockRun& run : bad)
      MENDFS_CO_TRY_VOID(co_await repairer_.repair(job->source.inode, range_, run, Finder()));
  }
}

/// Ends when all holders have the runs.
Task<Result<void>> LayerMerger::write(const Job* job, const protocol::FileRef* layer, std::vector<Run> runs) {
  MENDFS_CO_TRY_VOID(check(*job));
  // These writes use a session ID that no real session has. This bit tells it from the one that Rollback uses.
  constexpr std::uint64_t kOfMerges = std::uint64_t{1} << 32;
  protocol::WriteRequest request;
  request.id.session = {gate_.term(), kOfMerges | static_cast<std::uint64_t>(range_)};
  request.id.sequence = ++last_sequence_;
  request.answered_below = under_way_.empty() ? last_sequence_ : under_way_.begin()->first;
  request.file = *layer;
  std::shared_ptr<WriteOperation> operation = pending_.add(request.id);
  const Result<void> put = order_.put(operation, request, std::move(runs));
  if (!put) {
    pending_.finish(*operation, put.error());
    co_return put;
  }
  under_way_[last_sequence_] = layer->inode;
  scope_.spawn(commit(operation, last_sequence_));
  MENDFS_CO_TRY_VOID(co_await pending_.wait_for(std::move(operation)));
  co_return Result<void>();
}

Task<void> LayerMerger::commit(std::shared_ptr<WriteOperation> operation, std::uint64_t sequence) {
  co_await order_.commit(operation.get());
  under_way_.erase(sequence);
  protocol::WriteReply reply{operation->version, operation->positions, {}};
  pending_.finish(*operation, std::move(reply));
}

}  // namespace mendfs::replication
