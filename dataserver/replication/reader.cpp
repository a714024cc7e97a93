#include "dataserver/replication/reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "block/checksum.h"
#include "block/copy_sum.h"
#include "dataserver/replication/base/layer_view.h"
#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

using protocol::AuditRequest;
using protocol::BlockState;
using protocol::FetchRequest;
using protocol::ListRequest;
using protocol::MapRequest;
using protocol::ReadRequest;
using protocol::Served;

/// Digests of so many blocks fit into a frame's header.
constexpr std::uint64_t kReadBlocksMax = 1u << 16;
/// Of all files together: their bytes are in memory at the same time.
constexpr std::uint64_t kAuditBlocksMax = 1u << 14;
constexpr std::uint32_t kListRunsMax = 4096;
/// A fetch reads so many parts at once, to keep the disk busy while others are verified. Each may hold a segment open.
constexpr std::size_t kPartsAtOnce = 16;

Result<void> check_source(const Node& node, const Licence& licence, std::uint64_t lists, Range range) {
  MENDFS_TRY_VOID(node.check_lists(lists));
  if (!node.holds(range)) return Error{ErrorCode::Unavailable, "this dataserver holds no copy of the placement group"};
  return node.is_complete(range) ? licence.check_was_granted() : Result<void>();
}

/// Without a free byte, or without a metaserver, a store records no cuts. It can still be read.
bool has_left_unrecorded(const Result<void>& admitted) {
  return admitted.code() == ErrorCode::NoSpace || admitted.code() == ErrorCode::Unavailable;
}

/// For those who only ask where bytes are. The view through the layers heeds cuts that are not recorded.
Result<void> admit_cuts_to_look(Node& node, const protocol::FileRef& file) {
  const Result<void> admitted = node.admit_cuts(file);
  return has_left_unrecorded(admitted) ? Result<void>() : admitted;
}

/// The range was declared lost when some layer of the file was there.
bool has_lost(const Node& node, const protocol::FileRef& file, Range range) {
  for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer)
    if (node.is_declared_lost(range, file.number_of(layer))) return true;
  return false;
}

store::ReadWhat what_of(protocol::ReadMode mode) {
  if (mode == protocol::ReadMode::Index) return store::ReadWhat::States;
  return mode == protocol::ReadMode::Data ? store::ReadWhat::Data : store::ReadWhat::VerifiedDigests;
}

/// The piece ends after `size` bytes, and its last block is filled up with zeros. Requires: its data is verified.
void keep_front(store::ReadPiece& piece, std::uint64_t size, std::uint32_t block_size) {
  piece.blocks.count = static_cast<std::uint32_t>((size + block_size - 1) / block_size);
  if (piece.state != BlockState::Data) return;
  Buffer kept = Buffer::allocate(std::size_t{piece.blocks.count} * block_size);
  std::memset(kept.writable().data(), 0, kept.size());
  std::uint64_t done = 0;
  for (const Buffer& bytes : piece.data) {
    const std::uint64_t count = std::min<std::uint64_t>(bytes.size(), size - done);
    std::copy_n(bytes.data(), count, kept.writable().data() + done);
    done += count;
  }
  piece.digests = digests_of(kept, block_size);
  piece.data = {kept};
}

/// As the store would have answered, had it known the file's cuts. Requires: the pieces were read as VerifiedData.
std::vector<store::ReadPiece> with_cuts(std::vector<store::ReadPiece> pieces, const protocol::FileRef& file,
                                        protocol::ReadMode mode) {
  const std::uint32_t block_size = file.layout.block_size;
  std::vector<store::ReadPiece> seen;
  rare_branch<"read: a full store cannot record the cuts of a read">();
  for (store::ReadPiece& piece : pieces) {
    const BlockRun all = piece.blocks;
    const std::uint64_t limit = piece.state == BlockState::Absent ? UINT64_MAX : file.cuts.limit_for(piece.cut);
    std::uint64_t size = 0;
    for (std::uint32_t i = 0; i < all.count && all.at(i) * block_size < limit; ++i)
      size += std::min<std::uint64_t>(block_size, limit - all.at(i) * block_size);
    if (size < std::uint64_t{all.count} * block_size) keep_front(piece, size, block_size);
    if (mode != protocol::ReadMode::Data) piece.data.clear();
    const std::uint32_t kept = piece.blocks.count;
    if (kept > 0) seen.push_back(std::move(piece));
    if (kept < all.count) seen.emplace_back().blocks = {all.at(kept), all.step, all.count - kept};
  }
  return seen;
}

