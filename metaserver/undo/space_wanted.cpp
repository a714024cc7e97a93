#include "metaserver/undo/space_wanted.h"

#include <algorithm>

#include "block/placement.h"

namespace mendfs::metaserver {
namespace {

/// The reserve is a little more than the 64th of a disk below which placement takes the disk for full. Both
/// are capped on large disks: see DiskUse::capped().
constexpr double kReservePart = 0.02;
constexpr double kReservePartMax = 0.2;
/// Purged space comes back after some seconds. A purge frees what recent writes would take, up to this part of the
/// disk, so that a fast writer does not wait again at once.
constexpr double kPurgedToPartMax = 1.0 / 8;
/// Compaction leaves this part of a disk as dead bytes until the disk is all but full.
constexpr double kDeadPartLeft = 1.0 / 32;
/// Compaction works that hard only until this part of the disk is free.
constexpr double kCompactedToPart = 1.0 / 8;
/// Dead bytes may be spread too thinly to be freed. Writes need this much that is free already.
constexpr double kWritablePart = 1.0 / 512;
constexpr double kWritableMax = 1 << 30;
constexpr double kWritablePartMax = 1.0 / 16;
/// The dataservers keep this much for each other.
constexpr double kFullBelowBytes = 16 << 20;
/// The trash is not spread evenly. One disk may have this many times the mean part.
constexpr double kTrashUnevenness = 1.25;
constexpr double kTooLittlePart = 0.01;
/// `df` counts the trash as free, so writes do not fail for more than this.
constexpr double kTooLittleIfFull = 1 << 20;

double writable_min(double size, double largest_write) {
  return std::max(std::min(size * kWritablePartMax, largest_write), std::min(size * kWritablePart, kWritableMax));
}

/// Returns what writes and compaction lack on the dataserver, or 0.
double lack_of_writes(const DiskUse& use, Slot slot, double dead, double written, double largest_write) {
  const double size = use.size(slot);
  const double reserve =
      std::max(size * use.capped(slot, kReservePart), std::min(size * kReservePartMax, largest_write));
  const double free_soon = use.free_now(slot) + std::max(dead - size * kDeadPartLeft, 0.0);
  double lack = 0;
  if (free_soon < reserve) lack = std::max(reserve, std::min(reserve + written, size * kPurgedToPartMax)) - free_soon;
  if (use.free(slot) < writable_min(size, largest_write))
    lack = std::max(lack, 2 * writable_min(size, largest_write) - use.free(slot));
  return lack;
}

/// Returns the most that a waiting copy lacks, or 0, and its range. A copy counts only if the trash can make it fit.
auto lack_of_copies(const DiskUse& use, Slot slot, double dead, const SpaceWanted::Demand& demand) {
  // On a large disk, compaction needs hours to free what an earlier purge has left as dead bytes. Unless those count
  // as free, the same lack is purged again and again.
  const double size = use.size(slot);
  const double free_soon = std::min(use.free_now(slot) + dead - size * kDeadPartLeft, size * kCompactedToPart);
  const double coming = std::max(free_soon - use.free(slot), 0.0);
  std::pair<double, std::optional<Range>> most;
  for (auto [request, end] = demand.requests.equal_range(slot); request != end; ++request) {
    const double lack = use.lack(slot, request->second) - coming;
    const double in_trash = (use.used(slot) + request->second.bytes) * demand.trash_part * kTrashUnevenness;
    const bool can_shrink_to_fit = lack <= request->second.bytes;
    if (lack <= in_trash && lack > most.first) most = {lack, can_shrink_to_fit ? request->second.range : std::nullopt};
  }
  return most;
}

}  // namespace

SpaceWanted::SpaceWanted(const DiskUse& use, const RingWatch& watch, const Demand& demand) {
  for (const Slot slot : use.members()) {
    const SlotView& view = watch.view(slot);
    // A dataserver that cannot measure its disk reports a size of 0, which is no shortage.
    if (!view.reachable || !view.last || view.last->total_bytes == 0) continue;
    auto dead = static_cast<double>(view.last->dead_bytes);
    // A copy that waited for these bytes would wait for ever.
    if (const auto stuck = demand.stuck.find(slot); stuck != demand.stuck.end())
      dead -= std::max(stuck->second - use.size(slot) * kDeadPartLeft, 0.0);
    const auto written = demand.written.find(slot);
    const double for_writes =
        lack_of_writes(use, slot, dead, written == demand.written.end() ? 0 : written->second, demand.largest_write);
    const auto [for_copy, range] = lack_of_copies(use, slot, dead, demand);
    if (range) waiting_copies_[*range] = slot;
    const double lack = std::max(for_writes, for_copy);
    if (use.free(slot) < std::max(kFullBelowBytes, writable_min(use.size(slot), demand.largest_write)))
      full_.insert(slot);
    if (lack <= 0) continue;
    lacking_[slot] = lack;
    margins_[slot] = use.free(slot) + lack;
    const double little = use.size(slot) * use.capped(slot, kTooLittlePart);
    too_little_ =
        std::min(too_little_, static_cast<std::uint64_t>(is_full(slot) ? std::min(little, kTooLittleIfFull) : little));
  }
}

bool SpaceWanted::is_any_full() const {
  return std::ranges::any_of(lacking_, [this](const auto& lack) { return is_full(lack.first); });
}

void SpaceWanted::expect(Slot slot, double bytes) {
  const auto found = lacking_.find(slot);
  if (found == lacking_.end()) return;
  found->second -= bytes;
  if (found->second <= 0) lacking_.erase(found);
}

SpaceWanted::Bytes SpaceWanted::taken_by(const Layout& layout, std::uint64_t size, const HolderTable& lists) const {
  Bytes taken;
  const std::uint64_t blocks = (size + layout.block_size - 1) / layout.block_size;
  for (const BlockIndex first : column_starts(0, blocks, layout)) {
    const HolderList* const list = lists.find(range_of(first, layout));
    if (list == nullptr) continue;
    const std::uint64_t count = layout.striping().count_between(first, blocks);
    const std::uint64_t bytes = std::min(size, count * layout.block_size) + count * sizeof(Digest);
    for (const Holder& holder : list->holders) taken[holder.slot] += static_cast<double>(bytes);
    if (waiting_copies_.contains(list->range)) taken[waiting_copies_.at(list->range)] += static_cast<double>(bytes);
  }
  return taken;
}

}  // namespace mendfs::metaserver
