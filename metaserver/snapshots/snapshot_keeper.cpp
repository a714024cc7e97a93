#include "metaserver/snapshots/snapshot_keeper.h"

#include <utility>
#include <vector>

#include "base/page_size.h"
#include "base/rare.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

using SnapshotStep = AdvanceSnapshot::Step;

constexpr std::size_t kSnapshotsAtOnce = 64;
constexpr Duration kSnapshotsLookEvery = std::chrono::milliseconds(500);
/// Mounts that run have said by then what they write, and a dataserver that runs has synced.
constexpr Duration kSnapshotPatience = std::chrono::seconds(4);
/// A mount checks after each read that its snapshot is still there. It may ask its cache for that. Clocks differ.
constexpr Duration kHiddenFor = timing::kCacheTrust + std::chrono::seconds(1);

}  // namespace

void SnapshotKeeper::start() {
  scope_.spawn(run());
  scope_.spawn(hear_of_settled());
}

Task<Result<SnapshotId>> SnapshotKeeper::take(TakeSnapshot command) {
  // A file that was closed a moment ago may still have its write mark, and would lose its mtime like an open one.
  MENDFS_CO_TRY(const bool has_marks, leading_.names.has_write_marks());
  if (has_marks && !command.is_scheduled) co_await sleep_for(leading_.loop, 2 * timing::kUnmarkAfter);
  for (const Time deadline = leading_.loop.now() + kSnapshotPatience;;) {
    MENDFS_CO_TRY(const bool are_marks_back, leading_.names.are_marks_back());
    if (are_marks_back) break;
    if (leading_.loop.now() >= deadline)
      co_return Error{ErrorCode::Busy,
                      "the metaserver has restarted, and a mount has not said yet what it writes: try again soon"};
    co_await leading_.feed.until_changed(deadline);
  }
  // The bytes of closed files are found in any case, but not their times.
  co_await delegations_.until_summed(command.folder);
  Command::Body body = std::move(command);
  const Result<Outcome> taken = co_await leading_.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(taken));
  settler_.look_now();
  work_.notify_all();
  co_return unpack<SnapshotId>(taken->body);
}

Task<Result<SnapshotRecord>> SnapshotKeeper::until_shown(SnapshotId id) {
  for (const Time deadline = leading_.loop.now() + kSnapshotPatience;;) {
    auto advanced = advanced_.next();
    MENDFS_CO_TRY(std::optional<SnapshotRecord> snapshot, leading_.names.snapshot(id));
    if (!snapshot || snapshot->is_deleted()) {
      rare_branch<"snapshot: it is deleted before it is shown">();
      co_return Error{ErrorCode::NotFound, "the snapshot was deleted at once"};
    }
    if (snapshot->state == SnapshotState::Shown) co_await until_mounts_know();
    if (snapshot->state == SnapshotState::Shown || leading_.loop.now() >= deadline) co_return std::move(*snapshot);
    (void)co_await advanced.until(deadline);
  }
}

Task<Result<void>> SnapshotKeeper::remove(SnapshotId id) {
  Command::Body body = AdvanceSnapshot{id, SnapshotStep::Hide};
  const Result<Outcome> hidden = co_await leading_.submitter.submit(std::move(body));
  if (refusal_of(hidden).code() == ErrorCode::Stale) co_return Error{ErrorCode::NotFound, "it is deleted already"};
  MENDFS_CO_TRY_VOID(refusal_of(hidden));
  work_.notify_all();
  co_await until_mounts_know();
  co_return Result<void>();
}

Task<void> SnapshotKeeper::until_mounts_know() {
  return leading_.feed.until_seen(SessionId{}, std::vector<InodeNumber>(1, protocol::kAllSnapshots),
                                  leading_.names.applied_index());
}

Task<void> SnapshotKeeper::hear_of_settled() {
  for (;;) {
    (void)co_await settler_.settled().next();
    work_.notify_all();
  }
}

Task<void> SnapshotKeeper::run() {
  if (!leading_.names.prepare_for_snapshots().ok()) co_return;
  while (!leading_.submitter.failure()) {
    auto work = work_.next();
    bool has_advanced = false;
    for (SnapshotId after = 0; !leading_.read_only.is_on() && leading_.map.watch() != nullptr;) {
      const Result<std::vector<SnapshotId>> ids =
          leading_.names.unfinished_snapshots(after, page_size(kSnapshotsAtOnce));
      if (!ids.ok() || ids->empty()) break;
      after = ids->back();
      for (const SnapshotId id : *ids) {
        const Result<bool> advanced = co_await advance(id);
        has_advanced = has_advanced || (advanced.ok() && *advanced);
      }
      co_await turn_for_long(leading_.loop);
    }
    if (!has_advanced) (void)co_await work.until(leading_.loop.now() + kSnapshotsLookEvery);
  }
}

Task<Result<bool>> SnapshotKeeper::advance(SnapshotId id) {
  MENDFS_CO_TRY(std::optional<SnapshotRecord> snapshot, leading_.names.snapshot(id));
  if (!snapshot || snapshot->state == SnapshotState::Shown) co_return false;
  SnapshotStep step = SnapshotStep::Free;
  bool is_due = true;
  if (snapshot->state == SnapshotState::Pending) {
    step = SnapshotStep::Show;
    MENDFS_CO_TRY(is_due, co_await may_show(std::move(*snapshot)));
  } else if (snapshot->state == SnapshotState::Hidden) {
    step = SnapshotStep::Release;
    MENDFS_CO_TRY(is_due, may_release(id));
  }
  if (!is_due) co_return false;
  Command::Body body = AdvanceSnapshot{id, step};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  hidden_since_.erase(id);
  advanced_.notify_all();
  co_await turn_for_long(leading_.loop);
  co_return true;
}

Task<Result<bool>> SnapshotKeeper::may_show(SnapshotRecord snapshot) {
  // A power cut may have taken the write mark of such a session.
  if (!sessions_.are_lapsed_fenced()) {
    rare_branch<"snapshot: it waits for a fence">();
    co_return false;
  }
  if (snapshot.id > synced_) {
    if (leading_.loop.now() < next_sync_) co_return false;
    MENDFS_CO_TRY(const SnapshotTotals totals, leading_.names.snapshot_totals());
    const Result<void> synced = co_await settler_.sync_all();
    if (!synced.ok()) next_sync_ = leading_.loop.now() + timing::kHeartbeatEvery;
    if (!synced.ok()) co_return false;
    synced_ = totals.newest;
  }
  for (const InodeNumber copy : snapshot.unsettled) {
    MENDFS_CO_TRY(const bool is_settled, leading_.names.is_settled(copy));
    if (!is_settled) co_return false;
  }
  co_return true;
}

/// Afterwards its bytes may change. So a checkpoint that still has it must find out that it is gone.
Result<bool> SnapshotKeeper::may_release(SnapshotId id) {
  const Time since = hidden_since_.try_emplace(id, leading_.loop.now()).first->second;
  if (leading_.loop.now() < since + kHiddenFor) return false;
  MENDFS_TRY(const std::vector<PendingCuts> untold, leading_.names.deletions(id - 1, 1));
  return untold.empty() || untold.front().inode != id;
}

}  // namespace mendfs::metaserver
