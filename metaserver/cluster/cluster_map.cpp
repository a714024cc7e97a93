#include "metaserver/cluster/cluster_map.h"

#include <optional>
#include <utility>

#include "base/assert.h"

namespace mendfs::metaserver {

Result<SharedRing> ClusterMap::state() {
  if (state_ && version_ == submitter_.cluster_version()) return state_;
  MENDFS_TRY(SharedRing ring, read());
  if (!ring) return ring;
  // The watch also covers dataservers that were never called, because people may ask about them.
  if (!watch_) watch_ = std::make_unique<RingWatch>(ring->slots.size(), loop_.now());
  watch_->grow(ring->slots.size(), loop_.now());
  MENDFS_ASSERT(watch_->slot_count() == ring->slots.size());  // a dataserver that leaves keeps its slot
  state_ = std::move(ring);
  version_ = submitter_.cluster_version();
  return state_;
}

Result<SharedRing> ClusterMap::read() {
  MENDFS_TRY(std::optional<ClusterRecord> cluster, names_.cluster());
  if (!cluster) return SharedRing();
  const auto ring = std::make_shared<RingState>();
  ring->cluster = std::move(*cluster);
  MENDFS_TRY(const protocol::Attributes root, names_.attributes(kRootInode));
  MENDFS_TRY(ring->setting, names_.setting_of(root.layout));
  MENDFS_TRY(ring->lists, names_.lists());
  MENDFS_TRY(ring->leaving, names_.leaving());
  ring->slots.resize(ring->cluster.addresses.size());
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    MENDFS_TRY(ring->slots[slot], names_.slot(slot));
  }
  return SharedRing(ring);
}

void ClusterMap::restart_watch() {
  MENDFS_ASSERT(watch_ != nullptr);
  watch_ = std::make_unique<RingWatch>(watch_->slot_count(), loop_.now());
}

}  // namespace mendfs::metaserver
