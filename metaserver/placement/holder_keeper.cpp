#include "metaserver/placement/holder_keeper.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// Besides each answer and each silence of a dataserver: some decisions wait for a time.
constexpr auto kDecideEvery = std::chrono::milliseconds(250);

/// Whether there are all copies of everything. Then nobody needs those of a server that has left the lists.
bool are_all_whole(const RingState& ring, const RingWatch& watch) {
  const auto& lists = ring.lists->lists();
  return std::all_of(lists.begin(), lists.end(), [&](const auto& known) {
    const HolderList& list = known.second;
    const auto count = std::count_if(list.holders.begin(), list.holders.end(),
                                     [&](const Holder& holder) { return watch.is_source(holder.slot, list, ring); });
    return count >= list.copy_count;
  });
}

/// It answers, and has not freed all its ranges yet: it may still have to give the holders what they have lost.
bool is_handing_over(const SlotView& view, const RingState& ring) {
  if (!view.reachable) return view.is_up;
  const std::vector<Range>& left = view.last->left;
  return !view.last->ranges.empty() ||
         std::any_of(left.begin(), left.end(), [&](Range range) { return ring.lists->find(range) != nullptr; });
}

}  // namespace

HolderKeeper::HolderKeeper(Leading& leading, Heartbeats& heartbeats)
    : leading_(leading),
      heartbeats_(heartbeats),
      job_(leading.jobs,
           {.name = "replication",
            .every = kDecideEvery,
            .is_started_by_owner = true,
            .woken_by = &leading.map.changed()},
           [this] { return step(); }) {}

void HolderKeeper::start(const PlanOptions& options) {
  MENDFS_ASSERT(!plan_.has_value());
  plan_.emplace(options);
  awake_at_ = leading_.loop.now();
  job_.start(kDecideEvery);
}

std::optional<Duration> HolderKeeper::rest_left(Slot slot) const {
  const std::optional<Time> until = plan_ ? plan_->rests_until(slot, leading_.loop.now()) : std::nullopt;
  if (!until) return std::nullopt;
  return *until - leading_.loop.now();
}

Task<Result<Progress>> HolderKeeper::step() {
  const Time before = std::exchange(awake_at_, leading_.loop.now());
  // This process stood still, and everybody seems to be silent: they are asked first.
  if (awake_at_ - before > timing::kHeartbeatEvery) {
    co_await sleep_for(leading_.loop, timing::kHeartbeatEvery);
    awake_at_ += timing::kHeartbeatEvery;
  }
  Progress progress;
  if (leading_.read_only.is_on() || !leading_.has_filesystem()) co_return progress;
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) co_return progress;
  heartbeats_.call_new_servers();
  const Result<bool> has_changed = co_await change_lists(ring.get());
  if (!has_changed.ok())
    progress.wait_for("the replica sets cannot be changed: " + has_changed.error().message);
  else if (!*has_changed)
    co_await let_go(ring.get());
  if (!plan_->waits().requests.empty() || plan_->waits().is_at_limit)
    progress.wait_for("the disks that could take a copy have too little space");
  co_return progress;
}

Task<Result<bool>> HolderKeeper::change_lists(const RingState* ring) {
  std::set<Slot> silent = plan_->not_to_be_called();
  std::set<Slot> at_work = silent;
  std::erase_if(at_work, [this](Slot slot) { return rest_left(slot).has_value(); });
  SetHolders command{plan_->next(*ring, *leading_.map.watch(), leading_.loop.now())};
  for (const Slot slot : at_work)
    if (const std::optional<Duration> rest = rest_left(slot))
      leading_.env.log.warn("writes go on without a slow disk slot={} address={} seconds={}", slot,
                            ring->cluster.addresses[slot], std::chrono::ceil<std::chrono::seconds>(*rest).count());
  // Until its removal is applied, a call would let a holder answer reads under the old list again.
  if (command.changes.empty()) silent.clear();
  silent.insert(plan_->not_to_be_called().begin(), plan_->not_to_be_called().end());
  for (const SetHolders::Change& change : command.changes)
    for (const Slot slot : ring->lists->find(change.range)->slots())
      if (!leading_.map.watch()->view(slot).reachable && std::ranges::count(change.holders, slot) == 0)
        silent.insert(slot);
  heartbeats_.do_not_call(silent);
  if (command.changes.empty())
    if (auto change = primary_plan_.next(*ring, *leading_.map.watch(), leading_.loop.now()))
      command.changes.push_back(*change);
  if (command.changes.empty()) co_return false;
  primary_plan_.restart();
  const std::vector<SetHolders::Change> changes = command.changes;
  for (const SetHolders::Change& change : changes)
    MENDFS_ASSERT(ring->lists->find(change.range) != nullptr && !change.holders.empty());
  Command::Body body = std::move(command);
  const Result<void> refused = co_await leading_.commit(std::move(body));
  heartbeats_.do_not_call(plan_->not_to_be_called());
  if (!refused.ok()) co_return refused.error();
  for (const SetHolders::Change& change : changes)
    leading_.env.log.info("a placement group has other replicas range={} before=\"{}\" now=\"{}\"",
                          static_cast<std::uint32_t>(change.range),
                          fmt::join(ring->lists->find(change.range)->slots(), " "), fmt::join(change.holders, " "));
  heartbeats_.call_all_now();
  co_return true;
}

Task<void> HolderKeeper::let_go(const RingState* ring) {
  for (const auto& [slot, leaving] : ring->leaving) {
    if (!ring->lists->ranges_of(slot).empty() || !are_all_whole(*ring, *leading_.map.watch())) continue;
    if (is_handing_over(leading_.map.watch()->view(slot), *ring) || is_needed_(slot)) continue;
    Command::Body body = RemoveServer{.slot = slot};
    const Result<void> removed = co_await leading_.commit(std::move(body));
    if (!removed.ok()) continue;
    leading_.env.log.info("a dataserver is empty and has left slot={} address={}", slot, ring->cluster.addresses[slot]);
    // They know it after a restore of older metadata.
    heartbeats_.call_all_now();
  }
}

}  // namespace mendfs::metaserver
