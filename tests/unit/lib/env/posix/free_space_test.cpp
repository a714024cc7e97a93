#include "env/posix/disk/free_space.h"

#include <catch2/catch.hpp>

#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {

TEST_CASE("a quota leaves what it leaves, whatever the disk has free", "[posix]") {
  const FreeSpace disk{.total_bytes = 1000, .free_bytes = 600};
  const auto left = [&](std::uint64_t limit, std::uint64_t used) { return within_quota(disk, limit, used).free_bytes; };
  CHECK(left(0, 400) == 600);
  CHECK(left(500, 400) == 100);
  CHECK(left(500, 500) == 0);
  CHECK(left(500, 700) == 0);
  CHECK(left(5000, 100) == 600);
  CHECK(within_quota(disk, 500, 0).total_bytes == 500);
  CHECK(within_quota(disk, 5000, 0).total_bytes == 1000);
  CHECK(within_quota(disk, 0, 0).total_bytes == 1000);
}

TEST_CASE("every directory has some space, and one that is not there is a sentence", "[posix]") {
  const TemporaryDirectory directory;
  const Result<FreeSpace> space = free_space(directory.path());
  REQUIRE(space.ok());
  CHECK(space->total_bytes > 0);
  CHECK(space->total_bytes >= space->free_bytes);
  const Result<FreeSpace> gone = free_space(directory.path() + "/gone");
  CHECK(gone.code() == ErrorCode::NotFound);
  CHECK(gone.error().message.find("/gone") != std::string::npos);
}

}  // namespace mendfs
