#include "metaserver/snapshots/block_owners.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {

TEST_CASE("of a million families a sample stays, and all large ones", "[snapshots]") {
  Families families;
  families.add(7, 1, {});
  families.add(7, Families::kLargeFrom, {});
  for (InodeNumber i = 0; i < 1'000'000; ++i) {
    families.add(1000 + 4 * i, 1, {});
    families.add(7, 1, {});
  }
  CHECK(families.small.size() <= Families::kSmallMax);
  CHECK(static_cast<double>(families.small.size() * families.weight) == Approx(1e6).epsilon(0.05));
  REQUIRE(families.large.size() == 1);
  CHECK(families.large.at(7).size() == Families::kMembersMax);
}

}  // namespace mendfs::metaserver
