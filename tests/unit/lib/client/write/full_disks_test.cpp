#include "client/write/full_disks.h"

#include <catch2/catch.hpp>

namespace mendfs::client {

using namespace std::chrono_literals;

TEST_CASE("a disk is full once it has said so for as long as space can take to come back", "[client]") {
  FullDisks disks(10s);
  CHECK_FALSE(disks.contains(Range{1}));
  CHECK_FALSE(disks.refuse(Range{1}, Time(100s)));
  CHECK(disks.contains(Range{1}));
  CHECK_FALSE(disks.refuse(Range{1}, Time(109s)));
  CHECK(disks.refuse(Range{1}, Time(110s)));
  CHECK(disks.refuse(Range{1}, Time(500s)));
  CHECK_FALSE(disks.refuse(Range{2}, Time(500s)));
}

TEST_CASE("a write that was taken and a deletion make it worth waiting again", "[client]") {
  FullDisks disks(10s);
  CHECK_FALSE(disks.refuse(Range{1}, Time(100s)));
  disks.accept(Range{1});
  CHECK_FALSE(disks.refuse(Range{1}, Time(110s)));
  disks.expect_space();
  CHECK_FALSE(disks.refuse(Range{1}, Time(120s)));
  CHECK(disks.refuse(Range{1}, Time(130s)));
}

}  // namespace mendfs::client
