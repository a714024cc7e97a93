// The bytes of one connection to a gateway that stands before a simulated cluster (tests/sim/gateway).
#include <cstdio>
#include <memory>
#include <string>

#include "tests/fuzz/fuzz.h"
#include "tests/sim/gateway/sim_gateway.h"

using namespace mendfs;

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

/// Brings in the seeds of every route, so no files of them are needed.
extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size, std::size_t size_max,
                                               unsigned seed) {
  sim::SimRandom random(seed);
  if (!random.one_in(4)) return LLVMFuzzerMutate(data, size, size_max);
  return sim::mutant(random).to_input().copy(reinterpret_cast<char*>(data), size_max);
}

/// A cluster takes long to start, so many connections share one. A finding that depends on the files
/// that others have left does not come again when its input is replayed alone.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::uint64_t kInputsPerCluster = 250;
  static std::uint64_t count = 0;
  static std::unique_ptr<sim::SimGateway> gateway;
  if (count++ % kInputsPerCluster == 0) {
    gateway = std::make_unique<sim::SimGateway>(1);
    gateway->make_files();
  }
  const std::string flaw = gateway->flaw_with(sim::Connection::from_input(fuzz::text_from(data, size)));
  std::fputs(flaw.c_str(), stderr);
  MENDFS_ASSERT(flaw.empty());
  return 0;
}
