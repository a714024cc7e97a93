#include "fuseclient/keeper/link.h"

#include <catch2/catch.hpp>

#include "protocol/common/fields.h"

namespace mendfs::fuse::link_test {

TEST_CASE("a worker takes its setup from a keeper of this release, and from none of an earlier one") {
  WorkerSetup setup;
  setup.mountpoint = "/mnt";
  const Result<WorkerSetup> taken = unpack_setup(pack_setup(setup));
  REQUIRE(taken.ok());
  CHECK(taken->mountpoint == "/mnt");

  const Result<WorkerSetup> refused = unpack_setup(pack(setup, kFirstNamedLevel));
  REQUIRE(refused.code() == ErrorCode::NotSupported);
  CHECK_THAT(refused.error().message, Catch::Contains("unmount it, and mount it again"));
}

TEST_CASE("a worker of the next release takes its setup from a keeper of this one") {
  const std::string packed = pack_setup(WorkerSetup());
  ProgramLevels next{.newest = kLevel + 1};
  const WithLevels levels(next);
  CHECK(unpack_setup(packed).ok());
}

}  // namespace mendfs::fuse::link_test
