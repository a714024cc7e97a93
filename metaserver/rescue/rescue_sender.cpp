#include "metaserver/rescue/rescue_sender.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"
#include "metaserver/rescue/rescue_plan.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// With the largest command on top, a batch still fits a frame.
constexpr std::size_t kRescueBatchSize = 768u << 10;
/// So many entries that are no changes are sent all the same. The log of a group keeps twice as many.
constexpr LogIndex kUnsentEntriesMax = 10'000;
/// So the leader learns what a scrub has found.
constexpr auto kListCopiesEvery = std::chrono::seconds(10);
/// An export that can wait goes at about 6 MiB/s.
constexpr auto kPauseAfterPiece = std::chrono::milliseconds(20);
constexpr std::uint64_t kExportBytesPerInode = 300;
constexpr Duration kExportBackoffMax = std::chrono::minutes(2);

}  // namespace

void RescueSender::work(Orders orders, const Uuid& start_id) {
  orders_ = std::move(orders);
  if (std::exchange(start_id_, start_id) != start_id) next_list_ = next_export_ = Time::min();
  is_due_ = true;
  const bool has_work = orders_.exports || !copies_.empty() || leading_.loop.now() >= next_list_;
  if (has_work && !std::exchange(is_running_, true)) scope_.spawn(run());
}

Task<void> RescueSender::run() {
  while (is_due_) {
    const Result<void> tended = co_await tend();
    trouble_ = tended.ok() ? std::string() : tended.error().message;
    if (!tended.ok() || !orders_.exports) continue;
    const Result<void> made = co_await make_copy();
    export_.reset();
    orders_.exports = false;
    export_trouble_ = made.ok() ? std::string() : made.error().message;
    export_backoff_ =
        made.ok() ? Duration() : std::min(2 * export_backoff_ + timing::kHeartbeatEvery, kExportBackoffMax);
    next_export_ = leading_.loop.now() + export_backoff_;
    is_due_ = true;
  }
  is_running_ = false;
}

Task<Result<void>> RescueSender::tend() {
  is_due_ = false;
  if (leading_.loop.now() >= next_list_) {
    protocol::ListRescueRequest request;
    MENDFS_CO_TRY_VOID(co_await call(request));
    if (!std::exchange(was_listed_, true)) on_listed_();
  }
  Result<void> sent = co_await send_changes();
  if (sent.ok() || sent.code() == ErrorCode::NoSpace || !orders_.doomed.empty())
    MENDFS_CO_TRY_VOID(co_await drop_needless());
  co_return sent;
}

template <class Request>
Task<Result<void>> RescueSender::call(Request request) {
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  if constexpr (requires { request.start; }) request.start = leading_.incarnation.start;
  const Uuid called = start_id_;
  Result<protocol::RescueCopies> reply = co_await calls_.call<Request>(slot_, request, timing::kControlTimeout);
  // One broken connection must not end a long export.
  if (reply.code() == ErrorCode::OutcomeUnknown)
    reply = co_await calls_.call<Request>(slot_, std::move(request), timing::kControlTimeout);
  next_list_ = Time::min();
  if (!reply.ok()) co_return reply.error();
  copies_ = std::move(reply->copies);
  ours_.clear();
  for (const protocol::RescueCopy& copy : copies_) {
    MENDFS_CO_TRY(const std::optional<Uuid> start, leading_.names.start_of(copy.end.epoch));
    MENDFS_CO_TRY(const bool is_kept, leading_.names.has_kept(copy.end.index, copy.end.epoch));
    if (start == copy.end.start && is_kept) ours_.push_back(copy.id);
  }
  if (called == start_id_) next_list_ = copies_.empty() ? Time::max() : leading_.loop.now() + kListCopiesEvery;
  co_return Result<void>();
}

std::optional<protocol::RescueCopy> RescueSender::find(std::uint64_t id) const {
  const auto found = std::ranges::find(copies_, id, &protocol::RescueCopy::id);
  return found == copies_.end() ? std::nullopt : std::optional(*found);
}

bool RescueSender::is_ours(const protocol::RescueCopy& copy) const { return std::ranges::contains(ours_, copy.id); }

bool RescueSender::can_continue(const protocol::RescueCopy& copy) const {
  return is_ours(copy) && !copy.is_damaged && copy.end.index >= leading_.member.tail().base();
}

std::optional<protocol::RescueCopy> RescueSender::live() const {
  std::optional<protocol::RescueCopy> best;
  for (const protocol::RescueCopy& copy : copies_)
    if (copy.is_whole && can_continue(copy) && (!best || is_better_copy(copy, *best))) best = copy;
  return best;
}

std::vector<protocol::RescueCopy> RescueSender::undone() const {
  std::vector<protocol::RescueCopy> found = copies_;
  std::erase_if(found, [this](const auto& copy) { return !copy.is_whole || is_ours(copy); });
  return found;
}

Time RescueSender::current_at() const {
  const std::optional<protocol::RescueCopy> copy = live();
  if (!copy) return Time::min();
  return copy->end.index >= leading_.member.tail().last_change() ? leading_.loop.now() : sent_at_;
}

LogIndex RescueSender::needs_after() const {
  if (!was_listed_) return 0;
  LogIndex least = export_ && !find(export_->copy) ? export_->index : UINT64_MAX;
  for (const protocol::RescueCopy& copy : copies_)
    if (can_continue(copy)) least = std::min(least, copy.end.index);
  return least;
}

