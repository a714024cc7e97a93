#include "dataserver/replication/repair/old_blocks.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/rare.h"

namespace mendfs::replication {

using protocol::FileRef;

namespace {

OldBlock lost_block(const store::ReadPiece& piece) {
  OldBlock old;
  old.is_lost = true;
  old.cut = piece.cut;
  old.version = piece.version;
  return old;
}

}  // namespace

Task<Result<OldBlock>> OldBlocks::read(FileRef file, BlockRun block) {
  const std::vector<Layer> below = std::exchange(file.below, {});
  MENDFS_CO_TRY(OldBlock old, co_await read_layer(file, block));
  const std::uint64_t begin = block.first * file.layout.block_size;
  std::uint64_t limit = kEndless;
  std::vector<Version> versions;  // of the layers that were looked at
  bool has_met_drop = false;
  for (const Layer& layer : below) {
    limit = std::min(limit, layer.limit);
    if (!old.is_absent || limit <= begin) break;
    versions.emplace_back();
    const bool is_sure = node_.is_complete(range_) && !node_.is_declared_lost(range_, layer.number);
    if (is_sure && !node_.store.may_have(layer.number, block)) continue;
    file.inode = layer.number;
    file.cuts = layer.cuts;
    MENDFS_CO_TRY(const OldBlock lower, co_await read_layer(file, block));
    old.bytes = lower.bytes.slice(0, std::min<std::uint64_t>(lower.bytes.size(), limit - begin));
    old.is_lost = lower.is_lost;
    old.is_absent = lower.is_absent;
    versions.back() = lower.version;
    has_met_drop = has_met_drop || (lower.is_absent && !lower.version.is_zero());
  }
  // A merge may have moved the block up into a layer that was passed before.
  for (std::size_t i = 0; has_met_drop && i < versions.size(); ++i) {
    MENDFS_CO_TRY(const std::vector<store::Piece> now, node_.store.find(below[i].number, block));
    if (now.front().state != store::BlockState::Absent && now.front().version != versions[i]) {
      rare_branch<"layers: a merge moves a block that a write reads">();
      co_return Error{ErrorCode::Unavailable, "layers of the file are being merged"};
    }
  }
  co_return old;
}

Task<Result<OldBlock>> OldBlocks::read_layer(FileRef file, BlockRun block) {
  RepairOutcome mended;
  bool others_asked = false;
  Version committed = versions_.committed();  // when they were asked
  if (!node_.is_complete(range_)) {
    // What is here may be older than what a complete holder has.
    MENDFS_CO_TRY(mended, co_await repairer_.repair(file.inode, range_, block, Finder()));
    if (!mended.complete_answered)
      co_return Error{ErrorCode::Unavailable, "being rebuilt, and no complete replica answers"};
    others_asked = true;
  }
  for (;;) {
    MENDFS_CO_TRY(const std::vector<store::ReadPiece> pieces,
                  node_.checked(co_await node_.store.read(file.inode, block, store::ReadWhat::VerifiedData)));
    const store::ReadPiece& piece = pieces.front();
    if (piece.state != store::BlockState::Bad) {
      // Being rebuilt: what is here, or is not yet, is older than what the others have lost.
      if (piece.version < mended.newest_bad) co_return lost_block(piece);
      co_return of_piece(file, piece);
    }
    if (others_asked) co_return of_bad(file, piece, mended, committed);
    committed = versions_.committed();
    MENDFS_CO_TRY(mended, co_await repairer_.repair(file.inode, range_, block, Finder()));
    others_asked = true;
  }
}

/// Requires: the piece is not Bad.
OldBlock OldBlocks::of_piece(const FileRef& file, const store::ReadPiece& piece) const {
  const bool is_lost = piece.state == store::BlockState::Lost ||
                       (piece.state == store::BlockState::Absent && node_.is_declared_lost(range_, file.inode));
  if (is_lost) return lost_block(piece);
  OldBlock old;
  old.cut = piece.cut;
  old.version = piece.version;
  old.is_absent = piece.state == store::BlockState::Absent;
  if (piece.state != store::BlockState::Data) return old;
  old.bytes = Buffer::allocate(file.layout.block_size);
  std::size_t size = 0;
  for (const Buffer& part : piece.data) {
    const std::size_t fitting = std::min(part.size(), old.bytes.size() - size);
    if (fitting > 0) std::memcpy(old.bytes.writable().data() + size, part.data(), fitting);
    size += fitting;
  }
  old.bytes = old.bytes.slice(0, std::min<std::size_t>(piece.last_size, size));
  return old;
}

/// What to merge with when the copy here is damaged and no other holder has the version that the index names.
Result<OldBlock> OldBlocks::of_bad(const FileRef& file, const store::ReadPiece& bad, const RepairOutcome& mended,
                                   Version committed) const {
  if (bad.version > committed)
    return Error{ErrorCode::Unavailable, "the copy here is bad, and the other one may still be on its way"};
  if (!mended.all_answered)
    return Error{ErrorCode::Unavailable, "the copy here is bad, and another replica does not answer"};
  // What a complete holder never had was never acknowledged: its own version is right.
  for (const Run& run : mended.older) {
    if (run.header.kind == RunKind::Lost) break;
    rare_branch<"repair: an older copy stands in for a damaged block">();
    OldBlock old;
    old.cut = bad.cut;
    old.version = bad.version;
    const std::uint64_t limit = file.cuts.limit_for(run.header.cut);
    const std::uint64_t begin = run.header.blocks.first * file.layout.block_size;
    const std::uint64_t counting = limit > begin ? limit - begin : 0;
    old.is_absent = run.header.kind == RunKind::Unwritten || counting == 0;
    old.bytes = run.data.slice(0, std::min<std::uint64_t>(run.data.size(), counting));
    return old;
  }
  return lost_block(bad);
}

Result<bool> OldBlocks::is_unchanged(InodeNumber inode, const BlockRun& block, const OldBlock& old) const {
  MENDFS_TRY(std::vector<store::Piece> now, node_.store.find(inode, block));
  return now.front().cut == old.cut && now.front().version == old.version;
}

}  // namespace mendfs::replication
