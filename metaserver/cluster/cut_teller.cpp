#include "metaserver/cluster/cut_teller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// What is on its way at once; the rest stays in the namespace.
constexpr std::size_t kPendingMax = 65536;
/// The changes of users wait behind so many commands.
constexpr std::size_t kFinishedAtOnce = 128;
/// Between two pages of what an earlier leader has left, or for which there was no room.
constexpr auto kSweepPause = std::chrono::milliseconds(100);

Job::Options freeing_job(const char* name) {
  return {.name = name, .every = timing::kHeartbeatEvery, .is_started_by_owner = true};
}

const char* why_unrecorded(ErrorCode code) {
  if (code == ErrorCode::NoSpace) return "is full";
  if (code == ErrorCode::Unavailable || code == ErrorCode::OutcomeUnknown) return "does not answer";
  return code == ErrorCode::Ok ? "takes no writes yet" : "refuses to record deletions and truncations";
}

}  // namespace

CutTeller::CutTeller(Leading& leading, const RestoreGate& gate, SlotCalls& calls)
    : leading_(leading),
      gate_(gate),
      calls_(calls),
      recorded_(leading.loop),
      cuts_job_(leading.jobs, freeing_job("freeing-truncations"), [this] { return sweep(Kind::Cut, &cuts_swept_); }),
      deletions_job_(leading.jobs, freeing_job("freeing-deletions"),
                     [this] { return sweep(Kind::Deletion, &deletions_swept_); }),
      finish_job_(leading.jobs, freeing_job("freeing-commit"), [this] { return finish(); }),
      call_job_(leading.jobs, freeing_job("freeing"), [this] { return call_due(); }) {}

void CutTeller::start() {
  for (Job* job : {&cuts_job_, &deletions_job_, &finish_job_, &call_job_}) job->start();
}

Task<Result<Progress>> CutTeller::call_due() {
  Progress progress;
  if (!leading_.has_filesystem()) co_return progress;
  MENDFS_CO_TRY_VOID(refresh_holders());
  const std::set<Slot> due = board_.due(leading_.loop.now());
  for (const Slot slot : due)
    if (calling_.insert(slot).second) scope_.spawn(tell(slot));
  std::erase_if(waits_, [&](const auto& wait) { return !due.contains(wait.first); });
  for (const auto& wait : waits_) progress.wait_for(wait.second);
  co_return progress;
}

/// Reads the page of the namespace's queue that follows `after`, and begins again after the last page. What waits for a
/// dataserver that is away must not keep the space of other files from being freed.
Task<Result<Progress>> CutTeller::sweep(Kind kind, InodeNumber* after) {
  Progress progress;
  if (!leading_.has_filesystem()) co_return progress;
  if (board_.size() > kPendingMax / 2) board_.drop_waiting_for(failing_);
  if (board_.size() >= kPendingMax) co_return progress;
  const Result<std::vector<PendingCuts>> page =
      co_await leading_.names.without_blocking([&] { return queued(kind, *after, page_size(CutBoard::kBatchMax)); });
  if (!page.ok()) co_return page.error();
  bool has_news = false;
  for (const PendingCuts& file : *page) has_news |= add(file);
  *after = page->size() < page_size(CutBoard::kBatchMax) ? 0 : page->back().inode;
  if (*after != 0 && has_news && failing_.empty()) progress.pause = kSweepPause;
  co_return progress;
}

void CutTeller::announce_recorded() {
  finish_job_.wake();
  recorded_.notify_all();
}

Result<std::vector<PendingCuts>> CutTeller::queued(Kind kind, InodeNumber after, std::size_t count_max) {
  return kind == Kind::Cut ? leading_.names.unacknowledged_cuts(after, count_max)
                           : leading_.names.deletions(after, count_max);
}

