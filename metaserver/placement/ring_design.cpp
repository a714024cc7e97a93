#include "metaserver/placement/ring_design.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "metaserver/placement/ring_weights.h"

namespace mendfs::metaserver {
namespace {

/// Sizes within this factor of each other count as equal.
constexpr double kOneSizeWithin = 1.05;
/// A ring gets fewer columns only if a file can then be larger by this factor.
constexpr double kNarrowerGainMin = 1.02;
/// Copies may come closer when the room that keeps them apart is below both parts: of what it was, and of all room.
constexpr double kApartLeftMin = 0.1;
constexpr double kApartOfAllMin = 1.0 / 3;

/// Orders the holders so that all servers are the primary of about equally many columns.
void put_primaries_first(Columns& columns) {
  std::map<Slot, int> led;
  for (std::vector<Slot>& holders : columns) {
    const auto best = std::ranges::min_element(holders, {}, [&](Slot slot) { return led[slot]; });
    std::rotate(holders.begin(), best, best + 1);
    ++led[holders.front()];
  }
}

Crowding crowding_for_room(const Topology& topology, const DiskUse& disks, const Redundancy& setting, bool must_gain) {
  const std::vector<Slot>& servers = disks.members();
  const std::uint32_t copies = setting.copy_count;
  std::vector<double> sizes(servers.empty() ? 0 : servers.back() + 1);
  std::vector<double> room(sizes.size());
  for (const Slot slot : servers) {
    sizes[slot] = disks.size(slot);
    room[slot] = disks.free(slot);
  }
  const double all = topology.writable(setting, servers, room);
  const auto is_short = [&](auto apart) {
    const double left = (topology.*apart)(copies, servers, room);
    return left < (topology.*apart)(copies, servers, sizes) * kApartLeftMin &&
           (!must_gain || left < all * kApartOfAllMin);
  };
  Crowding tolerated = topology.least_crowding(copies, servers);
  if (!is_short(&Topology::writable_by_racks) && !is_short(&Topology::writable_by_hosts)) return tolerated;
  tolerated.rack_pairs = UINT32_MAX;
  if (is_short(&Topology::writable_by_hosts)) {
    const auto beyond_minimum = static_cast<std::uint32_t>(copies - topology.hosts_needed(setting.write_min));
    tolerated.host_pairs = std::max(tolerated.host_pairs, beyond_minimum);
  }
  return tolerated;
}

}  // namespace

std::optional<Columns> promised_ring(const Topology& topology, const DiskUse& disks, std::uint32_t copy_count) {
  const std::vector<Slot>& servers = disks.members();
  if (servers.size() < std::max(copy_count, 2U) || servers.size() > kRingWidthMax) return std::nullopt;
  // On one host the promise holds whatever else lies on the disks.
  const auto size_of = [&](Slot slot) { return topology.host_count() == 1 ? disks.total(slot) : disks.size(slot); };
  const auto [smallest, largest] = std::ranges::minmax(servers, {}, size_of);
  if (size_of(largest) > size_of(smallest) * kOneSizeWithin) return std::nullopt;
  const Crowding least = topology.least_crowding(copy_count, servers);
  Columns columns(servers.size());
  for (std::size_t column = 0; column < columns.size(); ++column) {
    for (std::size_t copy = 0; copy < copy_count; ++copy)
      columns[column].push_back(servers[(column + copy) % servers.size()]);
    if (topology.crowding(columns[column]) > least) return std::nullopt;
  }
  return columns;
}

bool is_as_promised(const Columns& promised, const HolderTable& lists, const HolderList& list) {
  if (lists.column_count(list.range) != promised.size()) return false;
  const std::vector<Slot>& wanted = promised[column_of(list.range)];
  const auto common = std::ranges::count_if(wanted, [&](Slot slot) { return list.has(slot); });
  return static_cast<std::size_t>(common) == std::min(wanted.size(), list.holders.size());
}

Crowding tolerated_crowding(const Topology& topology, const DiskUse& disks, const Redundancy& setting) {
  return crowding_for_room(topology, disks, setting, true);
}

Crowding most_tolerated_crowding(const Topology& topology, const DiskUse& disks, const Redundancy& setting) {
  return crowding_for_room(topology, disks, setting, false);
}

/// A ring while it is drawn.
struct RingDesign::Draft {
  std::size_t column_count = 0;
  double range_bytes = 0;
  std::vector<double> planned;  // by slot, with the copies so far
  std::vector<double> on_host;
  std::vector<double> in_rack;
  std::vector<std::size_t> held;  // by slot, ranges of this ring
  std::size_t server_count = 0;
  std::vector<Slot> column;  // the holders so far
};

RingDesign::RingDesign(const Topology& topology, const DiskUse& disks, std::vector<double> room,
                       std::uint32_t copy_count, Crowding tolerated)
    : topology_(topology),
      disks_(disks),
      room_(std::move(room)),
      copy_count_(copy_count),
      tolerated_(tolerated),
      host_room_(2 * room_.size()),
      rack_room_(2 * room_.size()) {
  for (Slot slot = 0; slot < room_.size(); ++slot)
    if (room_[slot] > 0) servers_.push_back(slot);
  MENDFS_ASSERT(servers_.size() >= copy_count);
  writable_ = topology.writable(
      {.copy_count = copy_count, .write_min = copy_count - std::min(tolerated.host_pairs, copy_count - 1)}, servers_,
      room_);
  for (const Slot slot : servers_) {
    room_[slot] = std::min(room_[slot], writable_);
    host_room_[topology.host(slot)] += room_[slot];
    rack_room_[topology.rack(slot)] += room_[slot];
  }
  double largest_file = 0;
  for (std::size_t count = kRingWidthMax; count >= kCopyCountMax; --count) {
    const Columns columns = draw(count, std::vector<double>(room_.size()), 1);
    const double size = fill_rings({&columns}, room_).sum;
    if (size <= largest_file * kNarrowerGainMin) continue;
    largest_file = size;
    column_count_ = count;
  }
}

Columns RingDesign::ring(std::vector<double> planned, double range_bytes) const {
  Columns columns = draw(column_count_, std::move(planned), range_bytes);
  put_primaries_first(columns);
  return columns;
}

Columns RingDesign::draw(std::size_t column_count, std::vector<double> planned, double range_bytes) const {
  Draft draft{.column_count = column_count,
              .range_bytes = range_bytes,
              .planned = std::move(planned),
              .on_host = std::vector<double>(host_room_.size()),
              .in_rack = std::vector<double>(rack_room_.size()),
              .held = std::vector<std::size_t>(room_.size()),
              .server_count = 0,
              .column = {}};
  for (const Slot slot : servers_) {
    draft.on_host[topology_.host(slot)] += draft.planned[slot];
    draft.in_rack[topology_.rack(slot)] += draft.planned[slot];
  }
  Columns columns;
  while (columns.size() < column_count) {
    const Slot slot = next_holder(draft);
    draft.planned[slot] += range_bytes;
    draft.on_host[topology_.host(slot)] += range_bytes;
    draft.in_rack[topology_.rack(slot)] += range_bytes;
    if (draft.held[slot]++ == 0) ++draft.server_count;
    draft.column.push_back(slot);
    if (draft.column.size() == copy_count_) columns.push_back(std::exchange(draft.column, {}));
  }
  return columns;
}

/// Racks and hosts are compared before their disks: a host with many small disks may need a copy of every column.
Slot RingDesign::next_holder(Draft& draft) const {
  const auto columns = static_cast<double>(draft.column_count);
  const auto rank = [&](Slot slot) {
    draft.column.push_back(slot);
    Crowding crowding = topology_.crowding(draft.column);
    // While copies are kept apart, the first ones of a column must not use up what the last ones need.
    if (tolerated_.rack_pairs == UINT32_MAX) crowding = std::max(crowding, tolerated_);
    const std::size_t disk_pairs = disks_.count_disk_pairs(draft.column);
    draft.column.pop_back();
    const bool is_one_too_many = draft.held[slot] == 0 && draft.server_count >= kRingWidthMax;
    // A new server has far more room than the others. A file should not depend on its one disk for that.
    const double fair = std::max(2.0 * copy_count_, std::ceil(columns * room_[slot] / writable_) + 1);
    const bool has_enough = static_cast<double>(draft.held[slot]) >= fair;
    const std::uint32_t host = topology_.host(slot);
    const std::uint32_t rack = topology_.rack(slot);
    return std::tuple(crowding, is_one_too_many, disk_pairs, has_enough,
                      (draft.in_rack[rack] + draft.range_bytes) / rack_room_[rack],
                      (draft.on_host[host] + draft.range_bytes) / host_room_[host],
                      (draft.planned[slot] + draft.range_bytes) / room_[slot], slot);
  };
  std::optional<decltype(rank(0))> best;
  for (const Slot slot : servers_) {
    if (std::ranges::contains(draft.column, slot)) continue;
    const auto found = rank(slot);
    if (!best || found < *best) best = found;
  }
  MENDFS_ASSERT(best.has_value());
  return std::get<std::tuple_size_v<decltype(rank(0))> - 1>(*best);
}

}  // namespace mendfs::metaserver
