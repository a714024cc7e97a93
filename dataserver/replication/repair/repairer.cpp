#include "dataserver/replication/repair/repairer.h"

#include <algorithm>
#include <compare>
#include <tuple>
#include <utility>

#include "base/page_size.h"
#include "dataserver/replication/base/incoming.h"
#include "dataserver/replication/base/layer_view.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

// Of one Fetch.
constexpr std::uint32_t kChunkBlocks = 2048;

/// Whether a copy found elsewhere replaces what this server has of the block.
bool replaces(const RunHeader& theirs, const store::ReadPiece& own) {
  if (theirs.cut != own.cut) return theirs.cut > own.cut;
  if (theirs.version != own.version) return theirs.version > own.version;
  const bool own_is_good = own.state != store::BlockState::Bad && own.state != store::BlockState::Lost;
  return !own_is_good && theirs.kind != RunKind::Lost;
}

/// What was wrong with the copy here.
const char* name_of(store::BlockState state) {
  if (state == store::BlockState::Bad) return "damaged";
  return state == store::BlockState::Absent || state == store::BlockState::Lost ? "missing" : "old";
}

/// The piece that has the block; nullptr for a block that was not asked for.
const store::ReadPiece* piece_with(const std::vector<store::ReadPiece>& pieces, BlockIndex block) {
  auto found = std::find_if(pieces.begin(), pieces.end(),
                            [&](const store::ReadPiece& piece) { return piece.blocks.contains(block); });
  return found == pieces.end() ? nullptr : &*found;
}

}  // namespace

Task<Result<RepairOutcome>> Repairer::repair(InodeNumber inode, Range range, BlockRun blocks, Finder finder) {
  std::vector<BlockRun> parts;
  parts.push_back(blocks);
  const BlockMutex::Lock lock = co_await blocks_.lock(inode, std::move(parts));
  RepairOutcome outcome;
  DamageEvent event;
  event.inode = inode;
  event.finder = finder;
  event.found = node_.env.loop.wall_now();
  for (std::uint32_t begin = 0; begin < blocks.count; begin += page_size(kChunkBlocks)) {
    const BlockRun chunk{blocks.at(begin), blocks.step, std::min(page_size(kChunkBlocks), blocks.count - begin)};
    MENDFS_CO_TRY_VOID(co_await repair_chunk(range, chunk, event, &outcome));
  }
  co_return outcome;
}

Task<Result<std::uint64_t>> Repairer::repair_layers(protocol::FileRef file, BlockRun blocks, Finder finder) {
  const Range range = range_of(blocks.first, file.layout);
  std::uint64_t repaired = 0;
  for (std::uint32_t layer = 0, lowest = 0; layer <= lowest; ++layer) {
    MENDFS_CO_TRY(const RepairOutcome outcome, co_await repair(file.number_of(layer), range, blocks, finder));
    repaired += outcome.repaired;
    if (layer == file.below.size()) break;
    MENDFS_CO_TRY(const std::vector<LayerPiece> pieces, find_in_layers(node_, file, blocks));
    lowest = std::ranges::max(pieces, {}, &LayerPiece::layer).layer;
  }
  co_return repaired;
}

Task<Result<void>> Repairer::fetch_cuts(InodeNumber inode, Range range, BlockRun block) {
  for (const Slot holder : node_.other_holders(range)) {
    protocol::FetchRequest request;
    request.lists = node_.list_number(range);
    request.range = range;
    request.parts.push_back({inode, block});
    const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
    auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
    if (!answer || !answer->reply.complete) continue;
    MENDFS_CO_TRY_VOID(node_.checked(node_.store.add_cuts(answer->reply.cuts)));
    co_return Result<void>();
  }
  co_return Error{ErrorCode::Unavailable, "being rebuilt, and no complete replica answers"};
}

Task<Result<void>> Repairer::repair_chunk(Range range, BlockRun blocks, DamageEvent event, RepairOutcome* outcome) {
  const InodeNumber inode = event.inode;
  const Time begun = node_.env.loop.now();
  for (Slot holder : node_.other_holders(range)) {
    protocol::FetchRequest request;
    request.lists = node_.list_number(range);
    request.range = range;
    request.parts.push_back({inode, blocks});
    const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
    auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
    if (!answer) {
      outcome->all_answered = false;
      continue;
    }
    if (answer->reply.complete) outcome->complete_answered = true;
    for (const protocol::CutRecord& record : answer->reply.cuts) {
      if (record.inode != inode) continue;
      Result<store::Position> recorded = node_.store.add_cuts(record);
      if (!recorded) node_.stop_if_store_failed(recorded.error());
    }
    Result<std::vector<Run>> fetched = take_runs(node_, range, std::move(answer->reply.runs), answer->data);
    const Result<void> usable = fetched ? verify_runs(*fetched) : fetched.error();
    if (!usable) {
      node_.env.log.warn("a replica sent runs that cannot be used slot={} inode={} reason=\"{}\"", holder, inode,
                         usable.error().message);
      outcome->all_answered = false;
      continue;
    }
    // Looked at after the answer came: forwards may have mended it meanwhile.
    MENDFS_CO_TRY(std::vector<store::ReadPiece> own,
                  node_.checked(co_await node_.store.read(inode, blocks, store::ReadWhat::VerifiedDigests)));
    DamageEvent mended = event;
    MENDFS_CO_TRY_VOID(install(range, own, *fetched, holder, mended));
    outcome->repaired += mended.count;
    if (mended.count > 0) {
      mended.source = holder;
      mended.duration = (node_.env.loop.now() - begun).count();
      events_.add(std::move(mended));
    }
    if (!answer->reply.complete) continue;
    for (const protocol::FetchMiss& miss : answer->reply.misses)
      if (miss.state == protocol::BlockState::Bad) outcome->newest_bad = std::max(outcome->newest_bad, miss.version);
    keep_older(own, std::move(*fetched), answer->reply.misses, &outcome->older);
  }
  co_return co_await log_unmended(blocks, std::move(event), begun);
}

