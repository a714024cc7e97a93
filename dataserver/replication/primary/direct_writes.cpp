#include "dataserver/replication/primary/direct_writes.h"

#include <algorithm>
#include <utility>

#include "dataserver/replication/base/write_plan.h"

namespace mendfs::replication {

using protocol::DirectPart;
using protocol::DirectWriteRequest;
using protocol::PromisedVersion;
using protocol::WritePart;
using protocol::WriteRequest;

namespace {

/// A later version than the primary can have given would shut out those that it gives next.
constexpr std::uint64_t kPromisesAheadMax = 1u << 20;

std::uint64_t data_size(const DirectPart& part, std::uint32_t block_size) {
  std::uint64_t size = 0;
  for (const WritePart& run : part.parts)
    if (run.kind == RunKind::Data) size += run.byte_count(block_size);
  return size;
}

}  // namespace

protocol::ServedTask<DirectWriteRequest> DirectWrites::write(DirectWriteRequest request, Buffer data) {
  co_await node_.metadata_guard().before_write();
  MENDFS_CO_TRY_VOID(node_.check_file(request.file));
  for (const protocol::CopiedPart& copied : request.on_all_copies)
    if (const std::shared_ptr<Primary> primary = primaries_.find(copied.range))
      primary->promised_writes().confirm_copies({request.id.session, copied.sequence}, copied.list);
  protocol::Served<DirectWriteRequest> answer;
  // It may end within a block, and would hide the rest of that.
  if (request.is_first && !request.file.below.empty()) co_return answer;
  std::size_t begin = 0;
  for (DirectPart& part : request.ranges) {
    const std::uint64_t size = data_size(part, request.file.layout.block_size);
    if (size > data.size() - begin) co_return Error{ErrorCode::Malformed, "fewer bytes than the parts name"};
    Buffer bytes = data.slice(begin, size);
    begin += size;
    WriteRequest write;
    write.id = request.id;
    write.answered_below = request.answered_below;
    write.durable = !request.is_first;
    write.is_first = request.is_first;
    write.file = request.file;
    write.parts = std::move(part.parts);
    protocol::StoredPart stored;
    stored.range = part.range;
    if (const std::shared_ptr<Primary> primary = primaries_.find(part.range)) {
      const auto next = primary->promised_writes().write(std::move(write), part.promise.version, std::move(bytes));
      if (!next) continue;
      stored.next = *next;
    } else if (!store_copy(write, part.range, part.promise, std::move(bytes))) {
      continue;
    }
    answer.reply.stored.push_back(stored);
  }
  data = Buffer();  // whatever it lies in is of use to others before the answer leaves
  if (answer.reply.stored.empty()) co_return answer;
  if (node_.store.is_compaction_behind()) co_await node_.store.wait_for_compaction();
  answer.reply.position = node_.position_here(node_.store.position());
  if (request.is_first) co_return answer;
  MENDFS_CO_TRY(answer.reply.position, co_await node_.sync(UINT64_MAX));
  co_return answer;
}

/// The primary gives versions of its present term, which it has told this server, and says up to where they are
/// committed: a client only passes that on.
Result<void> DirectWrites::check_promise(Range range, const PromisedVersion& promise) const {
  const Version version = promise.version;
  const Version watermark = node_.store.watermark(range);
  const std::uint64_t last = version.term == watermark.term ? watermark.count : 0;
  const bool is_possible = version.term == node_.refused_below(range) && version.count <= last + kPromisesAheadMax &&
                           promise.committed < version;
  if (is_possible && !licence_.is_withdrawn(range, version)) return {};
  return Error{ErrorCode::Unavailable, "this version is not reserved for the client any more"};
}

Result<void> DirectWrites::store_copy(const WriteRequest& request, Range range, const PromisedVersion& promise,
                                      Buffer data) {
  for (const WritePart& part : request.parts) {
    MENDFS_TRY(const Range held, node_.check_blocks(request.file, part.blocks));
    if (held != range) return Error{ErrorCode::Malformed, "blocks of another placement group"};
  }
  MENDFS_TRY_VOID(node_.check_knows_list(request.file.lists, range));
  MENDFS_TRY_VOID(licence_.check_start_confirmed());
  MENDFS_TRY_VOID(licence_.check_granted(node_.env.loop.now()));
  MENDFS_TRY_VOID(licence_.check_session(request.id.session));
  MENDFS_TRY_VOID(check_promise(range, promise));
  if (!node_.is_complete(range) || node_.is_full() || window_.is_answered(request.id))
    return Error{ErrorCode::Unavailable, "the primary has to forward this write"};
  MENDFS_TRY_VOID(node_.admit_write(request.file));
  MENDFS_TRY(const WritePlan plan, plan_write(request, std::move(data)));
  if (!request.is_first && !plan.has_whole_blocks_only())
    return Error{ErrorCode::Malformed, "a part of a block, which only its primary can merge"};
  RunHeader header;
  header.inode = request.file.inode;
  header.layout = request.file.layout;
  header.copy = node_.copy_of(range, node_.slot());
  header.cut = request.file.cuts.number();
  header.writer = request.id;
  header.version = promise.version;
  const std::vector<Buffer> nothing_old(plan.runs.size());
  MENDFS_TRY_VOID(node_.checked(node_.store.append(make_runs(plan, header, nothing_old), store::SpaceUse::Copies)));
  window_.remember_whole(request.id, range, promise.version);
  window_.forget_below(request.id.session, request.answered_below);
  node_.store.set_committed(range, promise.committed);
  return {};
}

}  // namespace mendfs::replication
