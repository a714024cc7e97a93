#include "metaserver/migrate/layer_keeper.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

namespace mendfs::metaserver {
namespace {

constexpr Duration kTidyEvery = std::chrono::seconds(1);
/// Between two pages of a long queue.
constexpr Duration kTidyPause = std::chrono::milliseconds(100);
constexpr std::size_t kLayersAtOnce = 256;
/// Each attempt makes the mounts that use the layer ask for their files again. One with a lost block fails for good.
constexpr Duration kFirstMergePause = std::chrono::seconds(2);
constexpr Duration kLastMergePause = std::chrono::hours(1);
/// A merge takes space before it gives some free. The last percents are for people.
constexpr std::uint64_t kFreeForMerges = 20;  // one part in so many

}  // namespace

Task<void> LayerKeeper::run() {
  for (InodeNumber after = 0; !submitter_.failure();) {
    auto merged = merged_.next();
    if (!read_only_.is_on() && map_.watch() != nullptr) {
      Result<std::vector<TidyLayer>> page =
          submitter_.checked(names_.untidy_layers(after, kLayersAtOnce, env_.loop.wall_now()));
      if (!page.ok()) co_return;
      after = page->size() < kLayersAtOnce ? 0 : page->back().layer;
      co_await tidy(std::move(*page));
    }
    if (!is_merging_ && after == 0) co_await mover_.rest();
    (void)co_await merged.until(env_.loop.now() + (after == 0 ? kTidyEvery : kTidyPause));
  }
}

Task<void> LayerKeeper::tidy(std::vector<TidyLayer> page) {
  const Time now = env_.loop.now();
  std::erase_if(pauses_, [now](const auto& pause) { return now >= pause.second.end + kLastMergePause; });
  if (page.empty()) co_return;
  const bool may_merge = is_safe();
  std::vector<Task<Result<Outcome>>> commands;
  for (const TidyLayer& next : page) {
    const bool changes_a_file = next.step == LayerStep::Collapse || next.step == LayerStep::Merge;
    if (next.step == LayerStep::Wait || (changes_a_file && !may_merge) || gate_.holds_step(next)) continue;
    if (next.step != LayerStep::Merge) {
      commands.push_back(submitter_.submit(next));
      continue;
    }
    const auto pause = pauses_.find(next.layer);
    if (is_merging_ || (pause != pauses_.end() && now < pause->second.end) || !has_room()) continue;
    is_merging_ = true;
    scope_.spawn(try_merge(next));
  }
  (void)co_await all_of(env_.loop, std::move(commands));
}

/// Nobody is writing that the metadata does not know, and all dataservers can hear what is done.
bool LayerKeeper::is_safe() {
  const Result<SharedRing> ring = map_.state();
  const Result<bool> are_marks_back = submitter_.checked(names_.are_marks_back());
  if (!ring.ok() || !are_marks_back.ok() || !*are_marks_back || !sessions_.are_lapsed_fenced()) return false;
  const std::set<Slot> holders = (*ring)->holders();
  return std::all_of(holders.begin(), holders.end(), [this](Slot slot) { return map_.watch()->view(slot).reachable; });
}

bool LayerKeeper::has_room() {
  const Result<std::optional<Space>> measured = space_.measure();
  if (!measured.ok()) return false;
  const std::optional<Space>& space = *measured;
  return !space || space->free >= (space->free + space->used) / kFreeForMerges;
}

Task<void> LayerKeeper::try_merge(TidyLayer step) {
  const Result<Outcome> begun = co_await submitter_.submit(step);
  const Result<EndMerge> layers = refusal_of(begun).ok() ? unpack<EndMerge>(begun->body) : refusal_of(begun).error();
  if (layers.ok()) {
    const Duration before = pauses_[step.layer].length;
    pauses_.erase(step.layer);
    const Result<void> merged = co_await merge(*layers);
    if (!merged.ok() && merged.code() != ErrorCode::StaleHandle) {
      const Duration pause = std::clamp(2 * before, kFirstMergePause, kLastMergePause);
      pauses_[layers->lower] = {pause, env_.loop.now() + pause};
      env_.log.info("layers are merged later layer={} reason=\"{}\"", layers->lower, merged.error().message);
    }
    if (merged.ok()) merged_.notify_all();
  }
  is_merging_ = false;
}

Task<Result<void>> LayerKeeper::merge(EndMerge layers) {
  MENDFS_CO_TRY(const protocol::Attributes upper, submitter_.checked(names_.attributes(layers.upper)));
  MENDFS_CO_TRY(const std::uint64_t end, co_await settler_.settle(upper));
  std::function<bool()> may_go_on = [this] { return has_room(); };
  MENDFS_CO_TRY_VOID(co_await mover_.merge(layers, end, std::move(may_go_on)));
  const Result<Outcome> ended = co_await submitter_.submit(layers);
  co_return refusal_of(ended);
}

}  // namespace mendfs::metaserver