/// Takes blocks off the front of buffers that hold them one after another; a block may lie in two.
class BlockWalk {
 public:
  BlockWalk(const std::vector<Buffer>& buffers, std::uint32_t block_size)
      : next_(buffers.begin()), block_(block_size) {}

  /// Valid until the next call.
  ByteView next() {
    if (next_->size() - done_ >= block_.size()) return take(block_.size());
    for (std::size_t filled = 0; filled < block_.size();) {
      const ByteView part = take(std::min(block_.size() - filled, next_->size() - done_));
      std::memcpy(block_.data() + filled, part.data(), part.size());
      filled += part.size();
    }
    return block_;
  }

 private:
  ByteView take(std::size_t size) {
    const ByteView part = next_->view().subspan(done_, size);
    done_ += size;
    if (done_ == next_->size()) {
      ++next_;
      done_ = 0;
    }
    return part;
  }

  std::vector<Buffer>::const_iterator next_;
  std::size_t done_ = 0;
  std::vector<std::byte> block_;
};

std::vector<protocol::AuditRun> summed_up(const Served<ReadRequest>& answer, std::uint32_t block_size,
                                          const CopySum& sum) {
  std::vector<protocol::AuditRun> runs;
  BlockWalk blocks(answer.data, block_size);
  for (const protocol::ReadRun& run : answer.reply.runs) {
    protocol::AuditRun& summed = runs.emplace_back();
    summed.part = run.part;
    summed.blocks = run.blocks;
    summed.state = run.state;
    summed.version = run.version;
    summed.layer = run.layer;
    summed.sums.reserve(run.digests.size());
    for (const Digest& digest : run.digests) summed.sums.push_back(sum.of(blocks.next(), digest));
  }
  return runs;
}

}  // namespace

Completeness Reader::completeness_for(protocol::Role caller, Range range) const {
  const Completeness completeness = node_.completeness(range);
  const HolderList* list = node_.list(range);
  const bool may_know =
      caller != protocol::Role::Client || list == nullptr || licence_.may_read(*list, node_.env.loop.now());
  return may_know || completeness == Completeness::NoSource ? completeness : Completeness::Incomplete;
}

protocol::ServedTask<ReadRequest> Reader::read(ReadRequest request, protocol::Role caller) {
  MENDFS_CO_TRY_VOID(node_.check_file(request.file));
  std::uint64_t block_count = 0;
  std::uint64_t data_size = 0;
  std::size_t elsewhere_count = 0;
  for (const protocol::ReadPart& part : request.parts) {
    // A range that has gone to others is answered as unknown, so that the copies of the rest are still checked.
    const Result<Range> held = node_.check_blocks(request.file, part.blocks);
    if (!held && (held.code() != ErrorCode::Unavailable || ++elsewhere_count == request.parts.size()))
      co_return held.error();
    block_count += part.blocks.count;
    if (part.mode == protocol::ReadMode::Data)
      data_size += std::uint64_t{part.blocks.count} * request.file.layout.block_size;
  }
  if (block_count > kReadBlocksMax || data_size > kFrameDataSizeMax)
    co_return Error{ErrorCode::Malformed, "a read of more than fits into one answer"};
  const bool is_plain = request.file.below.empty();
  for (const protocol::ReadPart& part : request.parts) {
    Task<void> loading = is_plain ? node_.store.load_index(request.file.inode, part.blocks)
                                  : load_layers(node_, &request.file, part.blocks);
    co_await std::move(loading);
  }
  // Until the index is asked nothing waits: what is absent there is so only if the range was complete at that moment.
  const Result<void> admitted = node_.admit_cuts(request.file);
  // The cuts that it cannot record count for this read.
  if (!admitted && !has_left_unrecorded(admitted)) co_return admitted.error();
  const bool lacks_cuts = !admitted && is_plain;
  std::vector<Completeness> before;
  std::vector<store::ReadWish> wishes;
  for (const protocol::ReadPart& part : request.parts) {
    const Range range = range_of(part.blocks.first, request.file.layout);
    before.push_back(node_.holds(range) ? completeness_for(caller, range) : Completeness::Incomplete);
    if (before.back() != Completeness::Complete) continue;
    wishes.push_back({part.blocks, lacks_cuts ? store::ReadWhat::VerifiedData : what_of(part.mode)});
  }
  auto reading = is_plain ? node_.store.read_all(request.file.inode, std::move(wishes))
                          : read_layers(node_, &request.file, std::move(wishes));
  MENDFS_CO_TRY(std::vector<std::vector<store::ReadPiece>> found, node_.checked(co_await std::move(reading)));
  Served<ReadRequest> answer;
  auto pieces = found.begin();
  for (std::uint32_t i = 0; i < request.parts.size(); ++i) {
    const protocol::ReadPart& part = request.parts[i];
    if (before[i] == Completeness::Complete) {
      if (lacks_cuts) *pieces = with_cuts(std::move(*pieces), request.file, part.mode);
      add_part(request.file, i, part, std::move(*pieces++), &answer);
      continue;
    }
    protocol::ReadRun run;
    run.part = i;
    run.blocks = part.blocks;
    run.state = before[i] == Completeness::NoSource ? BlockState::Lost : BlockState::Unknown;
    answer.reply.runs.push_back(std::move(run));
  }
  co_return answer;
}