bool CutTeller::add(const PendingCuts& file) {
  bool is_snapshot = false;
  if (file.record.deleted) {
    const Result<std::optional<SnapshotRecord>> snapshot = leading_.names.snapshot(file.inode);
    if (!snapshot.ok()) return false;
    is_snapshot = *snapshot && (*snapshot)->state == SnapshotState::Hidden;
  }
  // A deleted snapshot stays hidden, and keeps its bytes, until the dataservers have heard of that.
  if (is_snapshot && gate_.holds(file.inode)) {
    rare_branch<"gate: a deleted snapshot keeps its bytes">();
    return false;
  }
  const bool is_news = board_.add({.inode = file.inode,
                                   .ring = ring_index(file.layout.ring),
                                   .record = file.record,
                                   .before = file.before,
                                   .truncated_at = file.truncated_at,
                                   .is_snapshot = is_snapshot});
  if (is_news) call_job_.wake();
  return is_news;
}

/// Puts it on the board, if it is queued.
Result<std::optional<PendingCuts>> CutTeller::take(Kind kind, InodeNumber inode) {
  MENDFS_TRY(std::vector<PendingCuts> next, queued(kind, inode - 1, 1));
  if (next.empty() || next.front().inode != inode) return std::optional<PendingCuts>();
  MENDFS_TRY_VOID(refresh_holders());
  add(next.front());
  return std::optional<PendingCuts>(std::move(next.front()));
}

void CutTeller::tell_deletion(InodeNumber inode) {
  if (board_.size() < kPendingMax) (void)take(Kind::Deletion, inode);
}

Result<void> CutTeller::refresh_holders() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  if (ring == ring_) return {};
  ring_ = ring;
  board_.set_holders(*ring->lists);
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    const SlotRecord& record = ring->slots[slot];
    // A store that may not take writes yet may be the wrong one.
    board_.set_start(slot, record.confirmed_term == record.granted_term ? record.granted_to : Uuid());
  }
  // Some of them may never be called again.
  failing_.clear();
  return {};
}

Task<Result<protocol::CutsReply>> CutTeller::send(Slot slot, std::vector<protocol::CutRecord> records,
                                                  bool frees_snapshots) {
  protocol::CutsRequest request{.cluster = ring_->cluster.cluster,
                                .start = leading_.incarnation.start,
                                .records = std::move(records),
                                .frees_snapshots = frees_snapshots};
  co_return co_await calls_.call<protocol::CutsRequest>(slot, std::move(request), timing::kControlTimeout);
}

Task<void> CutTeller::tell(Slot slot) {
  const Time next_try = leading_.loop.now() + timing::kHeartbeatEvery;
  const CutBoard::Batch batch = board_.next_batch(slot);
  MENDFS_ASSERT(!batch.records.empty());
  const Result<protocol::CutsReply> told = co_await send(slot, batch.records);
  if (leading_.submitter.failure() || !refresh_holders().ok()) co_return;
  if (told.ok() && board_.acknowledge(slot, told->start_id, batch)) {
    failing_.erase(slot);
    waits_.erase(slot);
    announce_recorded();
  } else {
    failing_.insert(slot);
    waits_[slot] = fmt::format("dataserver {} {}", slot, why_unrecorded(told.code()));
    if (told.code() == ErrorCode::NoSpace) {
      co_await tell_snapshots(slot);
      co_await tell_deletions(slot, batch.through);
    }
    co_await sleep_until(leading_.loop, next_try);
  }
  calling_.erase(slot);
  call_job_.wake();
}

Task<void> CutTeller::tell_snapshots(Slot slot) {
  const CutBoard::Batch batch = board_.next_snapshots(slot);
  if (batch.records.empty()) co_return;
  const Result<protocol::CutsReply> told = co_await send(slot, batch.records, true);
  if (!told.ok() || !refresh_holders().ok()) co_return;
  if (board_.acknowledge_snapshots(slot, told->start_id, batch)) announce_recorded();
}

