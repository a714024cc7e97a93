#include "tests/sim/seeds/shape.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "tests/sim/cluster/installed.h"

namespace mendfs::sim {
namespace {

/// Small, since each byte on a full disk costs time.
constexpr std::uint64_t kFullDiskUnit = 512 << 10;
/// Large enough for all that the users write, with any number of copies.
constexpr std::uint64_t kRoomyDiskUnit = 4 << 20;
/// Large enough that the last 5 % hold the users' first files.
constexpr std::uint64_t kInstalledDiskUnit = 1 << 20;

/// Half of the runs have what a new filesystem has.
Cluster::Redundancy any_redundancy(SimRandom& random, std::uint64_t copies_max) {
  Cluster::Redundancy redundancy;
  if (random.one_in(2)) return redundancy;
  redundancy.copy_count = static_cast<std::uint32_t>(random.between(1, copies_max));
  redundancy.write_min = static_cast<std::uint32_t>(random.between(1, redundancy.copy_count));
  redundancy.replace_after = 8s;
  return redundancy;
}

Shape any_cluster(SimRandom& random) {
  Shape shape;
  shape.member_count = random.one_in(3) ? 3 : 1;
  if (random.below(8) < 3) {
    shape.seats.resize(random.between(2, 5));
    shape.redundancy = any_redundancy(random, shape.seats.size());
    return shape;
  }
  const bool is_wide = random.one_in(6);
  const std::uint64_t server_count = is_wide ? random.between(9, 11) : random.between(3, 6);
  const std::uint64_t host_count = random.between(is_wide ? 3 : 2, std::min<std::uint64_t>(server_count, 4));
  if (random.one_in(2)) {
    shape.is_full = random.one_in(2);
    shape.disk_unit = shape.is_full ? kFullDiskUnit : kRoomyDiskUnit;
  }
  // Host by host, as people list them.
  std::vector<std::size_t> hosts(server_count);
  for (std::size_t i = 0; i < hosts.size(); ++i) hosts[i] = i < host_count ? i : random.below(host_count);
  std::sort(hosts.begin(), hosts.end());
  for (const std::size_t host : hosts) shape.seats.push_back({host, shape.any_disk_size(random)});
  shape.redundancy = any_redundancy(random, shape.is_full ? host_count : std::min<std::uint64_t>(server_count, 4));
  return shape;
}

Shape any_installed_cluster(SimRandom& random) {
  Shape shape;
  shape.is_installed = shape.is_full = true;
  shape.full_percent = 5 * random.between(10, 19);
  shape.disk_unit = kInstalledDiskUnit;
  const bool is_usual = random.below(8) < 5;
  const std::uint64_t host_count = is_usual ? 3 : random.between(1, 5);
  for (std::size_t host = 0; host < host_count; ++host) {
    // `mend init` needs two disks.
    const std::uint64_t disks = is_usual ? 2 : random.between(host == 0 ? 2 : 1, host_count > 3 ? 2 : 3);
    for (std::uint64_t i = 0; i < disks; ++i)
      shape.seats.push_back({host, shape.disk_unit * (is_usual ? 2 : random.between(2, 3))});
  }
  const InstalledSettings settings = installed_settings(host_count);
  shape.member_count = settings.member_count;
  shape.redundancy = settings.redundancy;
  return shape;
}

void draw_ingredients(Shape& shape, std::uint64_t seed) {
  using enum Ingredient;
  shape.seed = seed;
  Ingredients& drawn = shape.drawn;
  for (std::size_t i = 0; i < kIngredientCount; ++i)
    drawn.set(static_cast<Ingredient>(i), draws_ingredient(seed, kIngredientNames[i]));
  drawn.set(Group, shape.member_count > 1);
  drawn.set(FullDisks, shape.is_full);
  drawn.set(OneWriteCopy, shape.redundancy.write_min < shape.redundancy.copy_count);
  // These cost the most time, so only a part of the seeds that draw them keep them.
  for (const Ingredient costly : {LongAbsences, Upgrade, LargeFiles, SharedWrites, Locks, SmallPages, SetRedundancy,
                                  Export, OldCheckpoint, WipeAllCopies, Mirrors})
    if (!shape.random_of(costly, "kept").one_in(costly == SmallPages ? 4 : 2)) drawn.set(costly, false);
  if (drawn.has(SmallPages)) shape.page_size = shape.random_of(SmallPages, "size").between(3, 12);
  if (!drawn.has(Rescue)) drawn.set(RescueAmidFaults, false);
}

}  // namespace

bool draws_ingredient(std::uint64_t seed, std::string_view name) {
  const std::uint64_t quarters = random_for(seed, "share of the ingredients").between(1, 3);
  return random_for(seed, name).below(4) < quarters;
}

SimRandom Shape::random_of(Ingredient ingredient, std::string_view purpose) const {
  return random_for(seed, fmt::format("{}: {}", name_of_ingredient(ingredient), purpose));
}

std::uint64_t Shape::any_disk_size(SimRandom& random) const {
  constexpr std::array<std::uint64_t, 10> kUnits{1, 1, 1, 2, 2, 2, 3, 4, 5, 8};
  return disk_unit == 0 ? Cluster::Seat::kLargeDisk : disk_unit * kUnits.at(random.below(kUnits.size()));
}

std::uint32_t Shape::any_stripe_blocks(SimRandom& random) const {
  if (!has(Ingredient::Stripes)) return 1;
  return 2U << random.below(random.one_in(3) ? 15 : 4);
}

std::string Shape::describe() const {
  std::string text;
  for (std::size_t i = 0; i < seats.size(); ++i) {
    if (i > 0) text += seats[i].host == seats[i - 1].host ? "+" : " ";
    text += std::to_string(disk_unit == 0 ? 1 : seats[i].disk_size / disk_unit);
  }
  return fmt::format("{}disks {}{}, {} copies, write minimum {}", is_installed ? "installed, " : "", text,
                     is_full ? fmt::format(" {} % full", full_percent) : "", redundancy.copy_count,
                     redundancy.write_min);
}

Shape original_shape_of(std::uint64_t seed) {
  SimRandom random(~seed);
  Shape shape = any_cluster(random);
  draw_ingredients(shape, seed);
  return shape;
}

Shape installed_shape_of(std::uint64_t seed) {
  SimRandom random(~seed);
  Shape shape = any_installed_cluster(random);
  draw_ingredients(shape, seed);
  using enum Ingredient;
  for (const Ingredient installed : {Trash, Stripes, NoAudit}) shape.drawn.set(installed);
  shape.drawn.set(ShortTrash, false);
  return shape;
}

Shape shape_of(std::uint64_t seed) { return seed / 100 % 2 == 1 ? installed_shape_of(seed) : original_shape_of(seed); }

}  // namespace mendfs::sim
