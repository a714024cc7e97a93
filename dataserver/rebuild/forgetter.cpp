#include "dataserver/rebuild/forgetter.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "dataserver/rebuild/hand_over.h"
#include "dataserver/rebuild/taken_lists.h"
#include "env/future.h"

namespace mendfs::rebuild {
namespace {

using namespace std::chrono_literals;

/// Between two looks at the index, so that others come in.
constexpr auto kBreath = 1ms;

}  // namespace

void Forgetter::forget(const std::vector<Range>& ranges) {
  std::erase_if(awaiting_consent_, [this](Range range) { return !is_left(range); });
  for (const Range range : ranges)
    if (is_left(range)) wanted_.insert(range);
  if (wanted_.empty() || is_running_) return;
  is_running_ = true;
  scope_.spawn(run());
}

bool Forgetter::is_left(Range range) const { return rebuild::is_left(node_.store.superblock(), range); }

void Forgetter::ask_for_consent(Range range) {
  awaiting_consent_.insert(range);
  node_.env.log.error(
      "this dataserver keeps the last copy of a placement group that was declared lost: see "
      "\"A lost placement group turns up\" in runbook.md range={}",
      static_cast<std::uint32_t>(range));
}

Task<void> Forgetter::run() {
  while (!wanted_.empty()) {
    const std::set<Range> wanted = std::exchange(wanted_, {});
    std::vector<Range> ranges;
    for (const Range range : wanted) {
      // Or the holders would list all that they have, again and again.
      const bool is_waiting = awaiting_consent_.contains(range) && node_.list(range) != nullptr && !has_consent(node_);
      if (!is_left(range) || is_waiting) continue;
      awaiting_consent_.erase(range);
      Result<HandOver> handed = HandOver::Done;
      // No file is left in a ring that has ended.
      if (node_.list(range) != nullptr) handed = co_await hand_over(node_, range);
      if (handed) {
        *handed == HandOver::Done ? ranges.push_back(range) : ask_for_consent(range);
        continue;
      }
      // The metaserver asks again.
      node_.env.log.debug("a range that was left is kept for now range={} reason=\"{}\"",
                          static_cast<std::uint32_t>(range), handed.error().message);
    }
    if (ranges.empty()) continue;
    const Result<void> removed = co_await remove(std::move(ranges));
    if (removed) continue;
    node_.env.log.warn("removed replicas cannot be freed now reason=\"{}\"", removed.error().message);
    node_.stop_if_store_failed(removed.error());
    break;
  }
  is_running_ = false;
}

Task<Result<void>> Forgetter::remove(std::vector<Range> ranges) {
  store::BlockStore& store = node_.store;
  // Nothing may rest on what is left of them, from before the first block goes.
  for (const Range range : ranges)
    if (is_left(range)) store.superblock().range_state(range)->complete = false;
  MENDFS_CO_TRY_VOID(co_await store.save_superblock());
  MENDFS_CO_TRY_VOID(co_await remove_runs(ranges));
  // Or the next start would find their records again.
  MENDFS_CO_TRY_VOID(co_await store.flush_index());
  std::vector<std::uint32_t> freed;
  for (const Range range : ranges) {
    if (!is_left(range)) continue;
    std::erase_if(store.superblock().ranges, [&](const store::RangeState& state) { return state.range == range; });
    freed.push_back(static_cast<std::uint32_t>(range));
  }
  MENDFS_CO_TRY_VOID(co_await store.save_superblock());
  if (!freed.empty()) node_.env.log.info("freed the removed replicas of placement groups {}", fmt::join(freed, ", "));
  // The next loss needs a consent of its own.
  if (left_ranges(store.superblock()).empty() && has_consent(node_))
    MENDFS_CO_TRY_VOID(node_.env.disk.remove_now(kGiveBackName));
  co_return Result<void>();
}

Task<Result<void>> Forgetter::remove_runs(std::vector<Range> ranges) {
  std::string cursor;
  std::size_t count = 0;  // since the first entry
  for (;;) {
    std::erase_if(ranges, [&](Range range) { return !is_left(range); });
    if (ranges.empty()) co_return Result<void>();
    MENDFS_CO_TRY(store::RemovedRuns removed, co_await node_.store.remove_runs(ranges, std::move(cursor)));
    count += removed.count;
    cursor = std::move(removed.cursor);
    // A copy may still have been on its way here: the last look finds nothing.
    if (cursor.empty() && std::exchange(count, 0) == 0) co_return Result<void>();
    co_await sleep_for(node_.env.loop, kBreath);
    co_await node_.store.clients().make_way(store::BackgroundWork::Rebuild);
  }
}

}  // namespace mendfs::rebuild
