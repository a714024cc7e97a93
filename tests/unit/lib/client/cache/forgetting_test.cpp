#include "client/cache/forgetting.h"

#include <catch2/catch.hpp>

#include "tests/sim/world/world.h"

namespace mendfs::client {

using namespace std::chrono_literals;

TEST_CASE("what the front end may still have is left until it is done or its time is over", "[forgetting]") {
  sim::SimWorld world{1};
  Loop& loop = world.process("mount").env().loop;
  Forgetting forgetting(loop);
  const Time now = loop.now();
  const auto first = forgetting.begin(7, now + 1s);
  const auto second = forgetting.begin(7, now + 1s);
  const auto third = forgetting.begin(8, now + 2s);
  const auto over = forgetting.begin(9, now);
  CHECK(forgetting.left() == std::vector<InodeNumber>{7, 8});
  first();
  first();
  CHECK(forgetting.left() == std::vector<InodeNumber>{7, 8});
  second();
  over();
  CHECK(forgetting.left() == std::vector<InodeNumber>{8});
  world.run_for(2s);
  CHECK(forgetting.left().empty());
  third();
}

TEST_CASE("who waits for the front end waits only a moment", "[forgetting]") {
  sim::SimWorld world{1};
  Loop& loop = world.process("mount").env().loop;
  Forgetting forgetting(loop);
  const auto done = forgetting.begin(7, loop.now() + 1s);
  const Time begun = loop.now();
  SECTION("until it is done") {
    world.after(100us, done);
    run(world, forgetting.settle());
    CHECK(loop.now() == begun + 100us);
  }
  SECTION("or not much longer") {
    run(world, forgetting.settle());
    CHECK(loop.now() <= begun + 5ms);
    CHECK(forgetting.left().size() == 1);
  }
}

}  // namespace mendfs::client
