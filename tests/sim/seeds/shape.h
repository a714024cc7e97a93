// The world of a seed: its hosts, their disks, how its files are kept, and which ingredients it has. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/seeds/ingredients.h"

namespace mendfs::sim {

struct Shape {
  std::uint64_t seed = 0;
  std::vector<Cluster::Seat> seats;
  std::size_t member_count = 1;
  Cluster::Redundancy redundancy;
  /// Each disk has 1 to 8 times this size. Zero: all are so large that it does not matter.
  std::uint64_t disk_unit = 0;
  /// It is filled before its users come.
  bool is_full = false;
  /// The part of its capacity that it is filled to.
  std::uint64_t full_percent = 85;
  /// It begins with the settings of `mend init` and `mend join`, and its files have several owners.
  bool is_installed = false;
  /// See base/page_size.h.
  std::uint64_t page_size = UINT64_MAX;

  /// A fault among them is left out if the cluster need not survive it, or has no part that it could hit.
  Ingredients drawn;

  bool has(Ingredient ingredient) const { return drawn.has(ingredient); }
  /// Returns the generator of an ingredient for one purpose. It depends only on the seed, the ingredient's name and the
  /// purpose, so two calls with the same arguments return the same sequence.
  SimRandom random_of(Ingredient ingredient, std::string_view purpose) const;
  std::size_t host_count() const { return seats.back().host + 1; }
  std::uint64_t any_disk_size(SimRandom& random) const;
  /// Mostly so few that files have many stripes. Without the ingredient it is 1.
  std::uint32_t any_stripe_blocks(SimRandom& random) const;
  std::string describe() const;
};

/// Returns true if the seed draws the ingredient of that name. Its shape may still lack the ingredient, if that is
/// costly or does not fit the cluster. A seed draws a quarter, half or three quarters of all names.
bool draws_ingredient(std::uint64_t seed, std::string_view name);

/// The two kinds of shapes alternate by hundreds: the seeds 0 to 99 have the original layout, 100 to 199 are installed
/// clusters, and so on.
Shape shape_of(std::uint64_t seed);
/// Three of eight have one host. Of the others, half have disks of several sizes, half of those are full, and every
/// sixth has more dataservers than one ring has columns.
Shape original_shape_of(std::uint64_t seed);
/// Five of eight have three hosts with two disks each, and the others have one to five hosts. All are 50 to 95 % full.
Shape installed_shape_of(std::uint64_t seed);

}  // namespace mendfs::sim
