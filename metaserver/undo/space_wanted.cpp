#include "metaserver/undo/space_wanted.h"

#include <algorithm>
#include <vector>

#include "block/placement.h"
#include "metaserver/cluster/disk_use.h"

namespace mendfs::metaserver {
namespace {

constexpr double kPartKeptFree = 0.2;
constexpr double kFullBelowPart = 0.02;
/// The dataservers keep this much for each other.
constexpr double kFullBelowBytes = 16 << 20;
constexpr double kTooLittlePart = 0.01;
/// `df` counts the trash as free, so writes do not fail for more than this.
constexpr double kTooLittleIfFull = 1 << 20;

/// Returns the copies that nobody has been given yet, spread over those who could take them.
SpaceWanted::Bytes copies_to_come(const RingState& ring, const RingWatch& watch, const DiskUse& use, Time given_up) {
  SpaceWanted::Bytes coming;
  const auto stays = [&](const Holder& holder) {
    const SlotView& view = watch.view(holder.slot);
    return use.is_member(holder.slot) && (view.reachable || view.since > given_up);
  };
  for (const auto& entry : ring.lists->lists()) {
    const HolderList& list = entry.second;
    const auto missing = static_cast<double>(list.copy_count - std::ranges::count_if(list.holders, stays));
    if (missing <= 0) continue;
    std::vector<Slot> heirs = use.members();
    std::erase_if(heirs, [&](Slot slot) { return list.has(slot) || !watch.view(slot).reachable; });
    double size = 0;
    for (const Slot slot : heirs) size += use.size(slot);
    for (const Slot slot : heirs)
      coming[slot] += use.bytes(list.range) * std::min(1.0, missing * use.size(slot) / size);
  }
  return coming;
}

}  // namespace

SpaceWanted::SpaceWanted(const RingState& ring, const RingWatch& watch, Time given_up) {
  const DiskUse use(ring, watch);
  Bytes coming = copies_to_come(ring, watch, use, given_up);
  for (const Slot slot : use.members()) {
    const SlotView& view = watch.view(slot);
    if (!view.reachable || !view.last) continue;
    const double free = use.free_now(slot) + static_cast<double>(view.last->dead_bytes);
    const double lack = use.size(slot) * kPartKeptFree + coming[slot] - free;
    if (free < std::max(kFullBelowBytes, use.size(slot) * kFullBelowPart)) full_.insert(slot);
    if (lack <= 0) continue;
    lacking_[slot] = lack;
    margins_[slot] = use.size(slot) * kPartKeptFree + coming[slot];
    const double little = use.size(slot) * kTooLittlePart;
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

SpaceWanted::Bytes SpaceWanted::taken_by(const Layout& layout, std::uint64_t size, const HolderTable& lists) {
  Bytes taken;
  const std::uint64_t blocks = (size + layout.block_size - 1) / layout.block_size;
  for (const BlockIndex first : column_starts(0, blocks, layout)) {
    const HolderList* const list = lists.find(range_of(first, layout));
    if (list == nullptr) continue;
    const std::uint64_t count = layout.striping().count_between(first, blocks);
    const std::uint64_t bytes = std::min(size, count * layout.block_size) + count * sizeof(Digest);
    for (const Holder& holder : list->holders) taken[holder.slot] += static_cast<double>(bytes);
  }
  return taken;
}

}  // namespace mendfs::metaserver
