// Has the trash make room for the copy that the migration of a file needs. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "metaserver/cluster/leading.h"
#include "metaserver/placement/pool_plan.h"
#include "metaserver/placement/ring_design.h"
#include "metaserver/placement/space_meter.h"

namespace mendfs::metaserver {

/// Requests the room for `size` more bytes of files with the copies of `folder`, unless even an
/// empty trash would leave too little. A migration leaves one part in `kept_one_in` of the filesystem free.
inline Result<void> request_room_to_migrate(Leading& leading, SpaceMeter& meter, InodeNumber folder, std::uint64_t size,
                                            std::uint64_t kept_one_in) {
  MENDFS_TRY(const std::optional<Space> stored, meter.measure());
  if (!stored) return {};
  MENDFS_TRY(const Space live, without_trash(leading.names, *stored));
  const std::uint64_t total = live.free + live.used;
  if (total == 0 || live.free < size + total / kept_one_in) return {};
  MENDFS_TRY(const SharedRing ring, leading.map.state());
  MENDFS_TRY(const protocol::Attributes directory, leading.names.attributes(folder));
  const DiskUse disks(*ring, *leading.map.watch());
  // The copy goes to one stripe set, which may span only some of the dataservers.
  const double copies = directory.layout.copy_count;
  const auto width = static_cast<double>(std::min<std::size_t>(disks.members().size(), kRingWidthMax));
  const auto bytes = static_cast<double>(size);
  // Checksums and uneven disks take a little more than the file's own bytes.
  constexpr double kSlack = 1.125;
  for (const Slot slot : disks.members()) {
    const double share = std::max(bytes * copies / width, bytes * disks.size(slot) / static_cast<double>(total));
    meter.request_room(slot, {share * kSlack, kPartKeptByMigration}, leading.loop.now());
  }
  return {};
}

}  // namespace mendfs::metaserver
