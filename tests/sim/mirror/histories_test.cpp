// Random changes. Each received snapshot is compared with its source, and each rollback with its snapshot.
// MENDFS_FIRST_SEED and MENDFS_SEEDS choose others.
#include <catch2/catch.hpp>
#include <cstdlib>

#include "tests/sim/mirror/two_sites.h"

namespace mendfs::sim::mirror_test {
namespace {

std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

auto history_seeds() {
  const std::uint64_t first = number_in("MENDFS_FIRST_SEED", 1);
  return Catch::Generators::range(first, first + number_in("MENDFS_SEEDS", 4));
}

}  // namespace

TEST_CASE("each snapshot arrives as it is, whatever has changed", "[histories]") {
  const std::uint64_t seed = GENERATE(history_seeds());
  CAPTURE(seed);
  Sites sites;
  SimRandom random(seed);
  for (int round = 0; round < 8; ++round) {
    CAPTURE(round);
    sites.done(change_tree(*sites.files, random, "/lab", round == 0 ? 60 : static_cast<int>(random.below(30))));
    const mirror::Report report = sites.mirrored({.keep = 2, .verify = round % 4 == 3});
    CHECK(report.problems == std::vector<std::string>());
    sites.check_arrived(report.snapshot);
    // Layers are merged meanwhile, or not.
    if (random.one_in(2)) sites.world.run_for(30s);
  }
  CHECK(sites.snapshots("/copy").size() == 2);
  CHECK(sites.snapshots("/lab") == sites.snapshots("/copy"));
}

TEST_CASE("a mirror goes on after kills and power cuts, and shows only whole snapshots", "[histories]") {
  const std::uint64_t seed = GENERATE(history_seeds());
  CAPTURE(seed);
  Sites sites(seed % 2 == 0 ? 1 : 3);
  SimRandom random(seed);
  std::set<std::string> checked;
  int kill_count = 0;
  for (int round = 0; round < 3; ++round) {
    sites.done(change_tree(*sites.files, random, "/lab", 70));
    for (int i = 0; i < 3; ++i) {
      const std::string path = "/lab/large" + std::to_string(i);
      if (!run(sites.world, find_path(*sites.files, path)).ok()) sites.file(path, "");
      (void)run(sites.world, write_at(*sites.files, path, random.below(900'000),
                                      std::string(1'500'000, static_cast<char>(round + 1))));
    }
    for (Reports reports = Error(); !reports.ok();) {
      const Duration limit = std::chrono::milliseconds(random.below(30'000));
      bool is_cut = false;
      Scope cutter;
      const auto cut = [](Sites* all, Duration after, bool* has_cut) -> Task<void> {
        co_await sleep_for(all->machine.loop(), after);
        for (std::size_t i = 0; i < all->cluster.member_count(); ++i) all->cluster.meta(i).power_cut();
        for (Slot slot = 0; slot < all->cluster.slot_count(); ++slot) all->cluster.data(slot).power_cut();
        all->cluster.start_all();
        *has_cut = true;
      };
      if (random.one_in(4)) cutter.spawn(cut(&sites, limit / 2, &is_cut));
      reports = sites.mirror({.bytes_per_second = 100'000}, limit);
      cutter.cancel_all();
      INFO(refusal_in(reports));
      // A run may fail when the power is cut, but it must leave the target so that the next one needs no --force.
      REQUIRE((reports.ok() || reports.code() == ErrorCode::Interrupted || is_cut));
      REQUIRE(++kill_count < 200);
      REQUIRE(sites.world.run_until([&] { return sites.cluster.healthy(); }, 120s));
      sites.world.run_for(5s);
      for (const std::string& name : sites.snapshots("/copy"))
        if (checked.insert(name).second) sites.check_arrived(name);
    }
    Sites::check_equal(sites.text_of("/copy"), sites.text_of("/lab"));
  }
  CHECK(kill_count > 3);
}

TEST_CASE("a rollback brings all back, can be undone, and is mirrored", "[histories]") {
  const std::uint64_t seed = GENERATE(history_seeds());
  CAPTURE(seed);
  Sites sites;
  SimRandom random(seed);
  sites.done(change_tree(*sites.files, random, "/lab", 60));
  std::vector<std::string> names;
  for (int round = 0; round < 5; ++round) {
    CAPTURE(round);
    sites.take(names.emplace_back("day" + std::to_string(round)));
    sites.done(change_tree(*sites.files, random, "/lab", 25));
    const TreeText present = sites.text_of("/lab");
    const std::string name = names[random.below(names.size())];
    const Result<mirror::RolledBack> done = sites.roll_back(name);
    INFO(refusal_in(done));
    REQUIRE(done.ok());
    CHECK(done->copied_size == 0);
    Sites::check_equal(sites.text_of("/lab"), sites.text_of("/lab/.snap/" + name));
    Sites::check_equal(sites.text_of("/lab/.snap/" + sites.saved_in), present);
    names.push_back(sites.saved_in);
    sites.check_arrived(sites.mirrored().snapshot);
    if (random.one_in(2)) continue;
    sites.done(change_tree(*sites.files, random, "/copy", 10));
    sites.check_arrived(sites.mirrored({.force = true}).snapshot);
  }
}

}  // namespace mendfs::sim::mirror_test
