// What a file and an idle dataserver cost does not depend on how many dataservers there are.
#include "tests/sim/seeds/scale.h"

#include <catch2/catch.hpp>

namespace mendfs::sim {

TEST_CASE("with 40 dataservers a file costs what it does with 12, and a dead one stops few files", "[scale]") {
  Scale few(12);
  const double calls = few.calls_for_each_file(100);
  const double idle = few.idle_messages_for_each_server_and_second();
  Scale many(40);
  CHECK(many.calls_for_each_file(300) < 1.25 * calls);
  CHECK(many.idle_messages_for_each_server_and_second() < 1.25 * idle);
  CHECK(many.damage_by_pairs().of_files_max <= 0.4);
  const double stopped = many.share_stopped_by_one_server();
  CHECK(stopped > 0);
  CHECK(stopped <= 0.4);
}

TEST_CASE("with 4 dataservers a dead one stops all files", "[scale]") {
  Scale scale(4);
  (void)scale.calls_for_each_file(10);
  CHECK(scale.share_stopped_by_one_server() == 1);
  CHECK(scale.damage_by_pairs().of_files_max > 0.4);
}

}  // namespace mendfs::sim
