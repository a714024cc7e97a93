#include "metaserver/commit/restore_gate.h"

#include <chrono>
#include <utility>

#include "base/rare.h"
#include "env/future.h"
#include "metaserver/group/way_back.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kGateLookEvery = std::chrono::seconds(1);

}  // namespace

RestoreGate::RestoreGate(Env& env, Namespace& names, Submitter& submitter, const ReadOnlyMode& read_only,
                         const RunningClock& clock, Duration closed_for)
    : env_(env),
      names_(names),
      submitter_(submitter),
      read_only_(read_only),
      clock_(clock),
      closed_for_(closed_for),
      accepted_here_(accepted_here(env.disk)) {}

InodeNumber RestoreGate::last_held() const {
  const Result<RestoreRecord> last = names_.last_restore();
  if (!last.ok()) return UINT64_MAX - 1;
  // A restore begins an epoch above all that any dataserver knows.
  return last->epoch <= accepted_here_ ? 0 : last->epoch << kEpochShift;
}

bool RestoreGate::holds_inode(InodeNumber inode) const {
  if (holds(inode)) return true;
  if (!is_closed()) return false;
  // A census gives old data a new inode.
  const Result<protocol::Attributes> found = names_.attributes(inode);
  return !found.ok() || holds(found->data());
}

bool RestoreGate::holds_step(const TidyLayer& step) const {
  if (!is_closed()) return read_only_.is_on();
  const Result<protocol::Attributes> layer = names_.attributes(step.layer);
  if (!layer.ok() || holds(layer->data())) return true;
  // A deletion takes the layers below along, if nobody else lies on them when it is applied.
  return step.step == LayerStep::Delete && !layer->below.empty() && holds(layer->below.back().number);
}

Duration RestoreGate::time_left() const {
  const Result<RestoreRecord> last = names_.last_restore();
  if (!last.ok()) return closed_for_;
  if (last->epoch <= accepted_here_) return Duration::zero();
  return clock_.left(closed_for_, {Series::Epochs, last->epoch, last->time});
}

bool RestoreGate::keeps_held_snapshot() const {
  const Result<RestoreRecord> last = names_.last_restore();
  return is_closed() && (!last.ok() || last->has_dropped_hold);
}

Task<Result<void>> RestoreGate::open() {
  MENDFS_CO_TRY_VOID(read_only_.check());
  MENDFS_CO_TRY(const RestoreRecord last, names_.last_restore());
  if (last.epoch == 0) co_return Result<void>();
  if (names_.level() >= kPromisedLevel) {
    Command::Body body = AcceptRestore{};
    const Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
    MENDFS_CO_TRY_VOID(refusal_of(outcome));
    // A restore by hand takes the command back. If this fails, the next checkpoint notes it.
    (void)co_await accept_here(env_.disk, last.epoch);
  } else {
    // The conversion waits for this, and nothing may be logged before it. run() logs the acceptance afterwards.
    MENDFS_CO_TRY_VOID(co_await accept_here(env_.disk, last.epoch));
    accepted_here_ = last.epoch;
  }
  env_.log.info("the restore is accepted: what only the metadata from before it needs is freed epoch={}", last.epoch);
  co_return Result<void>();
}

Task<void> RestoreGate::run() {
  while (!submitter_.failure()) {
    co_await sleep_for(env_.loop, kGateLookEvery);
    const Result<RestoreRecord> last = names_.last_restore();
    if (!last.ok() || last->epoch == 0 || time_left() > Duration::zero()) continue;
    if (keeps_held_snapshot()) continue;
    rare_branch<"gate: it opens when its time is over">();
    (void)co_await open();
  }
}

}  // namespace mendfs::metaserver
