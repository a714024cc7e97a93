#include "metaserver/cluster/disk_use.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "protocol/common/full_disk.h"

namespace mendfs::metaserver {

DiskUse::DiskUse(const RingState& ring, const RingWatch& watch) : servers_(ring.slots.size()) {
  MENDFS_ASSERT(watch.slot_count() >= servers_.size());
  measure_ranges(ring, watch);
  std::vector<bool> holds(servers_.size());
  for (const auto& [range, list] : ring.lists->lists()) {
    for (const Holder& holder : list.holders) {
      holds[holder.slot] = true;
      servers_[holder.slot].used += bytes(range);
    }
  }
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    const bool stays = !ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot);
    servers_[slot].is_member = stays && (holds[slot] || watch.view(slot).reachable);
    servers_[slot].has_answered = watch.view(slot).last.has_value();
    if (servers_[slot].is_member) members_.push_back(slot);
  }
  measure_disks(watch);
  count_copies_under_way(ring, watch);
  share_whole_disks(watch);
  settle_disks();
}

void DiskUse::measure_ranges(const RingState& ring, const RingWatch& watch) {
  range_bytes_.reserve(ring.lists->lists().size());
  std::set<Range> nearly_whole;  // on a replica that answers, and lacks only its last writes
  for (Slot slot = 0; slot < servers_.size(); ++slot)
    if (const SlotView& view = watch.view(slot); view.reachable && view.last)
      for (const protocol::RangeProgress& held : view.last->ranges)
        if (held.behind) nearly_whole.insert(held.range);
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    const auto& last = watch.view(slot).last;
    if (!last) continue;
    for (const protocol::RangeProgress& held : last->ranges) {
      const HolderList* const list = ring.lists->find(held.range);
      if (list == nullptr || !list->has(slot)) continue;
      // One that is away still counts the files that were deleted since.
      const bool is_away = !watch.view(slot).reachable;
      if (is_away && (nearly_whole.contains(held.range) || watch.has_complete_holder(held.range, ring))) continue;
      double& most = range_bytes_[held.range];
      most = std::max(most, static_cast<double>(held.bytes));
    }
  }
}

void DiskUse::measure_disks(const RingWatch& watch) {
  std::map<std::uint64_t, std::size_t> by_id;
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    const auto& last = watch.view(slot).last;
    // Only members count as sharing a disk, because the last reply of any other dataserver may be very old.
    const bool is_shared = last && servers_[slot].is_member && last->whole_disk_id == 0;
    const std::size_t index = is_shared ? by_id.try_emplace(last->disk_id, disks_.size()).first->second : disks_.size();
    servers_[slot].disk = servers_[slot].whole = index;
    if (index == disks_.size()) disks_.emplace_back();
    Disk& found = disks_[index];
    ++found.sharers;
    if (!last) continue;
    if (found.sharers == 1 || watch.view(slot).reachable) found.free = static_cast<double>(last->free_bytes);
    found.total = static_cast<double>(last->total_bytes);
    found.size += static_cast<double>(last->stored_bytes + last->dead_bytes);
    // Writes wait only for their own store's compaction, so nobody may count on that of another one.
    const bool is_sure = found.sharers == 1 && watch.view(slot).reachable;
    found.reclaimable = is_sure ? static_cast<double>(protocol::reclaimable(last->dead_bytes, last->total_bytes)) : 0;
  }
}

void DiskUse::settle_disks() {
  for (Disk& each : disks_) each.size = std::max(each.size + each.free, 1.0);
  Disk mean{.sharers = 1};
  const auto answered = static_cast<double>(std::ranges::count(servers_, true, &Server::has_answered));
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    if (!servers_[slot].has_answered) continue;
    mean.total += total(slot) / answered;
    mean.size += size(slot) / answered;
    mean.free += free(slot) / answered;
  }
  if (answered == 0) mean.total = mean.size = mean.free = 1;
  for (const Server& server : servers_)
    if (!server.has_answered) disks_[server.disk] = mean;
  for (Disk& each : disks_) each.free += each.reclaimable - each.coming;
}