Task<Result<void>> RescueSender::send_changes() {
  const Time begun = leading_.loop.now();
  const LogTail& tail = leading_.member.tail();
  const LogIndex last = tail.last();
  const LogIndex wanted = std::max(tail.last_change(), last - std::min(last, kUnsentEntriesMax));
  if (needs_after() < wanted) {
    const std::optional<protocol::RescueCopy> copy = live();
    if (copy) MENDFS_CO_TRY_VOID(co_await send_through(copy->id, last));
    if (export_) MENDFS_CO_TRY_VOID(co_await send_through(export_->copy, last));
  }
  sent_at_ = begun;
  co_return Result<void>();
}

Task<Result<void>> RescueSender::send_through(std::uint64_t id, LogIndex last) {
  for (;;) {
    co_await turn_for_long(leading_.loop);
    const std::optional<protocol::RescueCopy> copy = find(id);
    if (!copy || !can_continue(*copy)) co_return Error{ErrorCode::Stale, "it does not keep up with the changes"};
    protocol::AppendRescueRequest request;
    MENDFS_CO_TRY(request.batch, next_batch(*copy, last));
    if (request.batch.entries.empty()) co_return Result<void>();
    MENDFS_CO_TRY_VOID(co_await call(std::move(request)));
  }
}

/// It ends with a command, as only those name their epoch.
Result<protocol::RescueBatch> RescueSender::next_batch(const protocol::RescueCopy& copy, LogIndex last) const {
  const LogTail& tail = leading_.member.tail();
  protocol::RescueBatch batch{.copy = copy.id, .export_time = copy.export_time, .end = copy.end};
  std::size_t size = 0;
  for (LogIndex index = copy.end.index + 1; index <= last; ++index) {
    size += batch.entries.emplace_back(pack(tail.at(index))).size() + sizeof(std::uint32_t);
    if (tail.at(index).kind != raft::EntryKind::Command) continue;
    batch.end.index = index;
    if (size >= kRescueBatchSize) break;
  }
  batch.entries.resize(batch.end.index - copy.end.index);
  if (batch.entries.empty()) return batch;
  MENDFS_TRY(const Command command, decode_command(tail.at(batch.end.index).bytes));
  batch.end.time = command.time;
  batch.end.epoch = std::max(batch.end.epoch, command.epoch);
  MENDFS_TRY(const std::optional<Uuid> start, leading_.names.start_of(batch.end.epoch));
  batch.end.start = start.value_or(Uuid());
  return batch;
}

bool RescueSender::is_needless(const protocol::RescueCopy& copy) const {
  if (export_ && copy.id == export_->copy) return false;
  if (!copy.is_whole || std::ranges::count(orders_.doomed, copy.id) > 0) return true;
  if (!is_ours(copy)) return copy.end.epoch < orders_.given_up_below;
  const std::optional<protocol::RescueCopy> best = live();
  return orders_.is_surplus || (best && best->id != copy.id && best->end.index >= copy.end.index);
}

Task<Result<void>> RescueSender::drop_needless() {
  const std::vector<protocol::RescueCopy> all = copies_;
  for (const protocol::RescueCopy& copy : all) {
    if (!is_needless(copy)) continue;
    if (copy.is_whole && !is_ours(copy))
      leading_.env.log.warn("a metadata backup with undone changes is deleted dataserver={} epoch={} index={}", slot_,
                            copy.end.epoch, copy.end.index);
    protocol::DropRescueRequest request{.copy = copy.id};
    MENDFS_CO_TRY_VOID(co_await call(request));
  }
  co_return Result<void>();
}

Task<Result<void>> RescueSender::make_copy() {
  // The dataserver would find this out only after it has taken most of it.
  MENDFS_CO_TRY(const std::uint64_t inodes, leading_.names.inode_count());
  const std::optional<protocol::HeartbeatReply>& heard = leading_.map.watch()->view(slot_).last;
  if (heard && heard->free_bytes < 2 * inodes * kExportBytesPerInode)
    co_return Error{ErrorCode::NoSpace, "its disk has too little space"};
  MENDFS_CO_TRY(const DiskSpace space, leading_.env.disk.space());
  export_ = Export();
  export_->copy = leading_.env.random.next();
  export_->index = leading_.member.applied();
  export_->free_before = space.free_bytes;
  protocol::AppendRescueRequest first;
  first.batch.copy = export_->copy;
  first.batch.export_time = leading_.loop.wall_now();
  first.batch.end = {leading_.incarnation.epoch, leading_.incarnation.start, export_->index, first.batch.export_time};
  MENDFS_CO_TRY(export_->source, co_await StateExport::begin(leading_));
  MENDFS_CO_TRY_VOID(co_await call(std::move(first)));
  for (;;) {
    MENDFS_CO_TRY_VOID(co_await send_piece());
    if (export_->source->is_done()) break;
    // The dataserver whose place this one was to take is back.
    if (orders_.is_surplus) co_return Result<void>();
    if (!orders_.is_urgent) co_await sleep_for(leading_.loop, kPauseAfterPiece);
    if (is_due_) MENDFS_CO_TRY_VOID(co_await tend());
  }
  leading_.env.log.debug("a metadata backup is made dataserver={} bytes={}", slot_, export_->offset);
  co_return Result<void>();
}

Task<Result<void>> RescueSender::send_piece() {
  co_await turn_for_long(leading_.loop);
  // The view keeps what is overwritten meanwhile.
  MENDFS_CO_TRY(const DiskSpace space, leading_.env.disk.space());
  if (space.free_bytes < export_->free_before / 2)
    co_return Error{ErrorCode::NoSpace, "the disk of the metaserver was filling up during the export"};
  protocol::FillRescueRequest request{.copy = export_->copy, .offset = export_->offset};
  MENDFS_CO_TRY(request.bytes, co_await export_->source->next(page_size(StateExport::kPieceSize >> 10) << 10));
  export_->offset += request.bytes.size();
  co_return co_await call(std::move(request));
}

}  // namespace mendfs::metaserver
