// A dataserver burns, and all others lose power before its copies were made again. Once it is replaced, everything that
// was ever synced is there, and writes go on.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim::lost_for_good_test {
namespace {

constexpr std::uint32_t kServers = 3;  // each block is on two of them
constexpr Slot kBurnt = 1;
constexpr std::uint64_t kSize = SmallFiles::kSize;

struct Scenario : SmallFiles {
  explicit Scenario(std::uint64_t seed) : SmallFiles(seed, kServers) {}

  void cut_power_of_others() {
    for (Slot slot = 0; slot < kServers; ++slot) {
      if (slot == kBurnt) continue;
      cluster.data(slot).power_cut();
      cluster.start(cluster.data(slot));
    }
  }
  void replace() {
    cluster.retire(kBurnt);
    human.replace(kBurnt);
  }
};

}  // namespace

TEST_CASE("a dead dataserver is replaced though all others lost power", "[lost]") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    INFO("seed " << seed);
    Scenario scenario(seed);
    const client::HandleId synced = scenario.make("synced");
    scenario.write(synced, 's');
    REQUIRE(run(scenario.world, scenario.filesystem->fsync(synced, false)).ok());
    const client::HandleId other = scenario.make("other");
    scenario.write(other, 'o');
    scenario.world.run_for(100ms);
    scenario.cluster.data(kBurnt).kill();
    scenario.cut_power_of_others();
    scenario.replace();
    REQUIRE(scenario.world.run_until([&] { return scenario.cluster.healthy(); }, 120s));
    CHECK(scenario.read("synced") == std::string(kSize, 's'));
    scenario.write(synced, 'n');
    REQUIRE(run(scenario.world, scenario.filesystem->fsync(synced, false), 10s).ok());
    CHECK(scenario.read("synced") == std::string(kSize, 'n'));
  }
}

TEST_CASE("an fsync that counted on a dead dataserver does not succeed without the bytes", "[lost]") {
  int succeeded = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    Scenario scenario(seed);
    SimNetwork& network = scenario.world.network();
    const client::HandleId handle = scenario.make("file");
    scenario.write(handle, 'a');
    scenario.world.run_for(2 * timing::kDataSyncEvery);
    // Not after an fsync: such writes are synced before they are answered.
    scenario.write(handle, 'b');
    scenario.world.run_for(Duration(scenario.world.random().below(500'000'000)));
    // Only clients reach it now: it can say that it has synced, and give nobody anything back.
    for (Slot slot = 0; slot < kServers; ++slot)
      if (slot != kBurnt) network.block_both_ways(scenario.cluster.data(kBurnt).id(), scenario.cluster.data(slot).id());
    scenario.cut_power_of_others();
    std::optional<Result<void>> synced;
    Scope scope;
    scope.spawn(detail::keep_result(scenario.filesystem->fsync(handle, false), &synced));
    scenario.world.run_for(2s);
    scenario.replace();
    REQUIRE(scenario.world.run_until([&] { return synced.has_value(); }, 120s));
    if (!synced->ok()) continue;
    ++succeeded;
    CHECK(scenario.read("file") == std::string(kSize, 'b'));
  }
  // Now and then the disks of the others had kept everything.
  CHECK(succeeded < 40);
}

}  // namespace mendfs::sim::lost_for_good_test
