#include "metaserver/cluster/topology.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

namespace mendfs::metaserver {
namespace {

/// Returns the most bytes of which `copy_count` copies fit into these rooms, each copy into another one. A room that is
/// larger than that holds a copy of everything, and the others share the remaining copies.
double fit_apart(std::vector<double> rooms, std::size_t copy_count) {
  std::ranges::sort(rooms, std::greater());
  copy_count = std::min(copy_count, rooms.size());
  double rest = std::accumulate(rooms.begin(), rooms.end(), 0.0);
  double most = rest;
  for (std::size_t large = 0; large < copy_count; ++large) {
    most = std::min(most, rest / static_cast<double>(copy_count - large));
    rest -= rooms[large];
  }
  return std::max(most, 0.0);
}

}  // namespace

Topology::Topology(const RingState& ring) {
  const auto slot_count = static_cast<Slot>(ring.slots.size());
  std::map<std::pair<std::string_view, std::string_view>, Slot> hosts;  // each has the number of its first slot
  std::map<std::string_view, Slot> racks;
  std::set<std::uint32_t> staying_hosts;
  places_.reserve(slot_count);
  for (Slot slot = 0; slot < slot_count; ++slot) {
    const Location& location = ring.slots[slot].location;
    Place& place = places_.emplace_back();
    const bool is_known = !location.host.empty();
    place.host = is_known ? hosts.try_emplace({location.host, location.machine}, slot).first->second : slot;
    place.rack = location.rack.empty() ? place.host : racks.try_emplace(location.rack, slot_count + slot).first->second;
    place.is_volatile = location.is_volatile;
    if (ring.cluster.addresses[slot].empty() || ring.leaving.contains(slot)) continue;
    staying_.push_back(slot);
    if (is_known) staying_hosts.insert(place.host);
  }
  host_count_ = std::max<std::size_t>(staying_hosts.size(), 1);
}

std::size_t Topology::count_hosts(const std::vector<Slot>& slots) const {
  std::size_t count = 0;
  for (auto one = slots.begin(); one != slots.end(); ++one)
    if (std::none_of(slots.begin(), one, [&](Slot before) { return host(before) == host(*one); })) ++count;
  return count;
}

std::size_t Topology::hosts_needed(std::uint32_t write_min) const {
  return std::min<std::size_t>(write_min, host_count_);
}

bool Topology::keeps_hosts(const HolderList& list, const std::vector<Slot>& holders) const {
  const std::size_t count = count_hosts(holders);
  return count >= hosts_needed(list.write_min) || count >= count_hosts(list.slots());
}

Crowding Topology::crowding(const std::vector<Slot>& slots) const {
  Crowding found{.is_all_volatile = true};
  for (auto one = slots.begin(); one != slots.end(); ++one) {
    found.is_all_volatile = found.is_all_volatile && places_[*one].is_volatile;
    for (auto before = slots.begin(); before != one; ++before) {
      if (host(*before) == host(*one)) ++found.host_pairs;
      if (rack(*before) == rack(*one)) ++found.rack_pairs;
    }
  }
  return found;
}

Crowding Topology::least_crowding(std::uint32_t copy_count, const std::vector<Slot>& among) const {
  std::vector<Slot> chosen;
  while (chosen.size() < std::min<std::size_t>(copy_count, among.size())) {
    std::optional<std::pair<Crowding, Slot>> best;
    for (const Slot slot : among) {
      if (std::ranges::contains(chosen, slot)) continue;
      chosen.push_back(slot);
      const std::pair with_it(crowding(chosen), slot);
      chosen.pop_back();
      if (!best || with_it < *best) best = with_it;
    }
    MENDFS_ASSERT(best.has_value());
    chosen.push_back(best->second);
  }
  return crowding(chosen);
}

bool Topology::shares_host(const HolderList& list) const {
  return count_hosts(list.slots()) < std::min<std::size_t>(list.holders.size(), list.copy_count);
}

Topology::Survival Topology::hosts_survived(std::uint32_t copy_count, std::uint32_t write_min) const {
  MENDFS_ASSERT(write_min >= 1 && write_min <= copy_count);
  const std::size_t used = std::min<std::size_t>(copy_count, host_count_);
  return {.for_reading = used - 1, .for_writing = used - hosts_needed(write_min)};
}

std::vector<double> Topology::sum_by(std::uint32_t Place::* domain, const std::vector<Slot>& among,
                                     const std::vector<double>& room) const {
  std::map<std::uint32_t, double> by_number;
  for (const Slot slot : among) by_number[places_[slot].*domain] += room[slot];
  return std::ranges::to<std::vector>(std::views::values(by_number));
}

double Topology::writable(const Redundancy& setting, const std::vector<Slot>& among,
                          const std::vector<double>& room) const {
  std::vector<double> of_servers;
  std::optional<double> durable;
  of_servers.reserve(among.size());
  for (const Slot slot : among) {
    of_servers.push_back(room[slot]);
    if (!places_[slot].is_volatile) durable = durable.value_or(0) + room[slot];
  }
  double most = std::min(fit_apart(std::move(of_servers), setting.copy_count),
                         fit_apart(sum_by(&Place::host, among, room), hosts_needed(setting.write_min)));
  // Each of two hosts gets two of four or five copies, until only one of its disks has room.
  static_assert(kCopyCountMax < 6, "each of three hosts could get two copies too");
  if (host_count_ == 2 && setting.copy_count >= 4 && setting.write_min >= 2) {
    std::map<std::uint32_t, std::vector<double>> of_hosts;
    for (const Slot slot : among) of_hosts[host(slot)].push_back(room[slot]);
    for (const auto& [number, rooms] : of_hosts)
      if (of_hosts.size() == 2) most = std::min(most, std::max(fit_apart(rooms, 2), std::ranges::max(rooms)));
  }
  return std::min(most, durable.value_or(most));
}

double Topology::writable_by_hosts(std::uint32_t copy_count, const std::vector<Slot>& among,
                                   const std::vector<double>& room) const {
  return writable({.copy_count = copy_count, .write_min = copy_count}, among, room);
}

double Topology::writable_by_racks(std::uint32_t copy_count, const std::vector<Slot>& among,
                                   const std::vector<double>& room) const {
  return std::min(writable_by_hosts(copy_count, among, room), fit_apart(sum_by(&Place::rack, among, room), copy_count));
}

}  // namespace mendfs::metaserver
