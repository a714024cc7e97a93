#include "metaserver/placement/space_meter.h"

#include <algorithm>
#include <limits>

#include "metaserver/namespace/records/limits.h"
#include "metaserver/placement/ring_weights.h"

namespace mendfs::metaserver {
namespace {

/// A migration repeats its request with each attempt, and pauses for 15 s at most in between.
constexpr auto kRoomRequestLasts = std::chrono::seconds(30);
/// No copy is moved or repaired into this last part of a disk.
constexpr double kLastPart = 1.0 / 32;

/// Returns, for each column of the ring, the dataservers whose space a write to that column takes.
Columns columns_of(RingNumber number, const HolderTable& lists, const DiskUse& disks) {
  const Range first = range_at(0, number);
  Columns columns;
  for (const Range range : AllRanges(first, lists.column_count(first))) {
    const HolderList* const list = lists.find(range);
    std::vector<Slot>& holders = columns.emplace_back(list != nullptr ? list->slots() : std::vector<Slot>());
    std::erase_if(holders, [&](Slot slot) { return !disks.is_member(slot); });
  }
  return columns;
}

/// Returns the bytes that one file in this ring can take until the first of its disks is full.
double room_in_ring(const Columns& columns, const DiskUse& disks) {
  std::map<Slot, double> column_counts;
  for (const std::vector<Slot>& holders : columns)
    for (const Slot slot : holders) ++column_counts[slot];
  double room = std::numeric_limits<double>::infinity();
  for (const auto& [slot, count] : column_counts)
    room = std::min(room, disks.free(slot) / count * static_cast<double>(columns.size()));
  return room;
}

/// Returns the bytes that many files can take in the present rings of the pool, if no replica moves.
double room_in_pool(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                    const std::vector<double>& room) {
  std::vector<Columns> rings;
  rings.reserve(pool.rings.size());
  std::vector<const Columns*> all;
  all.reserve(pool.rings.size());
  for (const PoolRecord::Ring& each : pool.rings)
    all.push_back(&rings.emplace_back(columns_of(each.number, lists, disks)));
  return fill_rings(all, room).sum;
}

}  // namespace

bool lacks_a_replica(const HolderTable& lists) {
  return std::ranges::any_of(lists.lists(),
                             [](const auto& known) { return known.second.holders.size() < known.second.copy_count; });
}

std::optional<Space> shown_space(const RingState& ring, const DiskUse& disks, const std::vector<PoolRecord>& pools) {
  const Topology topology(ring);
  std::optional<Space> space = disks.space(topology, ring.setting);
  const auto pool = std::ranges::find(pools, ring.setting, &PoolRecord::setting);
  if (!space || space->is_partial || pool == pools.end()) return space;
  std::vector<double> room(ring.slots.size());
  std::vector<double> evened(ring.slots.size());
  for (const Slot slot : disks.members()) {
    room[slot] = disks.free(slot);
    evened[slot] = std::max(room[slot] - disks.size(slot) * kLastPart, 0.0);
  }
  double of_any_file = std::numeric_limits<double>::infinity();
  for (const PoolRecord::Ring& each : pool->rings)
    if (each.weight > 0)
      of_any_file = std::min(of_any_file, room_in_ring(columns_of(each.number, *ring.lists, disks), disks));
  double of_all_files = topology.writable(ring.setting, disks.members(), evened);
  // While a replica is missing, no rings are added and repairs take precedence over the moves that even out the disks.
  if (lacks_a_replica(*ring.lists))
    of_all_files = std::min(of_all_files, room_in_pool(*pool, *ring.lists, disks, evened));
  const double reached = std::max(of_all_files, of_any_file);
  const double all = topology.writable(ring.setting, disks.members(), room);
  if (reached < all) space->free = static_cast<std::uint64_t>(static_cast<double>(space->free) * reached / all);
  return space;
}

Result<std::optional<Space>> SpaceMeter::measure_shown(Namespace& names) {
  MENDFS_TRY(const SharedRing ring, map_.state());
  if (!ring) return std::optional<Space>();
  MENDFS_TRY(const std::vector<PoolRecord> pools, names.pools());
  return shown_space(*ring, DiskUse(*ring, *map_.watch()), pools);
}

void SpaceMeter::request_room(InodeNumber file, Slot slot, RoomWanted room, Time now) {
  const auto [request, is_new] = requests_.try_emplace(slot, Request{room, now, file});
  // The largest request wins, since the room for it serves the smaller ones too.
  if (room.bytes >= request->second.room.bytes || now >= request->second.at + kRoomRequestLasts)
    request->second = {room, now, file};
}

void SpaceMeter::withdraw_requests(InodeNumber file) {
  std::erase_if(requests_, [file](const auto& request) { return request.second.file == file; });
}

RoomRequests SpaceMeter::room_requests(Time now) const {
  RoomRequests current;
  for (const auto& [slot, request] : requests_)
    if (now < request.at + kRoomRequestLasts) current.emplace(slot, request.room);
  return current;
}

Result<std::uint64_t> orphan_bytes_max(Namespace& names) {
  MENDFS_TRY(const CensusRecord census, names.census());
  if (census.folder == 0) return 0;
  MENDFS_TRY(const FolderRecord folder, names.folder(census.folder));
  if (folder.trash_count == 0) return 0;
  // All orphans count as sparse files.
  MENDFS_TRY(const FolderRecord sparse, names.folder(kTrashedSparseFiles));
  const std::uint64_t most = sparse.sums.bytes();
  // Older events may have been forgotten.
  if (census.events.size() >= kOrphanEventsKept) return most;
  std::uint64_t found = 0;
  for (const CensusRecord::Event& event : census.events) found += std::min(event.orphans.bytes, most - found);
  return found;
}

Result<Space> without_trash(Namespace& names, Space space) {
  MENDFS_TRY(const FolderRecord dense, names.folder(kTrashedFiles));
  MENDFS_TRY(const FolderRecord sparse, names.folder(kTrashedSparseFiles));
  MENDFS_TRY(const FolderRecord shared, names.folder(kTrashedSnapshotFiles));
  if (dense.sums.files + sparse.sums.files + shared.sums.files == 0) return space;
  MENDFS_TRY(const SnapshotTotals snapshots, names.snapshot_totals());
  MENDFS_TRY(const FolderRecord root, names.folder(kRootInode));
  MENDFS_TRY(const protocol::Attributes top, names.attributes(kRootInode));
  // What is used has the digests in it, and what is free has not.
  const double stored_per_byte = 1 + static_cast<double>(sizeof(Digest)) / top.layout.block_size;
  const auto stored = [&](const FolderRecord& of) { return static_cast<double>(of.sums.bytes()) * stored_per_byte; };
  const auto used = static_cast<double>(space.used);
  // Sparse files count with as much of the used space as all other files cannot explain. What a snapshot may still have
  // is not free.
  const bool has_snapshots = snapshots.count > 0;
  MENDFS_TRY(const std::uint64_t orphan_bytes, orphan_bytes_max(names));
  const double orphans = static_cast<double>(orphan_bytes) * stored_per_byte;
  const double kept = stored(root) + orphans + (has_snapshots ? stored(shared) : 0);
  const double unsure = stored(sparse) - orphans + (has_snapshots ? 0 : stored(shared));
  const double unexplained = std::max(0.0, used - stored(dense) - kept);
  const double trash = std::min(used, stored(dense) + std::min(unsure, unexplained));
  space.used -= std::min(space.used, static_cast<std::uint64_t>(trash));
  space.free += static_cast<std::uint64_t>(trash / stored_per_byte);
  return space;
}

Result<double> part_in_trash(Namespace& names, const RestoreGate& gate, const DiskUse& disks) {
  if (gate.is_closed()) return 0.0;
  Space all;
  for (const auto& [range, one_copy] : disks.range_bytes()) all.used += static_cast<std::uint64_t>(one_copy);
  if (all.used == 0) return 0.0;
  MENDFS_TRY(const Space live, without_trash(names, all));
  return 1 - static_cast<double>(live.used) / static_cast<double>(all.used);
}

}  // namespace mendfs::metaserver
