#include "metaserver/sessions/recovered_size.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver {

TEST_CASE("a recovered size ends at the first gap, and an append is whole or absent", "[sizes]") {
  DeadWritersFile file{.reported = 5000, .block_size = 512, .stored_end = 10000, .first_gap = 10000};
  CHECK(recovered_size(file) == 10000);
  file.first_gap = 6144;
  CHECK(recovered_size(file) == 6144);
  file.was_appended = true;
  CHECK(recovered_size(file) == 5000);
  // Its last block is missing.
  file.stored_end = file.first_gap = 9728;
  CHECK(recovered_size(file) == 5000);
  file.is_owed = true;
  CHECK(recovered_size(file) == 9728);
  file.is_owed = false;
  file.first_gap = 7000;
  CHECK(recovered_size(file) == 7000);
  // A file that ends in a hole.
  file.stored_end = 100;
  CHECK(recovered_size(file) == 5000);
}

TEST_CASE("a recovered size takes in nothing that an earlier writer has left beyond the end", "[sizes]") {
  const DeadWritersFile file{
      .reported = 21055, .block_size = 512, .had_strays = true, .stored_end = 26025, .first_gap = 21504};
  CHECK(recovered_size(file) == 21055);
}

}  // namespace mendfs::metaserver