void Reader::add_part(const protocol::FileRef& file, std::uint32_t index, const protocol::ReadPart& part,
                      std::vector<store::ReadPiece> pieces, protocol::Served<ReadRequest>* answer) const {
  const bool absent_is_lost =
      file.below.empty() && node_.is_declared_lost(range_of(part.blocks.first, file.layout), file.inode);
  for (store::ReadPiece& piece : pieces) {
    protocol::ReadRun run;
    run.part = index;
    run.blocks = piece.blocks;
    run.state = piece.state == BlockState::Absent && absent_is_lost ? BlockState::Lost : piece.state;
    run.version = piece.version;
    run.layer = piece.layer;
    if (part.mode != protocol::ReadMode::Index) run.digests = std::move(piece.digests);
    answer->reply.runs.push_back(std::move(run));
    for (Buffer& bytes : piece.data) answer->data.push_back(std::move(bytes));
  }
}

protocol::ServedTask<AuditRequest> Reader::audit(AuditRequest request) {
  std::uint64_t block_count = 0;
  for (const protocol::AuditFile& file : request.files)
    for (const BlockRun& run : file.blocks) block_count += run.count;
  if (block_count > kAuditBlocksMax) co_return Error{ErrorCode::Malformed, "an audit of too many blocks at once"};
  std::vector<protocol::ServedTask<ReadRequest>> reads;
  std::vector<std::uint32_t> block_sizes;
  for (protocol::AuditFile& file : request.files) {
    block_sizes.push_back(file.file.layout.block_size);
    ReadRequest one{std::move(file.file), {}};
    for (const BlockRun& run : file.blocks) one.parts.push_back({protocol::ReadMode::Data, run});
    reads.push_back(read(std::move(one), protocol::Role::Client));
  }
  std::vector<Result<Served<ReadRequest>>> answers = co_await all_of(node_.env.loop, std::move(reads));
  Served<AuditRequest> served;
  const CopySum sum(request.seed);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    // Only what is no longer here as it was read is passed over. Any other refusal is a check that was not made.
    const ErrorCode code = answers[i].code();
    const bool is_gone = code == ErrorCode::Stale || code == ErrorCode::StaleHandle || code == ErrorCode::Unavailable;
    if (!answers[i] && !is_gone) co_return answers[i].error();
    protocol::AuditAnswer& file = served.reply.files.emplace_back();
    file.is_known = answers[i].ok();
    if (answers[i]) file.runs = summed_up(*answers[i], block_sizes[i], sum);
  }
  co_return served;
}

protocol::ServedTask<MapRequest> Reader::map(MapRequest request) {
  MENDFS_CO_TRY_VOID(node_.check_file(request.file));
  const Layout layout = request.file.layout;
  if (request.first > kFileSizeMax / layout.block_size)
    co_return Error{ErrorCode::Malformed, "a map of blocks beyond the largest file"};
  Served<MapRequest> answer;
  for (const Range range : node_.ranges()) {
    if (ring_index(range) != ring_index(layout.ring)) continue;
    const BlockIndex first = first_in_range(request.first, range, layout);
    MENDFS_CO_TRY_VOID(admit_cuts_to_look(node_, request.file));
    const auto is_complete = [&] { return completeness_for(protocol::Role::Client, range) == Completeness::Complete; };
    const bool was_complete = is_complete();
    MENDFS_CO_TRY(store::DataBlocks found,
                  node_.checked(co_await list_layers(node_, &request.file, first, request.with_holes)));
    // The file may have been moved while the index was loaded, and looks empty then.
    MENDFS_CO_TRY_VOID(admit_cuts_to_look(node_, request.file));
    // The store waits for nothing once it looks, so what it has not found is absent if the range is complete now.
    // Between two layers it has waited, so with those the range must have been complete before, too.
    if (is_complete() && (was_complete || request.file.below.empty()) && !has_lost(node_, request.file, range))
      answer.reply.ranges.push_back({range, std::move(found.runs), found.known_until});
  }
  co_return answer;
}

