#include "dataserver/replication/base/block_mutex.h"

#include <catch2/catch.hpp>
#include <vector>

#include "tests/sim/world/world.h"

namespace mendfs::replication {
namespace {

using namespace std::chrono_literals;

/// Adds its number when it has the block, and the negative one when it lets go.
Task<void> change(Loop& loop, BlockMutex* blocks, BlockIndex block, int number, std::vector<int>* seen) {
  std::vector<BlockRun> parts;
  parts.push_back({block, 1, 1});
  const BlockMutex::Lock lock = co_await blocks->lock(5, std::move(parts));
  seen->push_back(number);
  co_await sleep_for(loop, 1s);
  seen->push_back(-number);
}

}  // namespace

TEST_CASE("changes of one block go one after the other, others beside them", "[replica]") {
  sim::SimWorld world;
  Loop& loop = world.process("a").loop();
  BlockMutex blocks(loop);
  std::vector<int> seen;
  std::vector<int> beside;
  Scope scope;
  for (int number = 1; number <= 3; ++number) scope.spawn(change(loop, &blocks, 7, number, &seen));
  scope.spawn(change(loop, &blocks, 8, 4, &beside));
  CHECK(beside == std::vector<int>{4});
  world.run_for(10s);
  CHECK(seen == std::vector<int>{1, -1, 2, -2, 3, -3});
}

TEST_CASE("a change that is given up lets the next one go on", "[replica]") {
  sim::SimWorld world;
  Loop& loop = world.process("a").loop();
  BlockMutex blocks(loop);
  std::vector<int> seen;
  Scope others;
  {
    Scope given_up;
    given_up.spawn(change(loop, &blocks, 7, 1, &seen));
    given_up.spawn(change(loop, &blocks, 7, 2, &seen));
    others.spawn(change(loop, &blocks, 7, 3, &seen));
  }
  world.run_for(10s);
  CHECK(seen == std::vector<int>{1, 3, -3});
}

}  // namespace mendfs::replication
