#include "client/read/holes.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "block/hole_size.h"
#include "client/base/share.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {
namespace {

constexpr std::size_t kUsedCountMax = 1u << 16;
/// Programs take it for a file without any data if it uses nothing.
constexpr std::uint64_t kUsedMin = 512;

/// What this mount has written from `offset` on and not yet delivered.
void add_queued(const FileWrites& writes, std::uint64_t offset, ByteSet& data) {
  const QueuedPieces queued = writes.queued_pieces(offset, kFileSizeMax - offset);
  for (const auto& [range, piece] : queued.pieces)
    if (piece.kind == RunKind::Data)
      data.add(hole_unit_before(offset_of(range, piece.begin, queued.layout)),
               hole_unit_after(offset_of(range, piece.end - 1, queued.layout) + 1));
}

}  // namespace

ContentMark Holes::content_of(const protocol::Attributes& attributes) const {
  const File file = inodes_.find(attributes.inode);
  return {file == nullptr ? 0 : file->writes().change_count(), attributes.change};
}

Task<std::optional<protocol::MapReply>> Holes::ask(Slot slot, protocol::MapRequest request) {
  co_await servers_.connect(slot);
  if (!servers_.is_up(slot) || !servers_.is_quick(slot)) co_return std::nullopt;
  const Time deadline = loop_.now() + timing::kReadHedgeAfter;
  auto answer = co_await servers_.call(slot, std::move(request), {}, deadline);
  if (answer) co_return std::move(answer->reply);
  if (loop_.now() >= deadline) servers_.record_slow(slot);
  co_return std::nullopt;
}

Task<std::vector<std::optional<protocol::MapReply>>> Holes::ask_all(protocol::MapRequest request) {
  std::set<Slot> holders;
  for (const Range range : all_ranges(request.file.layout))
    for (const Slot slot : servers_.slots_of(range)) holders.insert(slot);
  if (holders.empty()) servers_.expect_new_lists();
  std::vector<Task<std::optional<protocol::MapReply>>> questions;
  for (const Slot slot : holders) questions.push_back(ask(slot, request));
  co_return co_await all_of(loop_, std::move(questions));
}

Task<Result<DataMap>> Holes::map_layers(protocol::FileRef file, std::size_t layer_count, std::uint64_t offset) {
  protocol::MapRequest request{file, hole_unit_before(offset) / file.layout.block_size, true};
  request.file.below.resize(std::min(file.below.size(), layer_count - 1));
  co_return co_await map_surely(std::move(request));
}

Task<Result<DataMap>> Holes::map_stored(std::shared_ptr<Handle> handle, std::uint64_t offset) {
  protocol::MapRequest request{handle->file->ref(), hole_unit_before(offset) / handle->file->layout().block_size};
  co_return co_await map_surely(std::move(request));
}

Task<Result<DataMap>> Holes::map_surely(protocol::MapRequest request) {
  const Layout layout = request.file.layout;
  const BlockIndex first = request.first;
  std::vector<std::optional<protocol::MapReply>> replies = co_await ask_all(std::move(request));
  std::vector<protocol::MapReply> answers;
  for (std::optional<protocol::MapReply>& reply : replies)
    if (reply) answers.push_back(std::move(*reply));
  DataMap joined = join_maps(answers, layout, first);
  if (answers.size() == replies.size() && joined.is_sure) co_return joined;
  co_return Error{ErrorCode::Unavailable, "not all dataservers say which blocks they have"};
}

/// From `offset` on, as far as one answer of each server tells.
Task<DataMap> Holes::map(InodeNumber inode, protocol::FileRef file, std::uint64_t offset) {
  // First: what is delivered meanwhile may have been written to a server after its answer.
  ByteSet queued;
  if (const File open = inodes_.find(inode)) add_queued(open->writes(), offset, queued);
  const BlockIndex first = hole_unit_before(offset) / file.layout.block_size;
  protocol::MapRequest request{file, first};
  std::vector<std::optional<protocol::MapReply>> replies = co_await ask_all(std::move(request));
  std::vector<protocol::MapReply> answers;
  for (std::optional<protocol::MapReply>& reply : replies)
    if (reply) answers.push_back(std::move(*reply));
  DataMap joined = join_maps(answers, file.layout, first);
  joined.data.add(queued);
  co_return joined;
}

Task<std::uint64_t> Holes::used_size(protocol::Attributes attributes) {
  if (!protocol::may_have_holes(attributes.mode) || attributes.size == 0) co_return attributes.size;
  const InodeNumber inode = attributes.inode;
  const ContentMark content = content_of(attributes);
  const auto known = used_.find(inode);
  if (known != used_.end() && known->second.content == content) co_return known->second.size;
  std::uint64_t used = 0;
  bool is_sure = true;
  for (std::uint64_t offset = 0; offset < attributes.size;) {
    protocol::FileRef file = protocol::ref_of(attributes);
    const DataMap part = co_await map(inode, std::move(file), offset);
    const std::uint64_t end = std::min(part.until, attributes.size);
    used += part.data.count(offset, end);
    is_sure = is_sure && part.is_sure;
    offset = end;
  }
  // Somebody may have written through a mapping, of which only the kernel knows.
  const File file = inodes_.find(inode);
  if (used == 0 && file != nullptr && file->use().writer_count > 0) co_return kUsedMin;
  // Others may have written to a file without data, and nobody must take it for one any more.
  if (used == 0 || !is_sure) co_return used;
  if (used_.size() >= kUsedCountMax) used_.clear();
  used_[inode] = {content, used};
  co_return used;
}

Task<Result<std::optional<std::uint64_t>>> Holes::seek(std::shared_ptr<Handle> handle, std::uint64_t offset,
                                                       SeekTo what) {
  using Found = std::optional<std::uint64_t>;
  const File file = handle->file;
  // What was changed through mappings is data, too.
  if (file->use().writer_count > 0 && protocol::may_have_holes(file->view().mode))
    co_await kernel_.drop_pages_and_wait(file->inode);
  MENDFS_CO_TRY_VOID(co_await inodes_.catch_up(file));
  for (std::uint64_t from = offset;;) {
    const protocol::Attributes now = file->view();
    if (offset >= now.size) co_return Found();
    if (!protocol::may_have_holes(now.mode)) co_return Found(what == SeekTo::Data ? offset : now.size);
    if (from >= now.size) co_return what == SeekTo::Data ? Found() : Found(now.size);
    const ContentMark content = content_of(now);
    Handle::KnownData& known = handle->known_data;
    const bool is_known = known.content == content && known.from <= from && from < known.map.until &&
                          loop_.now() - known.since < timing::kDataMapKeep;
    if (!is_known) {
      DataMap fresh = co_await map(file->inode, file->ref(), from);
      known = {content, loop_.now(), from, std::move(fresh)};
    }
    const std::uint64_t found =
        what == SeekTo::Data ? known.map.data.first_in(from) : known.map.data.first_not_in(from);
    if (found < std::min(known.map.until, now.size)) co_return Found(found);
    from = known.map.until;
  }
}

}  // namespace mendfs::client
