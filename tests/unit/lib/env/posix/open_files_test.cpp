#include "env/posix/system/open_files.h"

#include <sys/resource.h>

#include <catch2/catch.hpp>

#include "env/posix/posix_world.h"

namespace mendfs {
namespace {

TEST_CASE("each program may open as many files as the system allows", "[posix]") {
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit lower{before.rlim_max / 2, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &lower) == 0);
  REQUIRE(PosixWorld::make(WorldOptions{}).ok());
  rlimit after{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &after) == 0);
  CHECK(after.rlim_cur == before.rlim_max);
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
}

}  // namespace
}  // namespace mendfs
