#include "metaserver/placement/holder_plan.h"

#include <catch2/catch.hpp>
#include <random>

#include "tests/unit/metaserver/placement/holder_model.h"

namespace mendfs::metaserver {

using namespace std::chrono_literals;
using Condition = HolderModel::Server::State;

TEST_CASE("a cluster that is well keeps its lists", "[plan]") {
  HolderModel model(4, 2, 2);
  CHECK(model.run(1h) == 0);
}

TEST_CASE("with the defaults, writes wait for a server until others take its place after 10 minutes", "[plan]") {
  HolderModel model(4, 2, 2);
  model.servers[1].state = Condition::Dead;
  CHECK(model.run(9min) == 0);
  CHECK(model.run(2min) == 2);
  CHECK(model.holders(0).front() == 0);
  CHECK(model.lists.ranges_of(1).empty());
  CHECK(model.is_whole());
  model.servers[1].state = Condition::Up;
  CHECK(model.run(1h) == 0);
}

TEST_CASE("writes go on without a dead server, and it comes back at the end of the list", "[plan]") {
  HolderModel model(4, 3, 2);
  model.servers[1].state = Condition::Dead;
  CHECK(model.run(2s) == 3);
  CHECK(model.holders(1) == std::vector<Slot>{2, 3});
  model.servers[1].state = Condition::Up;
  CHECK(model.run(10s) == 3);
  CHECK(model.holders(1) == std::vector<Slot>{2, 3, 1});
  CHECK(model.is_whole());
}

TEST_CASE("writes go on once the first of two offline servers is back", "[plan]") {
  HolderModel model(3, 3, 2);
  model.servers[1].state = Condition::Dead;
  model.run(5s);
  model.servers[2].state = Condition::Dead;
  model.run(5s);
  REQUIRE(model.lists.ranges_of(2).size() == 3);
  model.servers[1].state = Condition::Up;
  model.run(15s);
  CHECK(model.lists.ranges_of(1).size() == 3);
  CHECK(model.lists.ranges_of(2).empty());
}

TEST_CASE("a silent server leaves when it cannot answer reads any more, and not sooner", "[plan]") {
  HolderModel model(3, 2, 1);
  model.run(5s);
  model.servers[1].state = Condition::Hangs;
  CHECK(model.run(2500ms) == 0);
  CHECK(model.run(1s) == 2);
}

TEST_CASE("a server that blocks writes is not called until it may leave, and pauses longer each time", "[plan]") {
  HolderModel model(3, 2, 1);
  model.run(5s);
  model.servers[1].state = Condition::Blocks;
  CHECK(model.run(1s) == 0);
  CHECK(model.plan.not_to_be_called() == std::set<Slot>{1});
  CHECK(model.run(3s) == 2);
  CHECK(model.plan.not_to_be_called().empty());
  // It comes and goes less and less.
  const std::size_t first = model.run(10min);
  const std::size_t second = model.run(10min);
  CHECK(first > second);
  CHECK(second <= 4);
}

TEST_CASE("a server that blocks writes still gets the call that is just due", "[plan]") {
  HolderModel model(3, 2, 1);
  model.run(5s);
  model.servers[1].state = Condition::Hangs;
  model.now += 490ms;
  model.step();
  CHECK(model.plan.not_to_be_called().empty());
  model.step();
  CHECK(model.plan.not_to_be_called() == std::set<Slot>{1});
}

TEST_CASE("a slow disk leaves, catches up, and stays out longer each time", "[plan]") {
  HolderModel model(GENERATE(3U, 5U), 3, 2, {.replace_after = 20s});
  model.servers[1].disk_ms = 120;
  CHECK(model.run(30s) == 0);
  std::vector<long> minutes_out;
  for (int round = 0; round < 6; ++round) {
    for (int i = 0; i < 100 && !model.lists.ranges_of(1).empty(); ++i) model.step();
    REQUIRE(model.lists.ranges_of(1).empty());
    const Time left = model.now;
    // Nobody takes its place.
    while (model.lists.ranges_of(1).empty()) {
      for (const auto& [range, list] : model.lists.lists())
        REQUIRE(list.holders.size() == 3 - model.servers[1].to_fetch.count(range));
      REQUIRE(model.now < left + 1h);
      model.step();
    }
    minutes_out.push_back((model.now - left) / 1min);
    model.run(10s);
    CHECK(model.is_whole());
  }
  CHECK(minutes_out == std::vector<long>{1, 2, 4, 8, 10, 10});
  model.servers[1].disk_ms = 0;
  CHECK(model.run(45s) == 0);
}

TEST_CASE("a slow disk leaves only when it cannot answer reads any more", "[plan]") {
  HolderModel model(3, 3, 2);
  model.servers[1].disk_ms = 120;
  for (int i = 0; i < 100 && model.plan.not_to_be_called().empty(); ++i) REQUIRE(model.step() == 0);
  CHECK(model.plan.not_to_be_called() == std::set<Slot>{1});
  CHECK(model.run(2500ms) == 0);
  CHECK(model.run(1s) == 3);
  CHECK(model.plan.not_to_be_called().empty());
}

TEST_CASE("a disk costs no copy unless it alone is slow, for no reason, and writes wait for it", "[plan]") {
  HolderModel model(3, 3, 1);
  model.servers[1].disk_ms = 300;
  SECTION("all are busy") { model.servers[0].disk_ms = model.servers[2].disk_ms = 60; }
  SECTION("another one is slow too") { model.servers[0].disk_ms = 300; }
  SECTION("it is nearly slow") { model.servers[1].disk_ms = 99; }
  SECTION("it writes much") { model.servers[1].dead_bytes_a_step = 5U << 20; }
  SECTION("the others are volatile") {
    model.ring.slots[0].location.is_volatile = model.ring.slots[2].location.is_volatile = true;
  }
  SECTION("it is drained, and nobody can take its copies") { model.ring.leaving[1] = {}; }
  SECTION("nothing is written") { model.is_written = false; }
  SECTION("it is being filled") { model.servers[1].to_fetch[Range{0}] = 10'000; }
  SECTION("the others are being filled") {
    for (const Range range : model.lists.ranges_of(0)) model.servers[0].to_fetch[range] = 10'000;
  }
  SECTION("it was slow for a moment") {
    model.run(29s);
    model.servers[1].disk_ms = 0;
  }
  CHECK(model.run(20min) == 0);
}

TEST_CASE("a slow disk stays where the write minimum needs it", "[plan]") {
  HolderModel model(4, 2, 2);
  model.servers[1].disk_ms = 300;
  model.servers[1].oldest_ms = GENERATE(0U, 60'000U);
  CHECK(model.run(20min) == 0);
}

TEST_CASE("a slow disk is back at once if another holder fails", "[plan]") {
  const std::uint32_t write_min = GENERATE(1U, 2U);
  HolderModel model(3, 3, write_min);
  model.servers[1].disk_ms = 120;
  REQUIRE(model.run(40s) == 3);
  model.servers[2].state = Condition::Dead;
  const bool has_new_leader = GENERATE(false, true);
  if (has_new_leader) {
    model.now += 4s;
    std::destroy_at(&model.plan);
    std::construct_at(&model.plan, PlanOptions());
  }
  model.run(5s);
  CHECK(model.lists.ranges_of(2).empty());
  CHECK(model.lists.ranges_of(1).size() == 3);
  model.run(20min);
  CHECK(model.lists.ranges_of(1).size() == 3);
}

TEST_CASE("others take the place of a slow disk that is drained, dies or hangs while it is out", "[plan]") {
  HolderModel model(4, 3, 2, {.replace_after = 20s});
  model.servers[1].disk_ms = 120;
  REQUIRE(model.run(40s) == 3);
  SECTION("it is drained") { model.ring.leaving[1] = {}; }
  SECTION("it dies") { model.servers[1].state = Condition::Dead; }
  SECTION("it hangs") { model.servers[1].oldest_ms = 60'000; }
  model.run(40s);
  CHECK(model.lists.ranges_of(1).empty());
  CHECK(model.is_whole());
}

TEST_CASE("of two servers that cannot reach each other one leaves, and after a short time none", "[plan]") {
  HolderModel model(3, 3, 1);
  model.run(5s);
  model.cut_off = {1, 2};
  CHECK(model.run(2s) == 0);
  SECTION("for a short time") {
    model.cut_off.clear();
    CHECK(model.run(1min) == 0);
  }
  SECTION("for long") {
    CHECK(model.run(4s) == 2);
    CHECK(model.lists.ranges_of(1).size() == 1);  // its primary reaches both
    CHECK(model.lists.ranges_of(2).size() == 3);
  }
}

TEST_CASE("a primary whose store is an old copy makes way for a complete holder", "[plan]") {
  HolderModel model(3, 2, 2);
  model.run(5s);
  REQUIRE(model.holders(0) == std::vector<Slot>{0, 1});
  model.servers[0].to_fetch[Range{0}] = 100;
  CHECK(model.run(10s) == 0);
  HolderList returned = *model.lists.find(Range{0});
  returned.holders.front().since = returned.number = 50;
  REQUIRE(model.lists.update(std::move(returned)));
  SECTION("of its present store") {}
  SECTION("of the store before that") { model.ring.slots[0].generation = {2, 1}; }
  CHECK(model.run(10s) == 1);
  CHECK(model.holders(0) == std::vector<Slot>{1, 0});
}

TEST_CASE("an old copy also makes way if all who are left in the list came in with it", "[plan]") {
  HolderModel model(3, 3, 2);
  model.run(5s);
  model.servers[0].to_fetch[Range{0}] = 100;
  HolderList returned = *model.lists.find(Range{0});
  returned.number = 50;
  returned.holders = {{.slot = 0, .since = 50}, {.slot = 1, .since = 50}};
  REQUIRE(model.lists.update(std::move(returned)));
  model.run(10s);
  CHECK(model.holders(0).front() == 1);
}

TEST_CASE("the last complete holder stays, whatever happens to it", "[plan]") {
  HolderModel model(3, 2, 1);
  model.servers[0].state = Condition::Dead;
  model.run(5s);
  REQUIRE(model.holders(0) == std::vector<Slot>{1});
  model.servers[1].state = Condition::Dead;
  model.servers[0].state = Condition::Up;
  model.run(1h);
  CHECK(model.holders(0) == std::vector<Slot>{1});
}

TEST_CASE("an emptied server's ranges are filled elsewhere first", "[plan]") {
  HolderModel model(5, 2, 2);
  model.ring.leaving[2] = {};
  std::size_t changes = 0;
  while (!model.lists.ranges_of(2).empty() && ++changes < 100) {
    model.step();
    for (const auto& [range, list] : model.lists.lists()) REQUIRE(list.holders.size() >= 2);
  }
  CHECK(changes < 100);
  CHECK(model.is_whole());
  CHECK(model.run(1h) == 0);
}

TEST_CASE("a server that is to be emptied and just starts again keeps its copies until others have them", "[plan]") {
  HolderModel model(4, 2, 2);
  model.run(2s);
  model.servers[1].state = Condition::Dead;
  model.ring.leaving[1] = {};
  CHECK(model.run(9min) == 0);
  SECTION("it is back") {
    model.servers[1].state = Condition::Up;
    while (!model.lists.ranges_of(1).empty()) {
      model.step();
      for (const auto& [range, list] : model.lists.lists()) REQUIRE(list.holders.size() >= 2);
    }
  }
  SECTION("it stays away") {
    model.run(2min);
    CHECK(model.lists.ranges_of(1).empty());
  }
  CHECK(model.is_whole());
}

TEST_CASE("a dead server's heir takes its place, or others do if it leaves, too", "[plan]") {
  HolderModel model(4, 2, 2);
  model.add_server();
  model.run(2s);
  model.servers[1].state = Condition::Dead;
  model.run(2s);
  model.ring.leaving[1] = {.heir = 4};
  SECTION("in all lists at once") {
    model.run(2s);
    CHECK(model.holders(0) == std::vector<Slot>{0, 4});
    CHECK(model.holders(1) == std::vector<Slot>{2, 4});
  }
  SECTION("it leaves, too") {
    model.ring.leaving[4] = {};
    model.run(1min);
    CHECK(model.lists.ranges_of(1).empty());
    CHECK(model.lists.ranges_of(4).empty());
    CHECK(model.is_whole());
  }
}

TEST_CASE("a dead server is given up though the others lost power, once a person says so", "[plan]") {
  HolderModel model(4, 2, 2);
  model.run(2s);
  model.servers[1].state = Condition::Dead;
  for (const Slot slot : {0u, 2u, 3u}) model.cut_power(slot);
  const auto change = model.run(1h);
  CHECK(change == 0);
  SECTION("it is replaced") {
    model.add_server();
    model.ring.leaving[1] = {.heir = 4};
    model.run(10s);
    CHECK(model.holders(0) == std::vector<Slot>{0, 4});
    CHECK(model.holders(1) == std::vector<Slot>{2, 4});
  }
  SECTION("it was to be emptied") {
    model.ring.leaving[1] = {};
    model.run(10s);
    CHECK(model.lists.ranges_of(1).empty());
  }
  CHECK(model.is_whole());
}

TEST_CASE("a range gets enough holders for writes while one of them is still being filled", "[plan]") {
  HolderModel model(4, 3, 3);
  model.run(2s);
  const Range range = model.lists.lists().begin()->first;
  const std::vector<Slot> before = model.holders(0);
  model.servers[before[0]].state = Condition::Dead;
  model.cut_power(before[1]);
  // As an old copy, which needs a write to become complete.
  model.servers[before[2]].to_fetch[range] = 1'000'000;
  model.ring.leaving[before[0]] = {};
  model.run(1h);
  CHECK(model.holders(0).size() == 3);
  CHECK(std::ranges::count(model.holders(0), before[0]) == 0);
}

TEST_CASE("a server that is replaced has some time to come back while the others are behind", "[plan]") {
  HolderModel model(4, 2, 2);
  model.ring.leaving[1] = {.heir = 3};
  model.servers[1].state = Condition::Dead;
  model.cut_power(0);
  CHECK(model.run(25s) == 1);  // its other range has a complete holder
  CHECK(model.holders(0) == std::vector<Slot>{0, 1});
  model.servers[1].state = Condition::Up;
  model.run(20s);
  CHECK(model.holders(0) == std::vector<Slot>{0, 3});
  CHECK(model.is_whole());
}

TEST_CASE("servers that fail one after the other lead as many ranges as before, some minutes later", "[plan]") {
  HolderModel model(4, 2, 1);
  for (const Slot slot : {0u, 1u, 2u}) {
    model.servers[slot].state = Condition::Dead;
    model.run(10s);
    model.servers[slot].state = Condition::Up;
    model.run(30s);
  }
  model.run(5min);
  CHECK(model.is_whole());
  std::map<Slot, int> counts;
  for (const auto& [range, list] : model.lists.lists()) ++counts[list.primary()];
  for (const auto& [slot, count] : counts) CHECK(count <= 2);
  CHECK(counts.size() >= 3);
  CHECK(model.run(2h) == 0);
}

TEST_CASE("nobody waits for a copy whose server has left for good", "[plan]") {
  HolderModel model(4, 3, 2);
  model.servers[1].state = Condition::Dead;
  while (!model.lists.ranges_of(1).empty()) model.step();
  CHECK_FALSE(model.is_whole());
  model.ring.cluster.addresses[1].clear();
  model.run(10s);
  CHECK(model.is_whole());
}

TEST_CASE("a server that was away comes back at once if one copy is left, however often it was", "[plan]") {
  HolderModel model(3, 2, 1);
  for (int i = 0; i < 6; ++i) {
    const Slot slot = i % 3 == 2 ? 0 : 1;
    model.servers[slot].state = i % 2 == 0 ? Condition::Dead : Condition::Hangs;
    model.run(4s);
    CHECK(model.lists.ranges_of(slot).empty());
    model.servers[slot].state = Condition::Up;
    model.run(6s);
    CHECK(model.is_whole());
  }
}

TEST_CASE("whatever fails in whatever order, a complete holder stays, and it settles", "[plan]") {
  for (std::uint32_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto below = [&](std::uint32_t end) { return static_cast<std::uint32_t>(random() % end); };
    const Slot count = 2 + below(6);
    const std::uint32_t copies = 1 + below(std::min(count, 5U));
    HolderModel model(count, copies, 1 + below(copies));
    for (int i = 0; i < 400; ++i) {
      if (below(10) == 0) model.servers[below(count)].state = static_cast<Condition>(below(4));
      if (below(100) == 0) model.now += std::chrono::minutes(below(12));
      if (const Slot slot = below(count); below(20) == 0 && model.servers[slot].state == Condition::Up)
        model.cut_power(slot);
      if (below(200) == 0) model.ring.leaving[below(count)] = {};
      if (below(100) == 0) model.ring.leaving.clear();
      model.step();
    }
    model.ring.leaving.clear();
    for (HolderModel::Server& server : model.servers) server.state = Condition::Up;
    model.run(30min);
    CHECK(model.is_whole());
    CHECK(model.run(2h) == 0);
  }
}

}  // namespace mendfs::metaserver
