#include "metaserver/migrate/layer_keeper.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "metaserver/migrate/preconditions.h"

namespace mendfs::metaserver {
namespace {

constexpr Duration kTidyEvery = std::chrono::seconds(1);
/// This is the pause between two pages of a long queue.
constexpr Duration kTidyPause = std::chrono::milliseconds(100);
constexpr std::size_t kLayersAtOnce = 256;
/// Each attempt makes the mounts that use the layer ask for their files again. One with a lost block fails for good.
constexpr Duration kFirstMergePause = std::chrono::seconds(2);
constexpr Duration kLastMergePause = std::chrono::hours(1);
/// The first drop waits, because a file that was closed a moment ago is merged within this time anyway.
constexpr Duration kFirstDropAfter = std::chrono::seconds(12);
/// A file that stays open goes on hiding blocks. They are looked for again at this interval, and during a tenth of the
/// time at most.
constexpr Duration kDropEvery = std::chrono::seconds(30);
constexpr int kPausesPerDrop = 10;
constexpr const char* kDiskIsFull = "a disk is full";

}  // namespace

LayerKeeper::LayerKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, SessionKeeper& sessions,
                         LayerSettler& settler)
    : leading_(leading),
      gate_(gate),
      sessions_(sessions),
      settler_(settler),
      holders_(leading, calls),
      job_(leading.jobs, {.name = "merges", .every = kTidyEvery}, [this] { return step(); }) {}

Task<Result<Progress>> LayerKeeper::step() {
  Progress progress{.waits_for = retried_reason_};
  for (InodeNumber after = 0;;) {
    const auto read_page = [&] {
      return leading_.names.untidy_layers(after, page_size(kLayersAtOnce), leading_.loop.wall_now());
    };
    MENDFS_CO_TRY(std::vector<TidyLayer> page, co_await leading_.names.without_blocking(read_page));
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    after = page.size() < page_size(kLayersAtOnce) ? 0 : page.back().layer;
    MENDFS_CO_TRY_VOID(add_unqueued_merges(page));
    if (progress.waits_for.empty()) progress.waits_for = reason_to_wait(page);
    co_await tidy(std::move(page));
    if (after == 0) break;
    co_await job_.pause(kTidyPause);
  }
  co_return progress;
}

/// The layer of a frozen file waits until those below it are merged.
Result<void> LayerKeeper::add_unqueued_merges(std::vector<TidyLayer>& page) {
  for (const TidyLayer& upper : std::vector(page)) {
    if (upper.step != LayerStep::Wait) continue;
    MENDFS_TRY(const auto merge, leading_.names.unqueued_merge_below(upper.layer, leading_.loop.wall_now()));
    if (merge) page.push_back(*merge);
  }
  std::ranges::sort(page, {}, &TidyLayer::layer);
  return {};
}

/// No merge is due of a file that is in use, or that the way back from a restore holds.
std::string LayerKeeper::reason_to_wait(const std::vector<TidyLayer>& page) {
  if (page.empty()) return {};
  const Result<void> safe = check_safe();
  for (const TidyLayer& next : page) {
    if ((next.step != LayerStep::Merge && next.step != LayerStep::Collapse) || gate_.holds_step(next)) continue;
    if (!safe.ok()) return safe.error().message;
    const auto pause = pauses_.find(next.layer);
    if (pause != pauses_.end() && !pause->second.reason.empty()) return pause->second.reason;
  }
  return {};
}

Task<void> LayerKeeper::tidy(std::vector<TidyLayer> page) {
  const Time now = leading_.loop.now();
  std::erase_if(pauses_, [now](const auto& pause) { return now >= pause.second.end + kLastMergePause; });
  if (page.empty()) co_return;
  const bool is_all_safe = check_safe().ok();
  // Open files are due again and again, and the others must get their turn.
  std::rotate(page.begin(), std::ranges::upper_bound(page, last_worked_on_, {}, &TidyLayer::layer), page.end());
  std::vector<Task<Result<Outcome>>> commands;
  for (const TidyLayer& next : page) {
    const bool is_left = next.step == LayerStep::Leave && !stack_over(next.layer);
    if (!is_left && !may_touch(next, is_all_safe)) continue;
    if (is_left || next.step == LayerStep::Delete || next.step == LayerStep::Collapse) {
      commands.push_back(leading_.submitter.submit(next));
    } else if (is_all_safe && is_due(next) && !is_merging_) {
      const std::optional<LayerStack> stack = stack_over(next.layer);
      if (!stack || gate_.holds(stack->whole.number_of(stack->depth - 1))) continue;
      is_merging_ = true;
      last_worked_on_ = next.layer;
      scope_.spawn(work_on(next, stack->whole.layout));
    }
  }
  (void)co_await all_of(leading_.loop, std::move(commands));
}

/// Returns true if the metadata knows all writers, and all holders can hear what is done.
Result<void> LayerKeeper::check_safe() {
  MENDFS_TRY_VOID(check_holders_answer(leading_.map));
  MENDFS_TRY(const bool are_marks_back, leading_.names.are_marks_back());
  if (!are_marks_back)
    return Error{ErrorCode::Unavailable, "not all mounts have called since the metadata was restored"};
  return check_lapsed_fenced(sessions_);
}

/// Nothing of a layer is changed or freed without this.
bool LayerKeeper::may_touch(const TidyLayer& next, bool is_all_safe) const {
  return (is_all_safe || next.step == LayerStep::Delete) && !gate_.holds_step(next);
}

