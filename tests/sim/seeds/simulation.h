// One run: a cluster, its users, the faults of one seed, and what must hold at
// the end.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/file_worker.h"
#include "tests/sim/seeds/fault_plan.h"

namespace mendfs::sim {

struct Outcome {
  std::string failure;  // empty: all was well
  std::uint64_t trace = 0;
  std::string summary;
  std::uint64_t checks = 0;                      // of bytes that were read
  std::map<std::string, std::uint64_t> excused;  // see Journal
  Ingredients met;                               // those that have really happened
  std::map<std::string, std::uint64_t> checked;  // other things than bytes
};

/// Everything that happens follows from the seed.
Outcome simulate(std::uint64_t seed);
/// The same with the original layout, whichever kind of shape the seed has in a run of many seeds.
Outcome simulate_original(std::uint64_t seed);
/// That without the ingredients from `end` on. So a seed that a test names stays as it was when that was written.
Outcome simulate_before(Ingredient end, std::uint64_t seed);

}  // namespace mendfs::sim
