#include "metaserver/cluster/list_publisher.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

Result<void> ListPublisher::start() {
  MENDFS_TRY(const SharedRing ring, map_.state());
  if (ring) newest_told_ = ring->lists->newest();
  return {};
}

Result<protocol::RingInfo> ListPublisher::info(std::optional<std::uint64_t> lists_known) {
  MENDFS_TRY(const SharedRing ring, map_.state());
  protocol::RingInfo info;
  if (!ring) return info;
  info.number = ring->cluster.ring;
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    info.slots.push_back({.address = ring->cluster.addresses[slot],
                          .term = ring->slots[slot].confirmed_term,
                          .generation = ring->slots[slot].generation,
                          .reachable = map_.watch()->view(slot).reachable});
  }
  const std::uint64_t newest = newest_published(*ring);
  for (const auto& [range, list] : ring->lists->lists())
    if (!lists_known || (list.number > *lists_known && list.number <= newest)) info.lists.push_back(list);
  for (const HolderList& list : info.lists) newest_told_ = std::max(newest_told_, list.number);
  MENDFS_ASSERT(newest_told_ <= ring->lists->newest());  // or dataservers would refuse all mounts
  return info;
}

std::uint64_t ListPublisher::newest_published(const RingState& ring) {
  if (std::exchange(newest_list_, ring.lists->newest()) != ring.lists->newest()) newest_list_since_ = loop_.now();
  std::uint64_t known = ring.lists->newest();
  if (loop_.now() >= newest_list_since_ + timing::kHeartbeatEvery) return known;
  for (const Slot slot : ring.holders()) {
    const SlotView& view = map_.watch()->view(slot);
    if (view.reachable) known = std::min(known, view.last->lists_synced);
  }
  return known;
}

Task<void> ListPublisher::until_published(std::uint64_t lists_known) {
  const Time deadline = loop_.now() + timing::kListsLookEvery;
  for (;;) {
    const Result<SharedRing> ring = map_.state();
    const Result<protocol::RingInfo> told = info(lists_known);
    if (!ring.ok() || !*ring || !told.ok()) co_return;
    for (const HolderList& list : told->lists) lists_known = std::max(lists_known, list.number);
    if (lists_known >= (*ring)->lists->newest()) co_return;
    auto changed = map_.changed().next();
    if (!co_await changed.until(deadline)) co_return;
  }
}

}  // namespace mendfs::metaserver