/// The limits of stores may add up to more than their disk has. Then copies under way come first, and each store gets
/// its share of the rest.
void DiskUse::share_whole_disks(const RingWatch& watch) {
  struct Whole {
    // This is the least free space that a store with a limit has reported, since their reserves differ. Stores that are
    // down count last, since their figures may be old.
    std::optional<std::pair<bool, double>> down_and_free;
    std::set<std::size_t> parts;
    std::size_t first = 0;
  };
  std::map<std::uint64_t, Whole> wholes;
  for (const Slot slot : members_) {
    const auto& last = watch.view(slot).last;
    if (!last) continue;
    const bool is_part = last->whole_disk_id != 0;
    Whole& whole = wholes[is_part ? last->whole_disk_id : last->disk_id];
    if (whole.parts.empty()) whole.first = servers_[slot].disk;
    whole.parts.insert(servers_[slot].disk);
    servers_[slot].whole = whole.first;
    const std::pair said(!watch.view(slot).reachable, static_cast<double>(last->whole_free_bytes));
    if (is_part) whole.down_and_free = std::min(whole.down_and_free.value_or(said), said);
  }
  const auto share = [](double there, double wanted) { return wanted > 0 ? std::clamp(there / wanted, 0.0, 1.0) : 0; };
  for (const auto& [id, whole] : wholes) {
    if (!whole.down_and_free) continue;
    const double there = whole.down_and_free->second;
    double promised = 0;
    double all_booked = 0;
    for (const std::size_t part : whole.parts) {
      promised += disks_[part].free;
      all_booked += std::min(disks_[part].free, disks_[part].coming);
    }
    for (const std::size_t part : whole.parts) {
      double& left = disks_[part].free;
      const double booked = std::min(left, disks_[part].coming);
      left = booked * share(there, all_booked) + (left - booked) * share(there - all_booked, promised - all_booked);
    }
  }
}

void DiskUse::count_copies_under_way(const RingState& ring, const RingWatch& watch) {
  for (Slot slot = 0; slot < servers_.size(); ++slot) {
    const auto& last = watch.view(slot).last;
    if (!last) continue;
    double lacking = used(slot);
    auto left_bytes = static_cast<double>(last->stored_bytes);
    for (const protocol::RangeProgress& held : last->ranges) {
      left_bytes -= static_cast<double>(held.bytes);
      const HolderList* const list = ring.lists->find(held.range);
      if (list != nullptr && list->has(slot))
        lacking -= held.complete ? bytes(held.range) : static_cast<double>(held.bytes);
    }
    // A dataserver that has just been taken back still reports its ranges as left. Their data is on its disk already.
    double taken_back = 0;
    for (const Range range : last->left)
      if (const HolderList* const list = ring.lists->find(range); list != nullptr && list->has(slot))
        taken_back += bytes(range);
    lacking -= std::min(taken_back, std::max(left_bytes, 0.0));
    disks_[servers_[slot].disk].coming += std::max(lacking, 0.0);
  }
}

double DiskUse::bytes(Range range) const {
  const auto found = range_bytes_.find(range);
  return found == range_bytes_.end() ? 0 : found->second;
}

double DiskUse::free(Slot slot) const { return std::max(disk(slot).free, 0.0) / disk(slot).sharers; }

double DiskUse::free_now(Slot slot) const { return std::max(free(slot) - disk(slot).reclaimable, 0.0); }

double DiskUse::lack(Slot slot, const RoomWanted& room) const {
  return (disk(slot).size * room.part_kept - (disk(slot).free - room.bytes)) / disk(slot).sharers;
}

double DiskUse::capped(Slot slot, double part) const {
  constexpr double kSizeCountedMax = 1.6e12;
  return part * std::min(kSizeCountedMax / size(slot), 1.0);
}

std::optional<double> DiskUse::mean_disk_size() const {
  std::set<std::size_t> distinct;
  double sum = 0;
  for (const Slot slot : members_)
    if (distinct.insert(servers_[slot].disk).second) sum += disk(slot).size;
  if (distinct.size() < 2) return std::nullopt;
  return sum / static_cast<double>(distinct.size());
}

std::size_t DiskUse::count_disk_pairs(const std::vector<Slot>& slots) const {
  std::size_t count = 0;
  for (auto one = slots.begin(); one != slots.end(); ++one)
    for (auto before = slots.begin(); before != one; ++before)
      if (servers_[*before].whole == servers_[*one].whole) ++count;
  return count;
}

void DiskUse::give(Slot slot, Range range) {
  servers_[slot].used += bytes(range);
  disks_[servers_[slot].disk].free -= bytes(range);
}

void DiskUse::assume_deleted(double part) {
  for (auto& [range, one_copy] : range_bytes_) one_copy -= one_copy * part;
  for (Server& server : servers_) {
    disks_[server.disk].free += server.used * part;
    server.used -= server.used * part;
  }
}

std::optional<Space> DiskUse::space(const Topology& topology, const Redundancy& setting) const {
  std::vector<Slot> among = members_;
  std::erase_if(among, [this](Slot slot) { return !servers_[slot].has_answered; });
  if (among.empty()) return std::nullopt;
  std::vector<double> room(servers_.size());
  for (const Slot slot : among) room[slot] = free(slot);
  const double block_size = setting.block_size;
  const double without_digests = block_size / (block_size + static_cast<double>(sizeof(Digest)));
  Space found{.free = static_cast<std::uint64_t>(topology.writable(setting, among, room) * without_digests)};
  found.is_partial = among.size() < members_.size();
  for (const auto& [range, one_copy] : range_bytes_) found.used += static_cast<std::uint64_t>(one_copy);
  return found;
}

}  // namespace mendfs::metaserver
