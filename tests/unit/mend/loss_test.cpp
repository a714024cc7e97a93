#include "mend/files/loss.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::mend;

namespace {

answers::ClusterStatus status() {
  answers::ClusterStatus told;
  told.lists = {{.copies = 2, .write_min = 2, .holders = {0, 1}, .complete = {0, 1}},
                {.copies = 2, .write_min = 2, .holders = {1, 2}, .complete = {1}},
                {.copies = 2, .write_min = 2, .holders = {2, 0}, .complete = {2, 0}},
                {.copies = 3, .write_min = 1, .holders = {0, 1, 2}, .complete = {0, 1, 2}}};
  return told;
}

}  // namespace

TEST_CASE("what would be lost without a dataserver", "[mend]") {
  std::vector<LossOfFiles> losses = simulate_loss(status(), {1});
  REQUIRE(losses.size() == 2);
  CHECK(losses[0].lost == 1);  // the other copy is not complete
  CHECK(losses[0].read_only == 1);
  CHECK(losses[0].unaffected == 1);
  CHECK(losses[1].unaffected == 1);
  CHECK(describe(losses) == "there are no files\n");
  const answers::LossTally kind{.copies = 2, .write_min = 2, .lost = 7, .read_only = 2, .unaffected = 1};
  for (int page = 0; page < 2; ++page) add_files(losses, {{kind}, ""});
  CHECK(describe(losses) ==
        "20 files with copies 2, write-min 2: 14 lost, 4 read-only until others have copies, 2 unaffected\n");
}
