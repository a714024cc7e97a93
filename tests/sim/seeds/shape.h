// The world of a seed: its hosts, their disks, how its files are kept, and which ingredients it has. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/seeds/ingredients.h"

namespace mendfs::sim {

struct Shape {
  std::vector<Cluster::Seat> seats;
  std::size_t member_count = 1;
  Cluster::Redundancy redundancy;
  /// Each disk has 1 to 8 times this size. Zero: all are so large that it does not matter.
  std::uint64_t disk_unit = 0;
  /// It is filled to 85 % before its users come.
  bool is_full = false;
  /// See base/page_size.h.
  std::uint64_t page_size = UINT64_MAX;

  /// A fault among them is left out if the cluster need not survive it, or has no part that it could hit.
  Ingredients drawn;

  bool has(Ingredient ingredient) const { return drawn.has(ingredient); }
  std::size_t host_count() const { return seats.back().host + 1; }
  std::uint64_t any_disk_size(SimRandom& random) const;
  /// Mostly so few that files have many stripes. Without the ingredient it is 1.
  std::uint32_t any_stripe_blocks(SimRandom& random) const;
  std::string describe() const;
};

/// Three of eight have one host. Of the others, half have disks of several sizes, half of those are full, and every
/// sixth has more dataservers than one ring has columns. A seed has a quarter, half or three quarters of the
/// ingredients.
Shape shape_of(std::uint64_t seed);

}  // namespace mendfs::sim