Result<std::uint64_t> Reader::extent(const protocol::FileRef& file) {
  MENDFS_TRY_VOID(node_.check_file(file));
  // A cut that this server has not heard of ends its data too. What it knows better, the metaserver will ask again.
  const Result<void> admitted = admit_cuts_to_look(node_, file);
  MENDFS_TRY(const store::FileCuts known, node_.store.cuts(file.inode));
  const bool is_elsewhere = known.moved_to.number != 0 || (!file.below.empty() && !known.deleted);
  if (!admitted && (is_elsewhere || (admitted.code() != ErrorCode::Stale && admitted.code() != ErrorCode::StaleHandle)))
    return admitted.error();
  return extent_of_layers(node_, file);
}

Result<std::uint64_t> Reader::first_gap(const protocol::FileRef& file, std::uint64_t from) const {
  MENDFS_TRY_VOID(node_.check_file(file));
  if (from > kFileSizeMax) return Error{ErrorCode::Malformed, "a size beyond the largest file"};
  std::uint64_t first = UINT64_MAX;
  for (const Range range : all_ranges(file.layout)) {
    if (!node_.holds(range)) continue;
    // Where another holder is complete, that one answers. A restore must not wait for space: only its end lets
    // people delete files.
    const bool is_catching_up = node_.completeness(range) == Completeness::Behind && !node_.has_returned(range) &&
                                !node_.waits_for_space(range);
    if (is_catching_up || !licence_.may_read(*node_.list(range), node_.env.loop.now()))
      return Error{ErrorCode::Unavailable, "this dataserver does not know yet what it lacks"};
    // Where a range was lost, unknown blocks read as lost, not as zeros.
    if (!node_.is_complete(range) || has_lost(node_, file, range)) continue;
    MENDFS_TRY(const std::uint64_t gap, first_gap_of_layers(node_, file, range, from));
    first = std::min(first, gap);
  }
  return first;
}

/// A pull has several fetches in flight, each for a stretch of the log. Side by side, they would make a hard disk seek
/// for each record. A repair asks for one part, and does not wait for them.
protocol::ServedTask<FetchRequest> Reader::fetch(FetchRequest request, bool do_writes_wait) {
  if (request.parts.size() <= 1 || do_writes_wait) co_return co_await fetch_now(std::move(request));
  const Time given_up = node_.env.loop.now() + timing::kPeerCallTimeout;
  const Mutex::Lock lock = co_await fetching_.lock();
  // Its caller is asking again by now. To serve both would make each later fetch too late as well.
  if (node_.env.loop.now() >= given_up) co_return Error{ErrorCode::Unavailable, "too many fetches wait for this disk"};
  co_return co_await fetch_now(std::move(request));
}

