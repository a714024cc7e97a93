#include "metaserver/cluster/list_publisher.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/assert.h"
#include "block/checksum.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

Result<void> ListPublisher::start() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  if (ring) newest_told_ = ring->lists->newest();
  return {};
}

Result<protocol::RingInfo> ListPublisher::info(std::optional<std::uint64_t> lists_known, std::uint64_t digest) {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  protocol::RingInfo info;
  if (!ring) return info;
  info.number = ring->cluster.ring;
  info.digest = digest_of_slots(*ring);
  for (Slot slot = 0; info.digest != digest && slot < ring->slots.size(); ++slot) {
    info.slots.push_back({.address = ring->cluster.addresses[slot],
                          .term = ring->slots[slot].confirmed_term,
                          .generation = ring->slots[slot].generation,
                          .reachable = leading_.map.watch()->view(slot).reachable});
  }
  const std::uint64_t published = newest_published(*ring);
  info.lists = lists_known ? news_since(*ring->lists, *lists_known, published) : ring->lists->all();
  for (const HolderList& list : info.lists) newest_told_ = std::max(newest_told_, list.number);
  MENDFS_ASSERT(newest_told_ <= ring->lists->newest());  // or dataservers would refuse all mounts
  return info;
}

std::vector<HolderList> ListPublisher::news_since(const HolderTable& lists, std::uint64_t lists_known,
                                                  std::uint64_t published) const {
  if (may_be_lost(lists, lists_known)) return published >= lists.newest() ? lists.all() : std::vector<HolderList>();
  std::vector<HolderList> news = lists.above(lists_known);
  std::erase_if(news, [published](const HolderList& list) { return list.number > published; });
  return news;
}

/// A restore gets the newer lists back from the dataservers, but not those that only mounts have heard.
bool ListPublisher::may_be_lost(const HolderTable& lists, std::uint64_t number) const {
  if (number == 0 || number == lists.newest() || number >> kEpochShift >= leading_.incarnation.epoch) return false;
  // Until old metadata is accepted, the mount knows better.
  if (number > lists.newest()) return !leading_.read_only.is_on();
  return std::ranges::count(lists.all(), number, &HolderList::number) == 0;
}

/// The digest must cover every field of SlotInfo, or mounts would miss a change.
std::uint64_t ListPublisher::digest_of_slots(const RingState& ring) {
  std::uint64_t digest = 0;
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    const SlotRecord& record = ring.slots[slot];
    const std::array<std::uint64_t, 4> numbers{record.confirmed_term, record.generation.high, record.generation.low,
                                               leading_.map.watch()->view(slot).reachable ? 1u : 0u};
    digest = checksum64(std::as_bytes(std::span(numbers)), digest);
    digest = checksum64(bytes_of(ring.cluster.addresses[slot]), digest);
  }
  return digest;
}

std::uint64_t ListPublisher::newest_published(const RingState& ring) {
  if (std::exchange(newest_list_, ring.lists->newest()) != ring.lists->newest())
    newest_list_since_ = leading_.loop.now();
  std::uint64_t known = ring.lists->newest();
  if (leading_.loop.now() >= newest_list_since_ + timing::kHeartbeatEvery) return known;
  for (const Slot slot : ring.holders()) {
    const SlotView& view = leading_.map.watch()->view(slot);
    if (view.reachable) known = std::min(known, view.last->lists_synced);
  }
  return known;
}

Task<void> ListPublisher::until_published(std::uint64_t lists_known) {
  const Time deadline = leading_.loop.now() + timing::kListsLookEvery;
  for (;;) {
    const Result<SharedRing> ring = leading_.map.state();
    const Result<protocol::RingInfo> told = info(lists_known);
    if (!ring.ok() || !*ring || !told.ok()) co_return;
    for (const HolderList& list : told->lists) lists_known = std::max(lists_known, list.number);
    if (lists_known >= (*ring)->lists->newest()) co_return;
    auto changed = leading_.map.changed().next();
    if (!co_await changed.until(deadline)) co_return;
  }
}

}  // namespace mendfs::metaserver
