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

}  // namespace mendfs::sim
