// The whole cluster under the faults of many seeds.
//
//   MENDFS_SEEDS=1000 sim "[seeds]"                 how many, 200 by default
//   MENDFS_FIRST_SEED=5000 sim "[seeds]"            where to begin, 1 by default
//   MENDFS_SEEDS_STEP=5 sim "[seeds]"               only every fifth one from there
//   MENDFS_SEEDS_ONCE=1 sim "[seeds]"               without a second run of each, to compare with: half the time
//   MENDFS_SEEDS_WITH=mirrors sim "[seeds]"         only those of them that have drawn this ingredient
//   MENDFS_SEEDS_WITH=installed sim "[seeds]"       only the installed clusters
//   MENDFS_SEED=77 MENDFS_SIM_LOG=1 sim "[seeds]"   one of them, with all that the programs log
//   MENDFS_SIM_MESSAGES=1                           and each message of the block protocol
//   MENDFS_SIM_PAIRS=1                              also prints which pairs have met, and which rare branches were
//   reached
#include <fmt/core.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdlib>
#include <vector>

#include "base/rare.h"
#include "rpc/client.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/small_files.h"
#include "tests/sim/seeds/excuses.h"
#include "tests/sim/seeds/outgrown_spare.h"
#include "tests/sim/seeds/simulation.h"

namespace mendfs::sim {
namespace {

std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

bool has_drawn(const Shape& shape, std::string_view ingredient) {
  if (ingredient == "installed") return shape.is_installed;
  const auto* const found = std::ranges::find(kIngredientNames, ingredient);
  REQUIRE(found != kIngredientNames.end());
  return shape.has(static_cast<Ingredient>(found - kIngredientNames.begin()));
}

void print_pairs(const std::vector<Ingredients>& runs) {
  for (std::size_t a = 0; a < kIngredientCount; ++a) {
    for (std::size_t b = a; b < kIngredientCount; ++b) {
      const auto count = std::ranges::count_if(runs, [&](const Ingredients& met) {
        return met.has(static_cast<Ingredient>(a)) && met.has(static_cast<Ingredient>(b));
      });
      fmt::print("{:9} met: {} + {}\n", count, kIngredientNames[a], kIngredientNames[b]);
    }
  }
}

void print_rare_branches() {
  for (const RareBranch* branch = RareBranch::first; branch != nullptr; branch = branch->next)
    fmt::print("{:9} reached: {}\n", branch->is_reached ? 1 : 0, branch->name);
}

}  // namespace

TEST_CASE("a cluster under faults loses nothing it acknowledged and mends itself", "[seeds]") {
  const std::uint64_t only = number_from_environment("MENDFS_SEED", 0);
  const std::uint64_t first = only != 0 ? only : number_from_environment("MENDFS_FIRST_SEED", 1);
  const std::uint64_t count = only != 0 ? 1 : number_from_environment("MENDFS_SEEDS", 200);
  const std::uint64_t step = std::max<std::uint64_t>(number_from_environment("MENDFS_SEEDS_STEP", 1), 1);
  const bool is_once = number_from_environment("MENDFS_SEEDS_ONCE", 0) != 0;
  const char* const named = std::getenv("MENDFS_SEEDS_WITH");
  const std::string_view wanted = named == nullptr ? "" : named;
  Outcome total;
  std::vector<Ingredients> runs;
  for (std::uint64_t seed = first; seed < first + count * step; seed += step) {
    if (!wanted.empty() && !has_drawn(shape_of(seed), wanted)) continue;
    const Outcome outcome = simulate(seed);
    if (only != 0) fmt::print("seed {}: {}, trace {:016x}\n", seed, outcome.summary, outcome.trace);
    INFO("seed " << seed << " (" << outcome.summary << ")\nreplay: scripts/sim --seed " << seed);
    CHECK(outcome.failure == "");
    runs.push_back(outcome.met);
    total.checks += outcome.checks;
    for (const auto& [reason, times] : outcome.excused)
      if (times > 0 && ++total.excused[reason] == 1) fmt::print("{} needs: {}\n", seed, reason);
    for (const auto& [what, times] : outcome.checked) total.checked[what] += times;
    if (is_once) continue;
    const Outcome again = simulate(seed);
    CHECK(outcome.trace == again.trace);
  }
  // scripts/sim adds these lines up, and judges the sums: of hundreds of small batches, one is beyond a bound by
  // chance.
  const bool is_batch = number_from_environment("MENDFS_SIM_PAIRS", 0) != 0;
  fmt::print("{:9} checked: reads\n", total.checks);
  for (const auto& [what, times] : total.checked) fmt::print("{:9} checked: {}\n", times, what);
  for (const auto& [reason, seed_count] : total.excused) {
    fmt::print("{:9} excused: {}\n", seed_count, reason);
    fmt::print("{:9} percent: {}\n", excuse_percent(reason), reason);
    INFO("too many seeds need the excuse: " << reason);
    CHECK((is_batch || seed_count <= excuse_bound(reason, count)));
  }
  if (!is_batch) return;
  print_pairs(runs);
  print_rare_branches();
}

TEST_CASE("a dataserver whose replica sets have used up its spare file serves again when it gets space") {
  SmallFiles files(1, 8, {}, 2 << 20);
  SimWorld& world = files.world;
  Cluster& cluster = files.cluster;
  const std::string bytes(SmallFiles::kSize, 'k');
  REQUIRE(run(world, make_path(*files.filesystem, "/kept", S_IFREG | 0644, bytes)).ok());
  world.run_for(10s);
  SimDisk& disk = cluster.data(0).disk();
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  CHECK_FALSE(slot_with_outgrown_spare(cluster));

  // Each setting gets replica sets of its own.
  Network& network = cluster.new_client().env().network;
  for (int setting = 0; setting < 16; ++setting) {
    const std::string folder = fmt::format("/{}", setting);
    REQUIRE(run(world, make_path(*files.filesystem, folder, S_IFDIR | 0755)).ok());
    const std::vector<rpc::Value> wanted{folder, 5, 1 + setting / 8, 512 << (setting % 8)};
    const Time deadline = world.now() + 20s;
    const auto set = run(world, rpc::call(network, cluster.meta_address(), "ns.set_redundancy", wanted, deadline));
    if (!set.ok()) FAIL(set.error().message);
    world.run_for(5s);
  }
  // It must save the new leader.
  cluster.start(cluster.meta());
  world.run_for(30s);
  REQUIRE_FALSE(cluster.healthy());
  CHECK(slot_with_outgrown_spare(cluster) == Slot{0});

  disk.set_capacity(disk.capacity() + (64 << 10));
  CHECK(world.run_until([&] { return cluster.healthy(); }, 60s));
  CHECK(files.read("kept") == bytes);
}

TEST_CASE("an excuse that each seed needs is beyond its bound", "[excuses]") {
  CHECK(excuse_bound("ENOSPC", 25) < 25);
  CHECK(excuse_bound("a new one", 25) < excuse_bound("ENOSPC", 25));
}

}  // namespace mendfs::sim
