#include "tests/sim/seeds/disk_watch.h"

#include <algorithm>

#include "env/future.h"

namespace mendfs::sim {
namespace {

constexpr auto kDisksLookEvery = 500ms;
/// The metaserver decides by heartbeats, and its decision takes a moment to arrive. What was written in so many looks
/// it need not have known.
constexpr std::size_t kLooksUnknown = 8;

/// Another holder may need more for the same range, as long as its disk is too full to record a deletion.
Placement as_stored_in(store::BlockStore* store, Slot slot, Placement placement) {
  if (store == nullptr) return placement;
  // The size of a range counts each short block as a whole one, although the disk holds only the block's bytes.
  if (const Result<store::StoreSpace> space = store->space(); space.ok() && placement.disks.contains(slot))
    placement.disks[slot].room += space->run_bytes - std::min(space->run_bytes, space->stored_bytes);
  for (const store::RangeState& state : store->superblock().ranges)
    if (state.complete && !state.behind)
      placement.bytes[state.range] = std::min(placement.bytes[state.range], store->run_bytes(state.range));
  return placement;
}

}  // namespace

DiskWatch::DiskWatch(Cluster& cluster, Journal& journal) : cluster_(cluster), journal_(journal) {
  scope_.spawn(watch(cluster.world().process("monitor").loop()));
}

Task<void> DiskWatch::watch(Loop& loop) {
  for (;;) {
    co_await sleep_for(loop, kDisksLookEvery);
    look();
  }
}

void DiskWatch::look_for_former_holders() {
  const HolderTable lists = cluster_.lists();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    std::vector<Range>& ranges = ranges_[slot];
    if (store::BlockStore* store = cluster_.store(slot)) {
      ranges.clear();
      for (const store::RangeState& state : store->superblock().ranges) ranges.push_back(state.range);
    }
    for (const Range range : ranges)
      if (const HolderList* list = lists.find(range); list == nullptr || !list->has(slot))
        journal_.former_holder_at[range] = cluster_.world().now();
  }
}

void DiskWatch::note_full(const std::vector<Slot>& slots) {
  journal_.full_disk_at = cluster_.world().now();
  const HolderTable lists = cluster_.lists();
  for (const Slot slot : slots)
    for (const Range range : lists.ranges_of(slot)) journal_.full_holder_at[range] = journal_.full_disk_at;
}

/// specification/undo.md: "Files are purged early only for a reserve of about a minute of writes on each disk, and for
/// the room that a repair, a drain or a migration waits for." The reserve is 2 % of disks as small as these, and at
/// least one largest write or a fifth.
std::uint64_t DiskWatch::room_before_purge(std::uint64_t disk_size) const {
  if (journal_.may_copies_need_room) return disk_size / 5;
  return std::max(disk_size / 50, std::min(disk_size / 5, cluster_.largest_write()));
}

void DiskWatch::look() {
  look_for_former_holders();
  std::vector<Slot> full;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    const Result<DiskSpace> space = cluster_.data(slot).disk().space();
    // Writes leave the reserve free, and room for a segment and for what is on its way.
    const std::uint64_t reserve = cluster_.seat(slot).reserve_size();
    if (space.ok() && space->free_bytes < 2 * reserve) full.push_back(slot);
    if (space.ok() && space->free_bytes < 2 * reserve + room_before_purge(space->total_bytes))
      journal_.see_short_disk(slot);
  }
  if (!full.empty()) note_full(full);
  if (cluster_.seat(0).disk_size == Cluster::Seat::kLargeDisk) return;
  Placement placement = cluster_.placement();
  recent_bytes_.push_back(placement.bytes);
  if (recent_bytes_.size() > kLooksUnknown) recent_bytes_.pop_front();
  for (auto& [range, bytes] : placement.bytes)
    for (const auto& earlier : recent_bytes_) {
      const auto found = earlier.find(range);
      bytes = std::min(bytes, found == earlier.end() ? 0 : found->second);
    }
  for (const auto& [range, list] : placement.lists.lists())
    for (const Holder& holder : list.holders) {
      // One that comes back has its copy still.
      if (!held_.emplace(range, holder.slot).second) continue;
      const std::string overfull =
          find_overfull_disk(as_stored_in(cluster_.store(holder.slot), holder.slot, placement), holder.slot, range);
      if (!overfull.empty()) journal_.fail(overfull);
    }
}

}  // namespace mendfs::sim
