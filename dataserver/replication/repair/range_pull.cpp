#include "dataserver/replication/repair/range_pull.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "dataserver/replication/base/damage_log.h"
#include "dataserver/replication/base/incoming.h"
#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

constexpr std::uint32_t kRunsPerPage = 1024;
constexpr std::uint64_t kBatchSizeMax = 2u << 20;
constexpr std::size_t kBatchRunsMax = 256;
/// With kBatchSizeMax: 8 MiB in flight, whatever there is to pull.
constexpr std::size_t kBatchesInFlight = 4;
/// So many damaged runs wait for a holder that does not answer, while the rest is pulled.
constexpr std::size_t kDamagedWaitingMax = 1u << 16;

/// What one fetch may ask for at most of a run, from its block `begin` on.
RunHeader fetchable_part(const RunHeader& whole, std::uint32_t begin) {
  RunHeader part = whole;
  part.blocks.first = whole.blocks.at(begin);
  part.blocks.count = std::min(whole.blocks.count - begin, page_size(protocol::FetchRequest::kBlocksMax));
  if (begin + part.blocks.count < whole.blocks.count && whole.last_size != 0) part.last_size = whole.layout.block_size;
  return part;
}

/// Requires: the blocks come in order.
void add_block(std::vector<BlockRun>& runs, BlockIndex block, Striping step) {
  if (!runs.empty() && runs.back().at(runs.back().count) == block)
    ++runs.back().count;
  else
    runs.push_back({block, step, 1});
}

/// Returns the lost run for some blocks of `whole`. The run keeps the size of its last block, because the size of a
/// file may be recovered from that.
RunHeader lost_part(RunHeader whole, const BlockRun& blocks) {
  if (whole.last_size != 0 && blocks.last() != whole.blocks.last()) whole.last_size = whole.layout.block_size;
  whole.kind = RunKind::Lost;
  whole.blocks = blocks;
  return whole;
}

}  // namespace

bool RangePull::Batch::has_room_for(const RunHeader& header) const {
  return size + header.data_size() <= kBatchSizeMax && headers.size() < page_size(kBatchRunsMax) &&
         block_count + header.blocks.count <= protocol::FetchRequest::kBlocksMax;
}

void RangePull::Batch::add(RunHeader header) {
  size += header.data_size();
  block_count += header.blocks.count;
  headers.push_back(std::move(header));
}

Task<Result<bool>> RangePull::step() {
  const auto can_go_on = [this] { return !is_all_listed_ && damaged_.size() < kDamagedWaitingMax; };
  if (can_go_on()) MENDFS_CO_TRY_VOID(co_await pull_page());
  if (!awaits_a_holder_ || !can_go_on()) MENDFS_CO_TRY_VOID(co_await settle_damaged());
  if (awaits_a_holder_ && !can_go_on())
    co_return Error{ErrorCode::Unavailable, "the source is damaged, and another replica does not answer"};
  co_return std::exchange(is_all_listed_, false);
}

Task<Result<void>> RangePull::pull_page() {
  protocol::ListRequest request;
  request.lists = node_.list_number(range_);
  request.range = range_;
  request.above = above_;
  request.cursor = cursor_;
  request.run_count_max = page_size(kRunsPerPage);
  request.withdrawn = withdrawn_;
  request.only_cuts = only_cuts_;
  request.cuts_from = cuts_from_;
  const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
  MENDFS_CO_TRY(auto listed, co_await node_.channel(source_).call(std::move(request), std::vector<Buffer>(), deadline));
  const protocol::ListReply& page = listed.reply;
  for (const RunSummary& run : page.runs) co_await node_.store.load_index(run.header.inode, run.header.blocks);
  MENDFS_CO_TRY_VOID(record_answer(page));
  MENDFS_CO_TRY(std::vector<Batch> batches, lacking(page.runs));
  for (std::size_t begin = 0; begin < batches.size(); begin += kBatchesInFlight) {
    std::vector<Task<Result<void>>> pulls;
    for (std::size_t i = begin; i < std::min(begin + kBatchesInFlight, batches.size()); ++i)
      pulls.push_back(pull_batch(std::move(batches[i])));
    std::vector<Result<void>> pulled = co_await all_of(node_.env.loop, std::move(pulls));
    for (const Result<void>& result : pulled)
      if (!result) co_return result.error();
    // A rebuild may have been promised dead bytes, and would take the clients' space first. Writes do not wait for it.
    while (node_.store.is_compaction_behind() && node_.completeness(range_) == Completeness::Incomplete)
      co_await node_.store.wait_for_compaction();
    if (node_.completeness(range_) == Completeness::Incomplete) co_await node_.store.make_way_for_flush();
  }
  for (const RunSummary& run : page.runs) {
    blocks_listed_ += run.header.blocks.count;
    on_listed_(run);
  }
  cursor_ = page.cursor;
  is_all_listed_ = page.end && !only_cuts_;
  if (page.end && std::exchange(only_cuts_, false)) cursor_ = 0;
  co_return Result<void>();
}

