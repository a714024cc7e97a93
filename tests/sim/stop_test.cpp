// A dataserver that is stopped leaves little for its next start to read, and may end at any moment of that work.
#include <catch2/catch.hpp>
#include <cstdint>
#include <string>

#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim::stop_test {

/// Each dataserver has half a segment that the index on its disk lacks.
struct JustWritten : LayeredFiles {
  JustWritten() {
    world.run_for(2s);  // for the first flush, which comes by itself
    filesystem->release(make("new"));
    change("new", 0, bytes);
  }
  void stop_dataservers() {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      cluster.data_host(slot)->spawn(cluster.data_host(slot)->server().stop());
  }

  const std::string bytes = std::string(192U << 10, 'n');
};

TEST_CASE_METHOD(JustWritten, "a start after a stop does not read the last writes again", "[stop]") {
  const bool is_stopped = GENERATE(true, false);
  if (is_stopped) stop_dataservers();
  world.run_for(1s);
  SimProcess& process = cluster.data(0);
  process.kill();
  process.disk().record_operations(true);
  cluster.start(process);
  REQUIRE(world.run_until([&] { return cluster.data_host(0)->serving(); }, 60s));
  std::uint64_t read = 0;
  for (const std::string& operation : process.disk().take_operations())
    if (operation.starts_with("read segments/")) read += std::stoull(operation.substr(operation.find('+') + 1));
  CAPTURE(read);
  CHECK((read < bytes.size() / 8) == is_stopped);
}

TEST_CASE_METHOD(JustWritten, "a power cut at any step of a stop loses nothing", "[stop]") {
  constexpr Duration kStep = 10ms;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).disk().set_latency(kStep, kStep);
  stop_dataservers();
  world.run_for(kStep / 2 + kStep * GENERATE(range(0, 16)));
  cut_power_of_dataservers();
  CHECK(content("new") == bytes);
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(JustWritten, "a stop at any step of a rebuild loses nothing", "[stop]") {
  constexpr Duration kStep = 10ms;
  cluster.data(0).kill();
  cluster.data(0).wipe();
  cluster.data(0).disk().set_latency(kStep, kStep);
  cluster.start(cluster.data(0));
  const auto has_begun = [&] { return cluster.store(0) != nullptr && cluster.store(0)->space()->block_count > 0; };
  REQUIRE(world.run_until(has_begun, 60s));
  world.run_for(kStep * GENERATE(range(0, 6)));
  stop_dataservers();
  world.run_for(1s);
  cut_power_of_dataservers();
  cluster.data(GENERATE(Slot{1}, Slot{2})).kill();
  CHECK(content("new") == bytes);
}

}  // namespace mendfs::sim::stop_test