bool LayerKeeper::is_due(const TidyLayer& next) {
  const Time now = leading_.loop.now();
  const auto pause = pauses_.find(next.layer);
  if (pause != pauses_.end() && pause->second.step == next.step) return now >= pause->second.end;
  if (next.step != LayerStep::Wait) return true;
  pauses_[next.layer] = {next.step, now + kFirstDropAfter};
  return false;
}

std::optional<LayerStack> LayerKeeper::stack_over(InodeNumber layer) {
  Result<std::optional<LayerStack>> stack = leading_.names.stack_over(layer);
  if (!stack.ok()) return std::nullopt;
  return std::move(*stack);
}

Task<void> LayerKeeper::work_on(TidyLayer step, Layout layout) {
  MENDFS_ASSERT(step.step != LayerStep::Delete && step.step != LayerStep::Collapse);
  Pause pause = pauses_[step.layer];
  pauses_.erase(step.layer);
  if (step.step == LayerStep::Merge) retried_reason_ = pause.reason;
  Result<void> done = Error{ErrorCode::Unavailable, "it is not merged yet"};
  const bool is_merge_due = step.step == LayerStep::Merge && leading_.loop.now() >= pause.next_merge;
  // Looking for room disturbs no mount, so a full disk must not lengthen the pause beyond that between two drops.
  const bool waits_for_room =
      is_merge_due && pause.between_merges >= kDropEvery && !holders_.has_room_for_pieces(layout);
  if (waits_for_room) {
    pause.reason = kDiskIsFull;
  } else if (is_merge_due) {
    done = co_await try_merge(&step, layout);
    pause.between_merges = std::clamp(2 * pause.between_merges, kFirstMergePause, kLastMergePause);
    pause.next_merge = leading_.loop.now() + pause.between_merges;
    if (!done.ok() && done.code() != ErrorCode::StaleHandle) {
      pause.reason = done.error().message;
      leading_.env.log.info("layers are merged later layer={} reason=\"{}\"", step.layer, pause.reason);
    }
  }
  pause.step = step.step;
  pause.end = pause.next_merge;
  // Dropping the hidden blocks needs no room, and frees all that a merge would have freed.
  if (!done.ok()) {
    const Time begun = leading_.loop.now();
    const Result<void> dropped = co_await drop_hidden(step.layer);
    const Time now = leading_.loop.now();
    const Time next_drop = now + std::max(kDropEvery, kPausesPerDrop * (now - begun));
    pause.end = step.step == LayerStep::Merge && !waits_for_room ? std::min(pause.next_merge, next_drop) : next_drop;
    if (dropped.ok() && step.step == LayerStep::Leave) (void)co_await leading_.submitter.submit(step);
    if (!dropped.ok() && dropped.code() != ErrorCode::StaleHandle)
      leading_.env.log.info("hidden blocks are dropped later layer={} reason=\"{}\"", step.layer,
                            dropped.error().message);
  }
  if (!done.ok()) pauses_[step.layer] = pause;
  MENDFS_ASSERT(is_merging_);
  is_merging_ = false;
  retried_reason_.clear();
  job_.wake();
}

/// The layer gets another inode number, which is put into `step`.
Task<Result<void>> LayerKeeper::try_merge(TidyLayer* step, Layout layout) {
  if (!holders_.has_room_for_pieces(layout)) co_return Error{ErrorCode::NoSpace, kDiskIsFull};
  if (!may_touch(*step, check_safe().ok())) {
    rare_branch<"merge: a server goes away just before it">();
    co_return Error{ErrorCode::Unavailable, "a server is offline"};
  }
  const Result<Outcome> begun = co_await leading_.submitter.submit(*step);
  MENDFS_CO_TRY_VOID(refusal_of(begun));
  MENDFS_CO_TRY(const EndMerge layers, unpack<EndMerge>(begun->body));
  step->layer = layers.lower;
  co_return co_await merge(layers);
}

Task<Result<void>> LayerKeeper::merge(EndMerge layers) {
  MENDFS_CO_TRY(const protocol::Attributes upper, leading_.names.attributes(layers.upper));
  MENDFS_CO_TRY(const std::uint64_t end, co_await settler_.settle(upper));
  protocol::FileRef pair = protocol::ref_of(upper);
  pair.below.resize(1);
  MENDFS_CO_TRY(const protocol::MergeWay way, co_await holders_.choose_way(pair, end));
  MENDFS_CO_TRY_VOID(co_await holders_.merge(std::move(pair), way));
  layers.is_upwards = way == protocol::MergeWay::Upwards;
  co_return co_await leading_.commit(layers);
}

Task<Result<void>> LayerKeeper::drop_hidden(InodeNumber layer) {
  std::optional<LayerStack> stack = stack_over(layer);
  if (!stack) co_return Result<void>();
  protocol::FileRef layers = std::move(stack->whole);
  // A restored checkpoint must find the top and the cuts that hide the blocks.
  MENDFS_CO_TRY_VOID(co_await settler_.tell(layers));
  MENDFS_ASSERT(stack->depth > 0);
  layers.below.resize(stack->depth);
  layers.owner = 0;
  co_return co_await holders_.merge(std::move(layers), protocol::MergeWay::DropHidden);
}

}  // namespace mendfs::metaserver