void RangePull::skip_cuts(const CutsHeard& heard) {
  only_cuts_ = false;
  pages_ = cursor_ = 0;
  source_was_complete_ = true;
  generation_ = heard.generation;
  cuts_from_ = heard.position;
}

Result<void> RangePull::record_answer(const protocol::ListReply& reply) {
  const bool has_skipped_cuts = all_cuts_ && !only_cuts_;
  if ((pages_ > 0 || has_skipped_cuts) && reply.generation != generation_) {
    // Its positions mean nothing in another store.
    rare_branch<"pull: the source becomes another store">();
    pages_ = 0;
    cursor_ = 0;
    only_cuts_ = all_cuts_;
    blocks_listed_ = 0;
    source_was_complete_ = true;
    without_copy_.clear();
    damaged_.clear();
    return Error{ErrorCode::Unavailable, "the source of a rebuild has become another store"};
  }
  generation_ = reply.generation;
  if (pages_ == 0) watermark_ = reply.watermark;
  if (pages_ == 0 && only_cuts_) cuts_from_ = reply.position;
  pages_ += 1;
  source_was_complete_ = source_was_complete_ && reply.complete;
  source_is_complete_ = reply.complete;
  source_is_rebuilding_ = reply.rebuilding;
  source_has_hidden_ = source_has_hidden_ || reply.returned;
  lost_below_ = reply.lost_below;
  blocks_total_ = reply.blocks_total;
  for (const NumberPage& dead : reply.dead) MENDFS_TRY_VOID(node_.checked(node_.store.add_dead(dead)));
  return record_cuts(reply.cuts);
}

Result<void> RangePull::record_cuts(const std::vector<protocol::CutRecord>& cuts) const {
  MENDFS_TRY_VOID(node_.checked(node_.store.add_cuts(cuts)));
  return {};
}

Result<std::vector<RangePull::Batch>> RangePull::lacking(const std::vector<RunSummary>& listed) {
  std::vector<Batch> batches;
  for (const RunSummary& run : listed) {
    const RunHeader& header = run.header;
    MENDFS_TRY_VOID(check_listed(node_, range_, header));
    for (std::uint32_t begin = 0; begin < header.blocks.count;) {
      RunHeader part = fetchable_part(header, begin);
      begin += part.blocks.count;
      MENDFS_TRY(const bool is_needed, is_lacking(part));
      if (part.kind == RunKind::Lost) {
        RunHeader good = part;
        good.kind = RunKind::Data;
        MENDFS_TRY(const bool is_lost_here, is_lacking(good));
        if (is_lost_here) note_without_copy(part.inode, part.blocks);
      }
      if (!is_needed) continue;
      if (batches.empty() || !batches.back().has_room_for(part)) batches.emplace_back();
      batches.back().add(std::move(part));
    }
  }
  return batches;
}

/// Some block of the run is older or missing here.
Result<bool> RangePull::is_lacking(const RunHeader& header) const {
  MENDFS_TRY(std::vector<store::Piece> pieces, node_.store.find(header.inode, header.blocks));
  return std::any_of(pieces.begin(), pieces.end(), [&](const store::Piece& piece) {
    if (piece.cut != header.cut) return piece.cut < header.cut;
    if (piece.version != header.version) return piece.version < header.version;
    return piece.state == store::BlockState::Lost && header.kind != RunKind::Lost;
  });
}