protocol::ServedTask<FetchRequest> Reader::fetch_now(FetchRequest request) {
  MENDFS_CO_TRY_VOID(check_source(node_, licence_, request.lists, request.range));
  std::uint64_t block_count = 0;
  for (const protocol::FetchPart& part : request.parts) {
    if (part.blocks.count == 0 || !part.blocks.step.is_valid() ||
        part.blocks.step.columns() != node_.column_count(request.range))
      co_return Error{ErrorCode::Malformed, "a fetch of impossible blocks"};
    block_count += part.blocks.count;
  }
  if (block_count > FetchRequest::kBlocksMax)
    co_return Error{ErrorCode::Malformed, "a fetch of more than fits into one answer"};
  Served<FetchRequest> answer;
  // This is noted before the reads. A replica that becomes complete during them may have lacked some of the blocks.
  answer.reply.complete = node_.is_complete(request.range);
  std::size_t size = 0;
  for (std::size_t begin = 0; begin < request.parts.size(); begin += page_size(kPartsAtOnce)) {
    const std::size_t count = std::min(page_size(kPartsAtOnce), request.parts.size() - begin);
    std::vector<Task<Result<store::Fetched>>> reads;
    reads.reserve(count);
    for (std::size_t i = begin; i < begin + count; ++i)
      reads.push_back(node_.store.fetch(request.parts[i].inode, request.parts[i].blocks));
    std::vector<Result<store::Fetched>> fetched = co_await all_of(node_.env.loop, std::move(reads));
    for (std::size_t i = 0; i < count; ++i) {
      if (!fetched[i]) node_.stop_if_store_failed(fetched[i].error());
      if (!fetched[i]) co_return fetched[i].error();
      for (const Run& run : fetched[i]->runs) size += run.data.size();
      MENDFS_CO_TRY_VOID(add_fetched(request.range, request.parts[begin + i].inode, std::move(*fetched[i]), &answer));
    }
    if (size > kFrameDataSizeMax) co_return Error{ErrorCode::Malformed, "a fetch of more than fits into one answer"};
  }
  co_return answer;
}

Result<void> Reader::add_fetched(Range range, InodeNumber inode, store::Fetched fetched,
                                 Served<FetchRequest>* answer) const {
  protocol::FetchReply& reply = answer->reply;
  for (Run& run : fetched.runs) {
    if (node_.is_in_doubt(range, run.header.version)) {
      rare_branch<"pull: a fetch meets a run that is in doubt">();
      reply.misses.push_back({{inode, run.header.blocks}, BlockState::Unknown, {}});
      continue;
    }
    reply.runs.push_back({std::move(run.header), std::move(run.digests)});
    if (!run.data.empty()) answer->data.push_back(std::move(run.data));
  }
  for (const store::FetchMiss& miss : fetched.misses) {
    const bool unknown = miss.state == BlockState::Absent && !reply.complete;
    reply.misses.push_back({{inode, miss.blocks}, unknown ? BlockState::Unknown : miss.state, miss.version});
  }
  MENDFS_TRY(store::FileCuts cuts, node_.store.cuts(inode));
  // The file may have been cut since its part before.
  if (!reply.cuts.empty() && reply.cuts.back().inode == inode) reply.cuts.pop_back();
  if (!cuts.is_empty()) reply.cuts.push_back(std::move(cuts));
  return {};
}

protocol::ServedTask<ListRequest> Reader::list(ListRequest request) {
  MENDFS_CO_TRY_VOID(check_source(node_, licence_, request.lists, request.range));
  const std::uint32_t run_count = std::clamp<std::uint32_t>(request.run_count_max, 1, page_size(kListRunsMax));
  // What comes here while the listing runs may not be in it.
  const bool was_complete = node_.is_complete(request.range);
  const Version watermark = node_.store.watermark(request.range);
  const store::Position position = node_.store.position();
  Task<Result<store::Listed>> listing =
      request.only_cuts
          ? node_.store.list_cuts(request.cursor)
          : node_.store.list_heads(request.range, request.above, request.cursor, run_count, request.cuts_from);
  MENDFS_CO_TRY(store::Listed listed, node_.checked(co_await std::move(listing)));
  Served<ListRequest> answer;
  protocol::ListReply& reply = answer.reply;
  reply.runs = std::move(listed.runs);
  std::erase_if(reply.runs,
                [&](const RunSummary& run) { return node_.is_in_doubt(request.range, run.header.version); });
  reply.returned = node_.has_returned(request.range);
  reply.cuts = std::move(listed.cuts);
  reply.dead = std::move(listed.dead);
  reply.cursor = listed.cursor;
  reply.end = listed.end;
  const Completeness completeness = node_.completeness(request.range);
  reply.complete = was_complete && completeness == Completeness::Complete && !listed.damaged;
  reply.rebuilding = node_.needs_a_source(request.range);
  reply.generation = node_.store.generation();
  reply.blocks_total = node_.store.block_count(request.range);
  reply.watermark = watermark;
  reply.position = position;
  if (const store::RangeState* state = node_.store.superblock().range_state(request.range))
    reply.lost_below = state->lost_below;
  for (const protocol::LostRange& lost : node_.store.superblock().lost) {
    if (lost.range != request.range) continue;
    reply.lost_up_to = lost.inode_high;
    reply.lost_later_cuts = lost.later_cuts;
  }
  co_return answer;
}

}  // namespace mendfs::replication
