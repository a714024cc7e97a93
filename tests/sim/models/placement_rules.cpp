#include "tests/sim/models/placement_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "block/placement.h"

namespace mendfs::sim {
namespace {

/// A move that nobody has asked for leaves this part of the disk free.
constexpr std::uint64_t kLeftFreePart = 16;
/// The last part of the room that keeps copies apart is kept for the hosts that the write minimum needs.
constexpr std::uint64_t kSparedPart = 10;

/// The size of one copy, if each place holds one at most. The largest places may, and the rest must hold the others.
template <class Place>
std::uint64_t largest_copy(const std::map<Place, std::uint64_t>& places, std::size_t copy_count) {
  std::vector<std::uint64_t> rooms;
  rooms.reserve(places.size());
  std::uint64_t rest = 0;
  for (const auto& [place, room] : places) {
    rooms.push_back(room);
    rest += room;
  }
  std::sort(rooms.begin(), rooms.end(), std::greater<>());
  const std::size_t copies = std::min(copy_count, rooms.size());
  std::uint64_t size = UINT64_MAX;
  for (std::size_t large = 0; large < copies; ++large) {
    size = std::min(size, rest / (copies - large));
    rest -= rooms[large];
  }
  return size;
}

std::uint64_t fitting(const Placement& placement, std::uint64_t Placement::Disk::* room, std::uint32_t copy_count) {
  std::map<std::size_t, std::uint64_t> of_host;
  std::map<std::size_t, std::uint64_t> largest_disk;  // by host
  std::map<Slot, std::uint64_t> of_disk;
  for (const auto& [slot, disk] : placement.disks) {
    of_host[disk.host] += disk.*room;
    largest_disk[disk.host] = std::max(largest_disk[disk.host], disk.*room);
    of_disk[slot] = disk.*room;
  }
  std::uint64_t size = std::min(largest_copy(of_host, copy_count), largest_copy(of_disk, copy_count));
  // specification/files.md: "With four copies on two hosts, each host stores two copies, as long as it has two disks
  // with room."
  if (of_host.size() == 2 && copy_count >= 4)
    for (const auto& [host, sum] : of_host) size = std::min(size, std::max(sum / 2, largest_disk[host]));
  return size * copy_count;
}

}  // namespace

std::uint64_t Placement::bytes_of(Range range) const {
  const auto found = bytes.find(range);
  return found == bytes.end() ? 0 : found->second;
}

std::uint64_t Placement::used() const {
  std::uint64_t sum = 0;
  for (const auto& [slot, disk] : disks) sum += disk.used;
  return sum;
}

std::uint64_t Placement::capacity(std::uint32_t copy_count) const { return fitting(*this, &Disk::room, copy_count); }

std::string find_shared_host(const Placement& placement) {
  for (const auto& [range, list] : placement.lists.lists()) {
    std::set<std::size_t> hosts;
    std::size_t copies = 0;
    for (const Holder& holder : list.holders) {
      const auto disk = placement.disks.find(holder.slot);
      if (disk == placement.disks.end()) continue;
      hosts.insert(disk->second.host);
      ++copies;
    }
    if (hosts.size() >= std::min<std::size_t>(copies, list.copy_count)) continue;
    const std::uint64_t left = fitting(placement, &Placement::Disk::free, list.copy_count);
    if (hosts.size() >= list.write_min && left * kSparedPart < placement.capacity(list.copy_count)) continue;
    const std::uint64_t bytes = placement.bytes_of(range);
    for (const auto& [slot, disk] : placement.disks)
      if (!hosts.contains(disk.host) && bytes + disk.room / kLeftFreePart <= disk.free)
        return fmt::format(
            "copies of range {} share a host: its {} bytes are on dataservers {}, and data{} has {} free",
            static_cast<std::uint32_t>(range), bytes, fmt::join(list.slots(), ", "), slot, disk.free);
  }
  return {};
}

std::string find_overfull_disk(const Placement& placement, Slot slot, Range range) {
  const auto disk = placement.disks.find(slot);
  if (disk == placement.disks.end() || placement.bytes_of(range) == 0) return {};
  std::uint64_t sum = 0;
  for (const Range held : placement.lists.ranges_of(slot)) sum += placement.bytes_of(held);
  if (sum <= disk->second.room) return {};
  return fmt::format("a move fills a disk: with the {} bytes of range {}, data{} is to hold {}, and has room for {}",
                     placement.bytes_of(range), static_cast<std::uint32_t>(range), slot, sum, disk->second.room);
}

std::string find_unused_ring(const Placement& placement, const std::set<std::uint32_t>& wanted) {
  for (const auto& [range, list] : placement.lists.lists())
    if (!wanted.contains(ring_index(range)))
      return fmt::format("ring {} has no file and takes none, but has not ended", ring_index(range));
  return {};
}

}  // namespace mendfs::sim