Task<Result<void>> RangePull::pull_batch(Batch batch) {
  std::vector<protocol::FetchPart> parts;
  for (const RunHeader& header : batch.headers) parts.push_back({header.inode, header.blocks});
  std::vector<Run> runs;
  MENDFS_CO_TRY(const protocol::FetchReply reply, co_await fetch(source_, std::move(parts), &runs));
  // What was listed may be gone by now. If the source has lost it, it is no complete source any more.
  source_was_complete_ = source_was_complete_ && reply.complete;
  MENDFS_CO_TRY_VOID(store_runs(runs));
  for (const Run& run : runs) {
    blocks_pulled_ += run.header.blocks.count;
    on_pulled_(run);
  }
  for (const protocol::FetchMiss& miss : reply.misses)
    if (miss.state == protocol::BlockState::Bad) MENDFS_CO_TRY_VOID(note_damaged(batch, miss));
  co_return Result<void>();
}

/// The runs go to `runs`, verified and not stored yet.
Task<Result<protocol::FetchReply>> RangePull::fetch(Slot holder, std::vector<protocol::FetchPart> parts,
                                                    std::vector<Run>* runs) {
  protocol::FetchRequest request;
  request.lists = node_.list_number(range_);
  request.range = range_;
  request.parts = std::move(parts);
  const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
  MENDFS_CO_TRY(auto answer, co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline));
  // If blocks were cut off, the cut must be known here, or a reader that has not heard of it would get zeros.
  MENDFS_CO_TRY_VOID(record_cuts(answer.reply.cuts));
  MENDFS_CO_TRY(std::vector<Run> taken, take_runs(node_, range_, std::move(answer.reply.runs), answer.data));
  MENDFS_CO_TRY_VOID(verify_runs(taken));
  *runs = std::move(taken);
  co_return std::move(answer.reply);
}

Result<void> RangePull::note_damaged(const Batch& batch, const protocol::FetchMiss& miss) {
  auto listed = std::find_if(batch.headers.begin(), batch.headers.end(), [&](const RunHeader& header) {
    return header.inode == miss.part.inode && header.version == miss.version &&
           header.blocks.contains(miss.part.blocks.first);
  });
  if (listed == batch.headers.end()) return {};
  const bool keeps_older = unverifiable_ == Unverifiable::KeepOlder;
  // It has all that was ever acknowledged. A lost block here would hide that, also in the layers below.
  if (keeps_older && node_.is_complete(range_)) return {};
  std::vector<BlockRun> lacking;
  for (std::uint32_t i = 0; i < miss.part.blocks.count; ++i) {
    const BlockIndex block = miss.part.blocks.at(i);
    if (!listed->blocks.contains(block)) return {};
    MENDFS_TRY(std::vector<store::Piece> own, node_.store.find(listed->inode, BlockRun{block, listed->blocks.step, 1}));
    const bool has_some = own.front().state != store::BlockState::Absent;
    const bool has_as_new = own.front().version >= listed->version && own.front().cut >= listed->cut;
    if (has_as_new && own.front().state != store::BlockState::Lost) continue;
    note_without_copy(listed->inode, miss.part.blocks);
    if (!has_as_new && !(has_some && keeps_older)) add_block(lacking, block, listed->blocks.step);
  }
  for (const BlockRun& blocks : lacking) damaged_.push_back(lost_part(*listed, blocks));
  return {};
}

