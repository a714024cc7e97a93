#include "metaserver/placement/ring_weights.h"

#include <algorithm>
#include <cstddef>
#include <limits>

#include "base/assert.h"

namespace mendfs::metaserver {
namespace {

constexpr int kBalancingRounds = 48;
/// A server with no more than this part of its room left is full. That saves most rounds of pour().
constexpr double kFullWithin = 0.005;
/// No ring falls to a speed of 0: it may be the last one that has room.
constexpr double kSpeedMin = 1e-9;

/// A ring while it is being filled.
struct Flow {
  std::size_t ring = 0;
  std::vector<Slot> copies;  // a holder as often as it has a range of the ring
  double speed = 1;          // at which each of its ranges grows
};

std::vector<double> speeds_of_servers(const std::vector<Flow>& flows, std::size_t slot_count) {
  std::vector<double> speeds(slot_count);
  for (const Flow& flow : flows)
    for (const Slot slot : flow.copies) speeds[slot] += flow.speed;
  return speeds;
}

/// Slows down rings whose servers fill faster than others do.
void balance(std::vector<Flow>& flows, const std::vector<double>& room) {
  for (int round = 0; round < kBalancingRounds; ++round) {
    const std::vector<double> speeds = speeds_of_servers(flows, room.size());
    for (Flow& flow : flows) {
      double sum = 0;
      for (const Slot slot : flow.copies) sum += speeds[slot] / room[slot];
      flow.speed = std::max(flow.speed * static_cast<double>(flow.copies.size()) / sum, kSpeedMin);
    }
  }
}

/// All rings are filled until a server is full. Then its rings stop, and the others go on. Returns the bytes of a
/// range, by ring.
std::vector<double> pour(std::vector<Flow> flows, const std::vector<double>& room, std::size_t ring_count) {
  std::vector<double> poured(ring_count);
  std::vector<double> left = room;
  while (!flows.empty()) {
    const std::vector<double> speeds = speeds_of_servers(flows, room.size());
    double time = std::numeric_limits<double>::max();
    for (Slot slot = 0; slot < room.size(); ++slot)
      if (speeds[slot] > 0) time = std::min(time, left[slot] / speeds[slot]);
    for (Slot slot = 0; slot < room.size(); ++slot) left[slot] -= speeds[slot] * time;
    for (const Flow& flow : flows) poured[flow.ring] += flow.speed * time;
    const auto is_full = [&](Slot slot) { return left[slot] <= room[slot] * kFullWithin; };
    const auto stopped =
        std::erase_if(flows, [&](const Flow& flow) { return std::ranges::any_of(flow.copies, is_full); });
    MENDFS_ASSERT(stopped > 0);
  }
  return poured;
}

}  // namespace

Filling fill_rings(const std::vector<const Columns*>& rings, const std::vector<double>& room) {
  std::vector<Flow> flows;
  for (std::size_t ring = 0; ring < rings.size(); ++ring) {
    Flow flow{.ring = ring, .copies = {}};
    for (const std::vector<Slot>& holders : *rings[ring])
      flow.copies.insert(flow.copies.end(), holders.begin(), holders.end());
    const bool has_room = std::ranges::all_of(flow.copies, [&](Slot slot) { return room[slot] > 0; });
    if (has_room && !flow.copies.empty()) flows.push_back(std::move(flow));
  }
  balance(flows, room);
  const std::vector<double> poured = pour(std::move(flows), room, rings.size());
  Filling filling{.by_ring = {}, .by_server = std::vector<double>(room.size())};
  filling.by_ring.reserve(rings.size());
  for (std::size_t ring = 0; ring < rings.size(); ++ring) {
    filling.sum += filling.by_ring.emplace_back(poured[ring] * static_cast<double>(rings[ring]->size()));
    for (const std::vector<Slot>& holders : *rings[ring])
      for (const Slot slot : holders) filling.by_server[slot] += poured[ring];
  }
  return filling;
}

}  // namespace mendfs::metaserver
