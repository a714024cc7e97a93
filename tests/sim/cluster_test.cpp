// The whole cluster under the faults of many seeds.
//
//   MENDFS_SEEDS=1000 sim "[seeds]"                 how many, 200 by default
//   MENDFS_FIRST_SEED=5000 sim "[seeds]"            where to begin, 1 by default
//   MENDFS_SEEDS_ONCE=1 sim "[seeds]"               without a second run of each, to compare with: half the time
//   MENDFS_SEED=77 MENDFS_SIM_LOG=1 sim "[seeds]"   one of them, with all that the programs log
//   MENDFS_SIM_MESSAGES=1                           and each message of the block protocol
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <cstdlib>

#include "tests/sim/seeds/simulation.h"

namespace mendfs::sim {
namespace {

std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

}  // namespace

TEST_CASE("a cluster under faults loses nothing it acknowledged and mends itself", "[seeds]") {
  const std::uint64_t only = number_from_environment("MENDFS_SEED", 0);
  const std::uint64_t first = only != 0 ? only : number_from_environment("MENDFS_FIRST_SEED", 1);
  const std::uint64_t count = only != 0 ? 1 : number_from_environment("MENDFS_SEEDS", 200);
  const bool is_once = number_from_environment("MENDFS_SEEDS_ONCE", 0) != 0;
  Outcome total;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Outcome outcome = simulate(seed);
    if (only != 0) fmt::print("seed {}: {}, trace {:016x}\n", seed, outcome.summary, outcome.trace);
    INFO("seed " << seed << " (" << outcome.summary << ")\nreplay: scripts/sim --seed " << seed);
    CHECK(outcome.failure == "");
    total.checks += outcome.checks;
    for (const auto& [reason, times] : outcome.excused) total.excused[reason] += times;
    for (const auto& [what, times] : outcome.checked) total.checked[what] += times;
    if (is_once) continue;
    const Outcome again = simulate(seed);
    CHECK(outcome.trace == again.trace);
  }
  // scripts/sim adds these lines up.
  fmt::print("{:9} checked: reads\n", total.checks);
  for (const auto& [what, times] : total.checked) fmt::print("{:9} checked: {}\n", times, what);
  for (const auto& [reason, times] : total.excused) fmt::print("{:9} excused: {}\n", times, reason);
}

}  // namespace mendfs::sim
