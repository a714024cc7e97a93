#include "client/read/reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/rare.h"
#include "block/placement.h"
#include "client/base/retry.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// Spreads reads, and files, over the copies while neighbouring requests go to the same servers.
constexpr std::uint64_t kRotationBytes = 1u << 20;

/// To verify so much takes 30 us: what is short has its turn before it goes on.
constexpr std::size_t kLongToVerify = 64u << 10;
/// Less is verified in the time that it takes to wake another thread, and to be woken by it.
constexpr std::size_t kAsideSizeMin = 128u << 10;

}  // namespace

Task<Result<Buffer>> Reader::read(File file, std::uint64_t offset, std::uint32_t size) {
  return read(std::move(file), offset, size, Patience::UntilItCanBeHad);
}

Task<Result<Buffer>> Reader::read_at_once(File file, std::uint64_t offset, std::uint32_t size) {
  return read(std::move(file), offset, size, Patience::AtOnce);
}

Task<Result<Buffer>> Reader::read(File file, std::uint64_t offset, std::uint32_t size, Patience patience) {
  co_await auditor_.until_room();
  const Auditor::Reading reading(auditor_);
  // A write that is delivered while the servers are asked may be missing both from their answers and from the queue
  // afterwards, so what is queued now counts too.
  const QueuedPieces queued_before = file->writes().queued_pieces(offset, size);
  const std::uint64_t writes = file->writes().change_count();
  Task<Result<Gather>> work =
      patience == Patience::AtOnce ? gather_at_once(file, offset, size) : gather(file, offset, size);
  MENDFS_CO_TRY(const Gather blocks, co_await std::move(work));
  counters_.verified += blocks->count();
  auditor_.check(file, *blocks, writes);

  Buffer bytes = blocks->bytes().slice(offset - blocks->first() * blocks->file().layout.block_size, size);
  const QueuedPieces queued_now = file->writes().queued_pieces(offset, size);
  if (queued_before.pieces.empty() && queued_now.pieces.empty()) co_return bytes;
  Buffer merged = Buffer::copy_of(bytes);
  for (const QueuedPieces* queued : {&queued_before, &queued_now})
    for (const auto& [range, piece] : queued->pieces)
      scatter(piece.data, {range, piece.begin, piece.end}, offset, merged.writable(), queued->layout);
  co_return merged;
}

/// The blocks that contain these bytes, as the file is known now.
Reader::Gather Reader::begin(const OpenFile& file, std::uint64_t offset, std::uint32_t size) const {
  const std::uint64_t block_size = file.layout().block_size;
  const BlockIndex first = offset / block_size;
  const auto count = static_cast<std::uint32_t>((offset + size - 1) / block_size - first + 1);
  return std::make_shared<ReadGather>(file.ref(), first, count, auditor_.sum, servers_.lists());
}

Task<Result<Reader::Gather>> Reader::gather_at_once(File file, std::uint64_t offset, std::uint32_t size) {
  Gather blocks = begin(*file, offset, size);
  MENDFS_CO_TRY_VOID(co_await run_rounds(file->inode, blocks, true));
  if (!blocks->is_served()) co_return Error{ErrorCode::Unavailable, "not all of it can be had now"};
  co_return blocks;
}

/// All blocks verified, asking again for as long as a good copy may come.
Task<Result<Reader::Gather>> Reader::gather(File file, std::uint64_t offset, std::uint32_t size) {
  Gather blocks = begin(*file, offset, size);
  std::vector<Slot> silent = servers_.slots_of(range_of(blocks->first(), file->layout()));
  Retry retry(loop_, &waits_, "read", file->inode, timeout_,
              [this, &silent](const std::string& reason) { return servers_.blame(silent, reason); });
  std::optional<ReadOrder::Waiting> waiting;
  bool only_quick = true;
  for (;;) {
    const Result<void> asked = co_await run_rounds(file->inode, blocks, only_quick);
    if (asked.code() == ErrorCode::Stale || asked.code() == ErrorCode::StaleHandle) {
      MENDFS_CO_TRY_VOID(co_await inodes_.refresh(file));
      // A server that was told of a move long ago may know no more than that the bytes are gone.
      const bool is_moved = !blocks->file().has_same_layers(file->ref());
      if (!is_moved && asked.code() == ErrorCode::StaleHandle) co_return asked.error();
      blocks = begin(*file, offset, size);
      if (is_moved) {
        rare_branch<"mount: a read finds that the file has other layers">();
        continue;
      }
      retry.failed(asked.error().message);
    } else if (!asked) {
      co_return asked.error();
    } else if (blocks->is_served()) {
      co_return blocks;
    } else if (blocks->is_failed()) {
      auditor_.mend_bad(file->inode, *blocks);
      co_return Error{ErrorCode::Io, "no good copy is left of a block"};
    } else {
      only_quick = false;
      if (!waiting) waiting.emplace(file->reads);
      silent = blocks->silent();
      retry.failed("a good copy may be there, but cannot be had now");
    }
    if (retry.is_over()) co_return Error{ErrorCode::Io, "no good copy could be had in time"};
    servers_.expect_new_lists();
    co_await retry.pause();
    if (blocks->lists() == servers_.lists()) {
      blocks->forget_silent();
    } else {
      // Others may have the copies now.
      rare_branch<"mount: the holders change while a read waits">();
      blocks = begin(*file, offset, size);
      retry.worked();
    }
  }
}

