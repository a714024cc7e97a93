#include "metaserver/health/file_loss.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {
namespace {

TEST_CASE("a small file lies in few ranges, and a larger one in all", "[verdict]") {
  const Layout layout{.ring = 1, .slot_count = 3, .start = 2};
  CHECK(columns_of(layout, 0).empty());
  REQUIRE(columns_of(layout, 513).size() == 2);
  CHECK(columns_of(layout, 513)[0].range == Range{2});
  CHECK(columns_of(layout, 513)[1].range == Range{0});
  CHECK(columns_of(layout, kFileSizeMax).size() == 3);
}

TEST_CASE("one good copy is enough for a read", "[verdict]") {
  using enum protocol::BlockState;
  const auto reads = [](protocol::BlockState a, protocol::BlockState b) {
    return is_readable({{1, a, {}}, {1, b, {}}});
  };
  CHECK(reads(Bad, Data));
  CHECK(reads(Hole, Lost));
  CHECK(reads(Absent, Absent));
  CHECK_FALSE(reads(Bad, Bad));
  CHECK_FALSE(reads(Lost, Absent));
  CHECK_FALSE(reads(Unknown, Bad));
}

}  // namespace
}  // namespace mendfs::metaserver