/// A dataserver without a free byte refuses cuts. It still takes deletions, and only they make room for those.
Task<void> CutTeller::tell_deletions(Slot slot, std::uint64_t behind) {
  // Not those that come meanwhile: there may be room for the cuts by then.
  for (const std::uint64_t last = board_.last_place(); behind < last;) {
    CutBoard::Batch batch = board_.deletions_behind(behind);
    if (batch.records.empty()) co_return;
    rare_branch<"cuts: deletions overtake what a full dataserver refuses">();
    behind = batch.through;
    const Result<protocol::CutsReply> told = co_await send(slot, std::move(batch.records));
    if (!told.ok() && told.code() != ErrorCode::NoSpace) co_return;
  }
}

/// A record stays on the board until the namespace has dropped it: else it would be taken from there again.
Task<Result<Progress>> CutTeller::finish() {
  Progress progress;
  if (!leading_.has_filesystem()) co_return progress;
  MENDFS_CO_TRY_VOID(refresh_holders());
  const std::vector<CutBoard::Item> done = board_.done(page_size(kFinishedAtOnce));
  std::vector<Task<Result<Outcome>>> commands;
  commands.reserve(done.size());
  for (const CutBoard::Item& item : done) {
    Command::Body body =
        AcknowledgeCuts{.inode = item.inode, .number = item.record.cuts.number(), .truncated_at = item.truncated_at};
    if (item.record.deleted) body = ForgetInode{.inode = item.inode};
    commands.push_back(leading_.submitter.submit(std::move(body)));
  }
  const std::vector<Result<Outcome>> outcomes = co_await all_of(leading_.loop, std::move(commands));
  for (const Result<Outcome>& outcome : outcomes)
    if (!outcome.ok()) progress.wait_for(outcome.error().message);
  for (const CutBoard::Item& item : done) board_.remove(item);
  progress.has_more = done.size() >= page_size(kFinishedAtOnce);
  co_return progress;
}

Result<bool> CutTeller::is_cut_awaited(InodeNumber inode) {
  MENDFS_TRY(const std::optional<PendingCuts> cut, take(Kind::Cut, inode));
  return cut && !board_.is_at_holders(cut->record.inode);
}

/// A move is recorded as the deletion of the old bytes. It is queued under the number of the new ones.
Result<bool> CutTeller::is_move_awaited(InodeNumber inode) {
  MENDFS_TRY(const InodeNumber copy, leading_.names.untold_move(inode));
  if (copy == 0) return false;
  MENDFS_TRY(const std::optional<PendingCuts> old, take(Kind::Deletion, copy));
  if (!old || board_.is_at_holders(old->record.inode)) return false;
  const std::set<Slot>& holders = board_.holders_of(ring_index(old->layout.ring));
  return std::all_of(holders.begin(), holders.end(),
                     [this](Slot slot) { return leading_.map.watch()->view(slot).reachable; });
}

Task<Result<void>> CutTeller::until_moved(InodeNumber inode) {
  const Result<InodeNumber> copy = leading_.names.untold_move(inode);
  if (!copy.ok() || *copy == 0) co_return Result<void>();
  const Time deadline = leading_.loop.now() + timing::kMetaCallTimeout * 4 / 5;
  const bool is_told = co_await until_not(&CutTeller::is_move_awaited, inode, deadline);
  if (is_told) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable,
                  "the file was moved a moment ago, and the dataservers must hear of that first"};
}

Task<bool> CutTeller::until_not(Question question, InodeNumber inode, Time deadline) {
  while (!leading_.submitter.failure()) {
    const Result<bool> pending = (this->*question)(inode);
    if (!pending.ok() || !*pending) co_return true;
    if (leading_.loop.now() >= deadline) co_return false;
    auto recorded = recorded_.next();
    (void)co_await recorded.until(std::min(deadline, leading_.loop.now() + timing::kHeartbeatEvery));
  }
  co_return false;
}

}  // namespace mendfs::metaserver
