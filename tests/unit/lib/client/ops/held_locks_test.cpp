#include "client/ops/held_locks.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <random>

namespace mendfs::client {
namespace {

using protocol::FileLock;
using protocol::LockType;

FileLock random_lock(std::mt19937_64& random) {
  FileLock lock;
  lock.owner.number = random() % 2;
  lock.type = static_cast<LockType>(random() % 3);
  lock.bytes.first = random() % 20;
  lock.bytes.last = lock.bytes.first + random() % 10;
  return lock;
}

/// What each owner has of each byte.
std::vector<LockType> table_of(const HeldLocks& held) {
  std::vector<LockType> table;
  for (std::uint64_t owner = 0; owner < 2; ++owner) {
    for (std::uint64_t byte = 0; byte < 30; ++byte) {
      const protocol::FileLocks found = held.of({{}, owner}, {byte, byte});
      REQUIRE(found.size() <= 1);
      table.push_back(found.empty() ? LockType::None : found[0].type);
    }
  }
  return table;
}

}  // namespace

TEST_CASE("what is held does not depend on the order in which answers come", "[locks]") {
  const std::uint64_t seed = GENERATE(range(1, 101));
  INFO("seed " << seed);
  std::mt19937_64 random(seed);
  HeldLocks in_order;
  HeldLocks held;
  std::uint64_t index = 0;
  for (int round = 0; round < 10; ++round) {
    std::vector<std::pair<std::uint64_t, FileLock>> done;
    for (std::uint64_t i = 0; i <= random() % 6; ++i) {
      done.emplace_back(++index, random_lock(random));
      in_order.record(index, done.back().second);
      held.begin_question();
    }
    std::shuffle(done.begin(), done.end(), random);
    for (const auto& [at, lock] : done) {
      held.end_question();
      held.record(at, lock);
    }
    REQUIRE(table_of(held) == table_of(in_order));
  }
}

TEST_CASE("releasing the middle of a lock makes two of it", "[locks]") {
  HeldLocks held;
  FileLock lock;
  lock.bytes = {0, 9};
  held.record(1, lock);
  CHECK(held.count_without(lock.owner, {3, 4}) == 2);
  CHECK(held.count_without(lock.owner, {0, 9}) == 0);
  CHECK(held.count() == 1);
}

}  // namespace mendfs::client