Task<Result<void>> Repairer::take_offer(protocol::OfferRequest offer, Buffer data, Slot source) {
  MENDFS_CO_TRY(std::vector<Run> runs, take_runs(node_, offer.range, std::move(offer.runs), data));
  std::uint64_t block_count = 0;
  for (const Run& run : runs) block_count += run.header.blocks.count;
  if (block_count > protocol::OfferRequest::kBlocksMax)
    co_return Error{ErrorCode::Malformed, "too many blocks in one offer"};
  MENDFS_CO_TRY_VOID(verify_runs(runs));
  for (const Run& run : runs) {
    const RunHeader& theirs = run.header;
    MENDFS_CO_TRY(std::vector<store::ReadPiece> own,
                  co_await node_.store.read(theirs.inode, theirs.blocks, store::ReadWhat::VerifiedDigests));
    MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(theirs.inode));
    // What else the former holder has may be out of date, or was never acknowledged. But of a range that was declared
    // lost, the newest that anybody has is what is left.
    const bool takes_newer = !known.deleted && node_.is_declared_lost(offer.range, theirs.inode);
    std::erase_if(own, [&](const store::ReadPiece& piece) {
      const auto order = std::tie(piece.cut, piece.version) <=> std::tie(theirs.cut, theirs.version);
      return takes_newer ? std::is_gt(order) : std::is_neq(order);
    });
    DamageEvent event;
    event.inode = theirs.inode;
    event.finder.how = "scrub";
    event.found = node_.env.loop.wall_now();
    event.source = source;
    MENDFS_CO_TRY_VOID(install(offer.range, own, {run}, source, event));
    if (event.count > 0) events_.add(std::move(event));
  }
  MENDFS_CO_TRY_VOID(co_await node_.sync(UINT64_MAX));
  co_return Result<void>();
}

/// Nobody has anything better now: either all is well here, or damage stays, perhaps beside blocks that were mended.
Task<Result<void>> Repairer::log_unmended(BlockRun blocks, DamageEvent event, Time begun) {
  MENDFS_CO_TRY(const std::vector<store::ReadPiece> own,
                co_await node_.store.read(event.inode, blocks, store::ReadWhat::VerifiedDigests));
  for (const store::ReadPiece& piece : own) {
    if (piece.state != store::BlockState::Bad && piece.state != store::BlockState::Lost) continue;
    if (event.count == 0) {
      event.first = piece.blocks.first;
      event.what = name_of(piece.state);
    }
    event.count += piece.blocks.count;
  }
  if (event.count == 0) co_return Result<void>();
  event.duration = (node_.env.loop.now() - begun).count();
  events_.add(std::move(event));
  co_return Result<void>();
}

void Repairer::keep_older(const std::vector<store::ReadPiece>& own, std::vector<Run> fetched,
                          const std::vector<protocol::FetchMiss>& misses, std::vector<Run>* older) {
  for (const protocol::FetchMiss& miss : misses) {
    if (miss.state != protocol::BlockState::Absent) continue;
    Run nothing;
    nothing.header.kind = RunKind::Unwritten;
    nothing.header.blocks = miss.part.blocks;
    fetched.push_back(std::move(nothing));
  }
  for (Run& run : fetched) {
    const store::ReadPiece* piece = piece_with(own, run.header.blocks.first);
    if (piece != nullptr && piece->state == store::BlockState::Bad && !replaces(run.header, *piece))
      older->push_back(std::move(run));
  }
}

Result<void> Repairer::install(Range range, const std::vector<store::ReadPiece>& own, const std::vector<Run>& fetched,
                               Slot source, DamageEvent& event) {
  // What is above the newest version seen here was never forwarded yet: it is on its way, and no fault.
  const Version newest_before = node_.store.newest(range);
  std::vector<Run> better;
  for (const Run& run : fetched) {
    const BlockRun& blocks = run.header.blocks;
    if (run.header.inode != event.inode) return Error{ErrorCode::Malformed, "runs of another file than was asked for"};
    std::uint32_t begin = 0;
    while (begin < blocks.count) {
      std::uint32_t end = begin;
      for (; end < blocks.count; ++end) {
        const store::ReadPiece* piece = piece_with(own, blocks.at(end));
        if (piece == nullptr || !replaces(run.header, *piece)) break;
        if (piece->state != store::BlockState::Bad && run.header.version > newest_before) continue;
        if (event.count++ > 0) continue;
        event.first = blocks.at(end);
        event.what = name_of(piece->state);
      }
      if (end > begin) better.push_back(part_of(run, begin, end));
      begin = end + 1;
    }
  }
  if (better.empty()) return {};
  MENDFS_TRY_VOID(node_.checked(node_.store.append(better, store::SpaceUse::Copies)));
  for (const Run& run : better) on_installed_(range, run, source);
  node_.blocks_mended += event.count;
  if (event.count > 0)
    node_.env.log.info("repaired blocks={} inode={} first={}", event.count, event.inode, event.first);
  return {};
}

}  // namespace mendfs::replication
