#include "dataserver/replication/primary/retries.h"

#include <algorithm>
#include <utility>

#include "base/rare.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

/// A version of the same term was made from what the write left, whatever became of its record since. One of a later
/// term may have been made from blocks that had lost it, and one after a direct write from blocks that never had it.
bool has_it(store::BlockState state, Version stored, Version written, bool was_direct) {
  const bool is_intact = state == store::BlockState::Data || state == store::BlockState::Hole;
  if (was_direct) return is_intact && stored == written;
  return is_intact && stored.term == written.term && stored >= written;
}

}  // namespace

Task<Result<void>> Retries::ask_others(WriteId id) {
  for (Slot holder : node_.other_holders(range_)) {
    protocol::AskWriteRequest request;
    request.lists = node_.list_number(range_);
    request.id = id;
    request.range = range_;
    const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
    auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
    if (!answer) co_return Error{ErrorCode::Unavailable, answer.error().message};
    if (answer->reply.known) {
      rare_branch<"write: another holder knows a write that comes again">();
      window_.remember_seen(id, range_, answer->reply.version);
    }
  }
  co_return Result<void>();
}

Task<Result<bool>> Retries::is_everywhere(protocol::WriteRequest write, std::vector<BlockRun> blocks, Version version) {
  for (const BlockRun& run : blocks) {
    MENDFS_CO_TRY(std::vector<store::ReadPiece> pieces,
                  node_.checked(co_await node_.store.read(write.file.inode, run, store::ReadWhat::VerifiedDigests)));
    const bool is_here = std::all_of(pieces.begin(), pieces.end(), [&](const store::ReadPiece& piece) {
      return has_it(piece.state, piece.version, version, write.was_direct);
    });
    if (!is_here) {
      rare_branch<"write: the primary lacks blocks of a write that comes again">();
      co_return false;
    }
  }
  for (Slot holder : node_.other_holders(range_)) {
    protocol::FileRef file = write.file;
    std::vector<BlockRun> same_blocks = blocks;
    Result<bool> is_there = co_await is_at(holder, std::move(file), std::move(same_blocks), version);
    if (!is_there || !*is_there) co_return is_there;
  }
  co_return true;
}

Task<Result<bool>> Retries::is_at(Slot holder, protocol::FileRef file, std::vector<BlockRun> blocks, Version version) {
  protocol::ReadRequest request;
  request.file = std::move(file);
  request.file.below.clear();  // their versions say nothing of this write
  request.file.lists = std::max(request.file.lists, node_.list_number(range_));
  for (const BlockRun& run : blocks) request.parts.push_back({protocol::ReadMode::Digest, run});
  const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
  auto answer = co_await node_.channel(holder).call(std::move(request), std::vector<Buffer>(), deadline);
  if (answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown) co_return answer.error();
  if (!answer) co_return false;
  std::uint64_t asked = 0;
  for (const BlockRun& run : blocks) asked += run.count;
  std::uint64_t found = 0;
  for (const protocol::ReadRun& run : answer->reply.runs)
    if (has_it(run.state, run.version, version, false)) found += run.blocks.count;
  co_return found == asked;
}

}  // namespace mendfs::replication