/// A mark of loss has the version of the damaged run, so it replaces older copies wherever it gets to. Therefore it is
/// made only when all other holders have answered. Until then the run stays in `damaged_`.
Task<Result<void>> RangePull::settle_damaged() {
  std::set<Slot> silent;
  std::vector<RunHeader> waiting;
  for (const RunHeader& damaged : damaged_) {
    if (!node_.holds(range_))
      co_return Error{ErrorCode::Unavailable, "this dataserver no longer holds the placement group"};
    std::set<BlockIndex> open;
    for (std::uint32_t i = 0; i < damaged.blocks.count; ++i) open.insert(damaged.blocks.at(i));
    for (const Slot holder : node_.other_holders(range_)) {
      if (holder == source_ || open.empty() || silent.contains(holder)) continue;
      const Result<void> taken = co_await take_from(holder, damaged.inode, damaged.blocks, &open);
      if (taken.code() == ErrorCode::Unavailable || taken.code() == ErrorCode::OutcomeUnknown)
        silent.insert(holder);
      else if (!taken && taken.code() != ErrorCode::Malformed)
        co_return taken;
    }
    if (!node_.holds(range_) || open.empty()) continue;
    if (silent.empty()) MENDFS_CO_TRY_VOID(mark_lost(damaged, open));
    if (!silent.empty()) waiting.push_back(damaged);
  }
  damaged_ = std::move(waiting);
  awaits_a_holder_ = !damaged_.empty();
  co_return Result<void>();
}

/// If the holder is complete, stores what it has of the blocks. Those that it has intact, or never had, leave `open`.
Task<Result<void>> RangePull::take_from(Slot holder, InodeNumber inode, BlockRun asked, std::set<BlockIndex>* open) {
  std::vector<protocol::FetchPart> parts;
  parts.push_back({inode, asked});
  std::vector<Run> runs;
  MENDFS_CO_TRY(const protocol::FetchReply reply, co_await fetch(holder, std::move(parts), &runs));
  if (!reply.complete) co_return Result<void>();
  std::erase_if(runs, [&](const Run& run) { return run.header.inode != inode || run.header.kind == RunKind::Lost; });
  MENDFS_CO_TRY_VOID(store_runs(runs));
  const auto close = [open](const BlockRun& blocks) {
    rare_branch<"pull: another holder stands in for blocks that are damaged at the source">();
    for (auto block = open->lower_bound(blocks.first); block != open->end() && blocks.contains(*block);)
      block = open->erase(block);
  };
  for (const Run& run : runs) {
    blocks_pulled_ += run.header.blocks.count;
    close(run.header.blocks);
  }
  for (const protocol::FetchMiss& miss : reply.misses)
    if (miss.state == protocol::BlockState::Absent) close(miss.part.blocks);
  co_return Result<void>();
}

Result<void> RangePull::mark_lost(const RunHeader& damaged, const std::set<BlockIndex>& blocks) {
  std::vector<BlockRun> runs;
  std::uint32_t count = 0;
  for (const BlockIndex block : blocks) {
    // It may have come since.
    MENDFS_TRY(std::vector<store::Piece> own, node_.store.find(damaged.inode, {block, damaged.blocks.step, 1}));
    if (own.front().version >= damaged.version && own.front().cut >= damaged.cut) continue;
    add_block(runs, block, damaged.blocks.step);
    ++count;
  }
  if (runs.empty()) return {};
  std::vector<Run> lost;
  for (const BlockRun& run : runs) {
    RunHeader& header = lost.emplace_back().header;
    header = lost_part(damaged, run);
    header.copy = node_.copy_of(range_, node_.slot());
  }
  node_.env.log.error(
      "blocks are lost unless another replica has them: the source is damaged inode={} first={} blocks={} source={}",
      damaged.inode, runs.front().first, count, source_);
  rare_branch<"pull: blocks that are damaged at the source are marked lost">();
  return store_runs(lost);
}

void RangePull::note_without_copy(InodeNumber inode, const BlockRun& blocks) {
  const bool is_noted = !without_copy_.empty() && without_copy_.back().inode == inode &&
                        without_copy_.back().blocks.first == blocks.first;
  if (!is_noted && without_copy_.size() < DamageLog::kCountMax) without_copy_.push_back({inode, blocks});
}

Result<void> RangePull::store_runs(const std::vector<Run>& runs) const {
  if (runs.empty()) return {};
  MENDFS_TRY_VOID(node_.checked(node_.store.append(runs, store::SpaceUse::Copies)));
  return {};
}

}  // namespace mendfs::replication