/// Asks until there is nobody left who could know. Stale, StaleHandle: the file's attributes are old.
Task<Result<void>> Reader::run_rounds(InodeNumber inode, Gather gather, bool only_quick) {
  if (servers_.has_ended(range_of(gather->first(), gather->file().layout)))
    co_return Error{ErrorCode::StaleHandle, "the file is gone"};
  const Layout& layout = gather->file().layout;
  // Within one round of stripes, a server gives all the neighbouring ones that it has. They lie together in its log.
  const std::uint64_t round_size = layout.stripe_size() * layout.slot_count;
  const std::uint64_t rotation = inode + gather->first() * layout.block_size / std::max(kRotationBytes, round_size);
  for (;;) {
    std::vector<SlotBlocks> requests = gather->next_round(
        [&](Slot slot) { return only_quick ? servers_.is_quick(slot) : !servers_.is_down(slot); }, rotation);
    if (requests.empty()) co_return Result<void>{};
    std::vector<Task<Result<void>>> tasks;
    for (SlotBlocks& request : requests) tasks.push_back(ask(gather, std::move(request)));
    const std::vector<Result<void>> answers = co_await all_of(loop_, std::move(tasks));
    for (const Result<void>& answer : answers)
      if (!answer) co_return answer;
  }
}

Task<Result<void>> Reader::ask(Gather gather, SlotBlocks request) {
  protocol::ReadRequest message{gather->file(), {}};
  for (const BlockRun& run : request.blocks) {
    const bool is_listed = message.parts.size() + request.listed_count >= request.blocks.size();
    message.parts.push_back({is_listed ? protocol::ReadMode::Index : protocol::ReadMode::Data, run});
  }
  const Time deadline = loop_.now() + timing::kReadHedgeAfter;
  auto answer = co_await servers_.call(request.slot, std::move(message), {}, deadline);
  if (answer) {
    auto parts = gather->accept(request, answer->reply, answer->data);
    if (!parts) {
      log_.error("read refused server={} error=\"{}\"", request.slot, parts.error().message);
      co_return Result<void>{};
    }
    if (verifiers_ != nullptr && answer->data.size() >= kAsideSizeMin)
      co_await verify_aside(gather, std::move(*answer), std::move(*parts));
    else
      co_await verify_here(gather, std::move(*parts));
    co_return Result<void>{};
  }
  gather->refuse(request);
  if (answer.code() == ErrorCode::Stale || answer.code() == ErrorCode::StaleHandle) co_return answer.error();
  ++counters_.hedged;
  // A call also ends so when its server leaves any list. The copies of a slow server are not checked for a while.
  if (answer.code() == ErrorCode::OutcomeUnknown && loop_.now() >= deadline) servers_.record_slow(request.slot);
  co_return Result<void>{};
}

Task<void> Reader::verify_here(Gather gather, std::vector<ReadGather::Part> parts) {
  std::size_t in_this_turn = 0;
  for (const ReadGather::Part& part : parts) {
    in_this_turn += part.data.size();
    if (in_this_turn >= kLongToVerify) {
      co_await turn_for_long(loop_);
      in_this_turn = 0;
    }
    gather->take(part, gather->verify(part));
  }
}

/// The parts look at the answer, whose digests and bytes stay where they are when it is moved.
Task<void> Reader::verify_aside(Gather gather, Answer answer, std::vector<ReadGather::Part> parts) {
  // It owns all that it touches: it goes on if the read is given up.
  struct Job {
    Gather gather;
    Answer answer;
    std::vector<ReadGather::Part> parts;
    std::vector<ReadGather::Verdict> verdicts;
  };
  const auto job = std::make_shared<Job>();
  job->gather = std::move(gather);
  job->answer = std::move(answer);
  job->parts = std::move(parts);
  auto done = make_promise<Unit>(loop_);
  verifiers_->run(
      [job] {
        for (const ReadGather::Part& part : job->parts) job->verdicts.push_back(job->gather->verify(part));
      },
      [promise = done.first] { promise.set({}); });
  (void)co_await done.second;
  for (std::size_t i = 0; i < job->parts.size(); ++i) job->gather->take(job->parts[i], job->verdicts[i]);
}

}  // namespace mendfs::client
