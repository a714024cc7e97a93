// Each ingredient of a seed has generators of its own, so that one ingredient does not move the others.
#include "tests/sim/seeds/ingredients.h"

#include <catch2/catch.hpp>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/seeds/fault_plan.h"
#include "tests/sim/seeds/shape.h"

namespace mendfs::sim::ingredients_test {
namespace {

/// Each element is a moment at which a process was seen paused.
using SeenPauses = std::vector<std::pair<Time, ProcessId>>;

/// Lets the fault plan of a seed strike with only these kinds of faults. They need no running programs.
SeenPauses pauses_amid(std::uint64_t seed, const std::vector<Ingredient>& faults) {
  Shape shape = original_shape_of(seed);
  shape.drawn = Ingredients();
  for (const Ingredient fault : faults) shape.drawn.set(fault);
  Journal journal;
  SimWorld world(seed);
  Cluster cluster(world, shape.seats, shape.member_count, shape.redundancy);
  Users users(cluster, journal);
  FaultPlan plan(shape, cluster, users, journal);
  plan.begin();
  SeenPauses pauses;
  while (world.now() < Time{} + 15min) {
    world.run_for(100ms);
    for (const auto& process : world.processes())
      if (process->loop().paused()) pauses.emplace_back(world.now(), process->id());
  }
  for (const Ingredient fault : faults) CHECK(plan.struck().has(fault));
  return pauses;
}

}  // namespace

TEST_CASE("no two ingredients share a generator", "[ingredients]") {
  const Shape shape = shape_of(1);
  std::set<std::uint64_t> first_draws;
  for (std::size_t i = 0; i < kIngredientCount; ++i)
    for (const std::string_view purpose : {"strikes", "drill"})
      first_draws.insert(shape.random_of(static_cast<Ingredient>(i), purpose).next());
  CHECK(first_draws.size() == 2 * kIngredientCount);
}

TEST_CASE("only the seed and the name decide whether a fault is drawn", "[ingredients]") {
  std::size_t drawn_count = 0;
  std::size_t count = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    // The two clusters take different numbers of draws.
    const Shape original = original_shape_of(seed);
    const Shape installed = installed_shape_of(seed);
    for (const Ingredient fault : {Ingredient::KillData, Ingredient::Partition, Ingredient::KillWorker}) {
      const bool is_drawn = draws_ingredient(seed, name_of_ingredient(fault));
      REQUIRE(original.has(fault) == is_drawn);
      REQUIRE(installed.has(fault) == is_drawn);
      drawn_count += is_drawn ? 1U : 0U;
      ++count;
    }
  }
  CHECK(drawn_count > count / 3);
  CHECK(drawn_count < count * 2 / 3);
}

TEST_CASE("a fault hits the same servers at the same times, whatever other faults the seed has", "[ingredients]") {
  const std::uint64_t seed = GENERATE(range(1, 6));
  CAPTURE(seed);
  const SeenPauses alone = pauses_amid(seed, {Ingredient::Pause});
  const SeenPauses amid_others =
      pauses_amid(seed, {Ingredient::Partition, Ingredient::BreakConnections, Ingredient::Clog, Ingredient::Pause});
  REQUIRE_FALSE(alone.empty());
  CHECK((alone == amid_others));
}

}  // namespace mendfs::sim::ingredients_test
