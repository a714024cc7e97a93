#include "metaserver/snapshots/snapshot_keeper.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "base/page_size.h"
#include "base/rare.h"
#include "metaserver/group/holds.h"
#include "metaserver/migrate/preconditions.h"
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

SnapshotKeeper::SnapshotKeeper(Leading& leading, const RestoreGate& gate, const RunningClock& clock,
                               SessionKeeper& sessions, Delegations& delegations, LayerSettler& settler)
    : leading_(leading),
      gate_(gate),
      clock_(clock),
      sessions_(sessions),
      delegations_(delegations),
      settler_(settler),
      advanced_(leading.loop),
      job_(leading.jobs, {.name = "snapshots", .every = kSnapshotsLookEvery}, [this] { return step(); }) {}

void SnapshotKeeper::start() {
  if (!leading_.names.prepare_for_snapshots().ok()) return;  // the metaserver stops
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
                      "the metadata was restored, and a mount has not said yet what it writes: try again soon"};
    co_await leading_.feed.until_changed(deadline);
  }
  // The bytes of closed files are found in any case, but not their times.
  co_await delegations_.until_summed(command.folder);
  Command::Body body = std::move(command);
  const Result<Outcome> taken = co_await leading_.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(taken));
  settler_.look_now();
  job_.wake();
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

Task<Result<void>> SnapshotKeeper::hold(SnapshotId id, WallTime until, Duration length) {
  Command::Body body = HoldSnapshot{id, Hold{until, (clock_.ran() + length).count()}};
  co_return co_await leading_.commit(std::move(body));
}

Task<Result<void>> SnapshotKeeper::remove(SnapshotRecord snapshot) {
  if (const Duration left = hold_left(snapshot); left > Duration::zero()) {
    const std::string why = "this snapshot is held until " + utc_text(leading_.loop.wall_now() + left.count());
    MENDFS_CO_TRY_VOID(take_permit(leading_.env.disk, fmt::format("allow-delete-{}", snapshot.id), why));
    leading_.env.log.warn("a held snapshot is deleted, as a file allows that id={}", snapshot.id);
  }
  Command::Body body = AdvanceSnapshot{snapshot.id, SnapshotStep::Hide, snapshot.hold};
  const Result<void> hidden = co_await leading_.commit(std::move(body));
  if (hidden.code() == ErrorCode::Stale) co_return Error{ErrorCode::NotFound, "it is deleted already"};
  if (!hidden.ok()) co_return hidden;
  job_.wake();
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
    job_.wake();
  }
}

Task<Result<Progress>> SnapshotKeeper::step() {
  Progress progress;
  for (SnapshotId after = 0;;) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    MENDFS_CO_TRY(const std::vector<SnapshotId> ids,
                  leading_.names.unfinished_snapshots(after, page_size(kSnapshotsAtOnce)));
    if (ids.empty()) co_return progress;
    after = ids.back();
    for (const SnapshotId id : ids) progress.add(co_await advance(id));
    co_await turn_for_long(leading_.loop);
  }
}

Task<Result<bool>> SnapshotKeeper::advance(SnapshotId id) {
  MENDFS_CO_TRY(std::optional<SnapshotRecord> snapshot, leading_.names.snapshot(id));
  if (!snapshot || snapshot->state == SnapshotState::Shown) co_return false;
  SnapshotStep step = SnapshotStep::Free;
  if (snapshot->state == SnapshotState::Pending) {
    step = SnapshotStep::Show;
    MENDFS_CO_TRY_VOID(co_await check_showable(std::move(*snapshot)));
  } else if (snapshot->state == SnapshotState::Hidden) {
    step = SnapshotStep::Release;
    MENDFS_CO_TRY(const bool is_due, may_release(id));
    if (!is_due) co_return false;
  }
  Command::Body body = AdvanceSnapshot{id, step};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  hidden_since_.erase(id);
  advanced_.notify_all();
  co_await turn_for_long(leading_.loop);
  co_return true;
}

Task<Result<void>> SnapshotKeeper::check_showable(SnapshotRecord snapshot) {
  // A restore may have taken the write mark of a lapsed session.
  if (const Result<void> fenced = check_lapsed_fenced(sessions_); !fenced.ok()) {
    rare_branch<"snapshot: it waits for a fence">();
    co_return fenced.error();
  }
  if (snapshot.id > synced_) {
    if (!last_sync_.ok() && leading_.loop.now() < last_sync_at_ + timing::kHeartbeatEvery) co_return last_sync_;
    MENDFS_CO_TRY(const SnapshotTotals totals, leading_.names.snapshot_totals());
    if (last_sync_.ok()) job_.set_waiting("a pending snapshot needs a sync of the dataservers");
    last_sync_ = co_await settler_.sync_all();
    last_sync_at_ = leading_.loop.now();
    if (!last_sync_.ok()) co_return last_sync_;
    synced_ = totals.newest;
  }
  for (const InodeNumber copy : snapshot.unsettled) {
    MENDFS_CO_TRY(const bool is_settled, leading_.names.is_settled(copy));
    if (!is_settled)
      co_return Error{
          ErrorCode::Unavailable,
          "a pending snapshot has a file that was open for writing, and needs all dataservers of that file"};
  }
  co_return Result<void>();
}

/// After its release, a snapshot's bytes may change. So a checkpoint that still has it must find out that it is gone.
Result<bool> SnapshotKeeper::may_release(SnapshotId id) {
  const Time since = hidden_since_.try_emplace(id, leading_.loop.now()).first->second;
  if (leading_.loop.now() < since + kHiddenFor) return false;
  MENDFS_TRY(const std::vector<PendingCuts> untold, leading_.names.deletions(id - 1, 1));
  if (untold.empty() || untold.front().inode != id) return true;
  if (gate_.holds(id)) return false;
  return Error{ErrorCode::Unavailable, "not all dataservers have recorded that a snapshot is deleted"};
}

}  // namespace mendfs::metaserver
