#include "metaserver/placement/slow_disks.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace mendfs::metaserver {
namespace {

/// A dataserver tells of its disk's last 30 s. So one bad moment has passed out of its heartbeats after that.
constexpr auto kDiskTimesLast = std::chrono::seconds(30);
constexpr auto kWorkCountedEvery = std::chrono::seconds(5);
/// A disk that writes or compacts so much in a second has a reason to be slow, as in a rebuild.
constexpr std::uint64_t kBusyDiskBytes = 8U << 20;

std::uint64_t bytes_between(std::uint64_t one, std::uint64_t other) { return one < other ? other - one : one - other; }

}  // namespace

void SlowDisks::note(const RingLook& look) {
  work_.resize(look.ring.slots.size());
  for (Slot slot = 0; slot < work_.size(); ++slot)
    if (const auto& last = look.watch.view(slot).last) note_work(*last, look.now, work_[slot]);
  const std::map<Range, Suspect> before = std::exchange(suspects_, {});
  for (const auto& [range, list] : look.ring.lists->lists()) {
    const std::optional<Slot> slot = suspect_of(look, list);
    if (!slot) continue;
    const auto known = before.find(range);
    suspects_[range] = known != before.end() && known->second.slot == *slot ? known->second : Suspect{*slot, look.now};
  }
}

std::optional<Slot> SlowDisks::leaver(Range range, Time now) const {
  const auto found = suspects_.find(range);
  if (found == suspects_.end() || now < found->second.since + kDiskTimesLast) return std::nullopt;
  return found->second.slot;
}

void SlowDisks::note_work(const protocol::HeartbeatReply& reply, Time now, Work& work) {
  const bool is_known = work.counted_at != Time{};
  if (std::exchange(work.log_synced, reply.log_synced) != reply.log_synced && is_known)
    work.active_until = now + kDiskTimesLast;
  if (is_known && now < work.counted_at + kWorkCountedEvery) return;
  const std::uint64_t bytes = bytes_between(std::exchange(work.stored_bytes, reply.stored_bytes), reply.stored_bytes) +
                              bytes_between(std::exchange(work.dead_bytes, reply.dead_bytes), reply.dead_bytes);
  const auto seconds =
      static_cast<std::uint64_t>((now - std::exchange(work.counted_at, now)) / std::chrono::seconds(1));
  if (is_known && bytes >= kBusyDiskBytes * seconds) work.busy_until = now + kDiskTimesLast;
}

bool SlowDisks::is_slow(const RingLook& look, Slot slot) const {
  const SlotView& view = look.watch.view(slot);
  if (!view.reachable || !view.last->slow_disk) return false;
  const bool is_busy = look.now < work_[slot].busy_until;
  return look.hangs(slot) || (!is_busy && view.last->slow_disk->median_ms >= protocol::SlowDisk::kSlowMs);
}

/// A disk that has nothing to do tells nothing either. But then no write waits for the slow one.
bool SlowDisks::is_quick(const RingLook& look, Slot slot) const {
  const SlotView& view = look.watch.view(slot);
  return view.reachable && !view.last->slow_disk && look.now < work_[slot].active_until;
}

std::optional<Slot> SlowDisks::suspect_of(const RingLook& look, const HolderList& list) const {
  const auto slow =
      std::ranges::find_if(list.holders, [&](const Holder& holder) { return is_slow(look, holder.slot); });
  if (slow == list.holders.end()) return std::nullopt;
  // It catches up first, so that the copy which it lacks is made each time that it is back.
  // One that is drained would never come back, so it stays until its copy is made elsewhere.
  const bool is_needed = look.is_being_filled(slow->slot) || look.ring.leaving.contains(slow->slot);
  if (is_needed && !look.hangs(slow->slot)) return std::nullopt;
  std::vector<Slot> staying = list.slots();
  std::erase_if(staying,
                [&](Slot slot) { return !is_quick(look, slot) || !look.watch.is_source(slot, list, look.ring); });
  if (staying.size() < std::max<std::size_t>(list.write_min, list.copy_count - 1)) return std::nullopt;
  if (!look.topology.keeps_hosts(list, staying)) return std::nullopt;
  // Memory is always quick, and forgets all at a restart.
  if (look.topology.crowding(staying).is_all_volatile) return std::nullopt;
  return slow->slot;
}

}  // namespace mendfs::metaserver
