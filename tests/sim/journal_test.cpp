#include "tests/sim/models/journal.h"

#include <catch2/catch.hpp>

namespace mendfs::sim {

TEST_CASE("a power cut may bring back each name that a file had since the last sync", "[journal]") {
  Journal::File file;
  for (int time = 1; time <= 3; ++time) file.old_names.emplace_back(Time(time), std::to_string(time));
  file.lose_meta_power(Time(1));
  REQUIRE(file.other_names.size() == 2);
  CHECK(file.other_names.front() == "2");
  CHECK(file.other_names.back() == "3");
  CHECK(file.in_doubt);
}

TEST_CASE("a power cut may take a truncate that made a file longer, unless it was synced", "[journal]") {
  Journal::File file;
  file.model.truncate(4096);
  file.grown = Time(2);
  SECTION("it was answered too late") {
    file.lose_meta_power(Time(1));
    CHECK(file.growth_in_doubt);
    CHECK(file.loss_untold);
  }
  SECTION("it was answered long before") {
    file.lose_meta_power(Time(2));
    CHECK_FALSE(file.growth_in_doubt);
    CHECK_FALSE(file.loss_untold);
  }
}

}  // namespace mendfs::sim
