#include "metaserver/recovery/restorer.h"

#include <utility>
#include <vector>

#include "metaserver/group/restore.h"
#include "metaserver/group/way_back.h"
#include "metaserver/recovery/counting.h"
#include "metaserver/recovery/live_leader.h"
#include "metaserver/recovery/newer_data.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

/// Whoever restores a checkpoint, or recovers a group, wants to go on with it: the old metadata is accepted without a
/// further confirmation.
Task<Result<void>> Restorer::restore(std::string place, Waiting waiting) {
  const bool is_recovery = leading_.member.is_recovering();
  const std::string what = is_recovery ? "a new group begins" : "a checkpoint is being restored";
  Answers wanted = is_recovery ? Answers::MoreThanHalf : Answers::All;
  if (is_accepting(leading_.env.disk)) wanted = Answers::Half;
  Waiting say = [waiting, what](const std::string& news) { waiting(what + ": " + news); };
  Time unrivalled = leading_.loop.now();
  MENDFS_CO_TRY(const std::vector<std::string> dataservers, named_dataservers(leading_.env.disk));
  leading_.read_only.turn_on(what);
  while (leading_.read_only.is_on()) {
    std::vector<std::string> named = slot_mover_.announced_addresses();
    named.insert(named.end(), dataservers.begin(), dataservers.end());
    MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
    if (!is_recovery && ring) {
      const Result<void> alone = co_await until_no_leader_is_heard(leading_.env, *ring, place, named);
      if (alone.code() == ErrorCode::Refused) MENDFS_CO_TRY_VOID(co_await refuse_restore(leading_.env.disk));
      if (!alone.ok()) co_return alone.error();
    }
    const Result<void> accepted = co_await leadership_.accept_old_metadata(wanted, std::move(named));
    if (accepted.ok()) break;
    if (accepted.code() == ErrorCode::Unavailable) {
      unrivalled = leading_.loop.now();
    } else if (accepted.code() != ErrorCode::Refused) {
      co_return accepted;
    } else if (leading_.loop.now() >= unrivalled + timing::kRivalWait) {
      // An earlier refusal proves no rival: the other metaserver may have ended a moment ago, or a dataserver may have
      // just started.
      if (!is_recovery) MENDFS_CO_TRY_VOID(co_await refuse_restore(leading_.env.disk));
      co_return accepted;
    }
    say(accepted.error().message);
    co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
  }
  MENDFS_CO_TRY_VOID(co_await take_newer_data(std::move(say)));
  co_return co_await leading_.member.end_restore();
}

Task<Result<void>> Restorer::accept_old_metadata() {
  if (is_accepting_) co_return Error{ErrorCode::Busy, "the metadata is being compared with the data already: wait"};
  if (!leading_.read_only.is_on())
    co_return Error{ErrorCode::InvalidArgument, "this metadata is not older than the data"};
  is_accepting_ = true;
  auto [promise, future] = make_promise<Result<void>>(leading_.loop);
  scope_.spawn(answer_when_accepted(promise));
  co_return co_await future;
}

Task<void> Restorer::answer_when_accepted(Promise<Result<void>> answer) {
  Result<void> accepted = co_await accept();
  is_accepting_ = false;
  answer.set(std::move(accepted));
}

Task<Result<void>> Restorer::accept() {
  // Without this note, a restart in the middle would serve files that were not compared. In a group the log tells the
  // next leader.
  const bool is_noted = leading_.member.is_alone();
  if (is_noted) MENDFS_CO_TRY_VOID(co_await note_accepting(leading_.env.disk));
  std::vector<std::string> named = slot_mover_.announced_addresses();
  const Result<void> accepted = co_await leadership_.accept_old_metadata(Answers::Half, std::move(named));
  if (accepted.ok()) {
    leading_.read_only.turn_on("old metadata was accepted, and is being compared with the data");
    Waiting say = [this](const std::string& news) {
      leading_.read_only.turn_on("old metadata was accepted, and is being compared with the data: " + news);
    };
    MENDFS_CO_TRY_VOID(co_await take_newer_data(std::move(say)));
    leading_.read_only.turn_off();
  }
  if (is_noted) MENDFS_CO_TRY_VOID(co_await forget_restore(leading_.env.disk));
  co_return accepted;
}

Task<Result<void>> Restorer::take_newer_data(Waiting waiting) {
  // One that is not asked knows nothing of the restore, and acknowledges writes to lost layers while its grant lasts.
  if (!leadership_.absent().empty()) {
    waiting("a dataserver that does not answer may still take writes");
    co_await sleep_for(leading_.loop, timing::kFenceWait);
  }
  NewerData newer_data(leading_, calls_, waiting, leadership_.absent());
  MENDFS_CO_TRY_VOID(co_await newer_data.take());
  MENDFS_CO_TRY(const bool has_dropped, co_await has_dropped_hold(leading_.env, leading_.names));
  Command::Body body = EndRestore{has_dropped};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  // The checkpoint may be uncounted, and only the counts tell which pools are needed.
  MENDFS_CO_TRY_VOID(co_await finish_counting(leading_, std::move(waiting)));
  const Result<void> replaced = co_await replace_ended_pools();
  // A failure here does not stop the restore: existing files can be served, and the PoolKeeper tries again.
  if (!replaced.ok())
    leading_.env.log.warn("the stripe sets for new files are made later error=\"{}\"", replaced.error().message);
  co_return Result<void>();
}

/// All rings of a restored pool may have ended since the checkpoint. No file can be made until it has new ones.
Task<Result<void>> Restorer::replace_ended_pools() {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY(const PoolState state, PoolState::read(leading_.names));
  for (const auto& ring : state.rings) {
    const bool is_named = ring.use.directories > 0;
    if (!ring.record.has_ended || !is_named || state.pool_of(ring.record.setting()) != nullptr) continue;
    MENDFS_CO_TRY_VOID(co_await until_all_are_called());
    MENDFS_CO_TRY_VOID(co_await pools_.ensure_pool(ring.record.setting()));
  }
  co_return Result<void>();
}

/// Waits until each dataserver has told its room, or has had its time to do so.
Task<Result<void>> Restorer::until_all_are_called() {
  const Time end = leading_.loop.now() + timing::kHeartbeatTimeout;
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    if (ring->cluster.addresses[slot].empty()) continue;
    while (!leading_.map.watch()->view(slot).was_called() && leading_.loop.now() < end) {
      auto changed = leading_.map.changed().next();
      (void)co_await changed.until(end);
    }
  }
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
