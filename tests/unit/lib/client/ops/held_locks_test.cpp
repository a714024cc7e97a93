#include "client/ops/held_locks.h"

#include <catch2/catch.hpp>

namespace mendfs::client {

TEST_CASE("releasing the middle of a lock makes two of it", "[locks]") {
  HeldLocks held;
  protocol::FileLock lock;
  lock.bytes = {0, 9};
  held.take(lock);
  CHECK(held.count_without(lock.owner, {3, 4}) == 2);
  CHECK(held.count_without(lock.owner, {0, 9}) == 0);
  CHECK(held.count() == 1);
}

}  // namespace mendfs::client
