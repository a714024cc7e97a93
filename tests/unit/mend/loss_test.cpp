#include "mend/files/loss.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::mend;

namespace {

rpc::Struct range(std::uint32_t copies, std::uint32_t write_min, rpc::Array holders, rpc::Array complete) {
  return {
      {"copies", copies}, {"write_min", write_min}, {"holders", std::move(holders)}, {"complete", std::move(complete)}};
}

rpc::Struct status() {
  rpc::Array slots;
  for (int slot = 0; slot < 3; ++slot)
    slots.emplace_back(rpc::Struct{{"slot", slot}, {"address", "d" + std::to_string(slot) + ":2222"}});
  return {{"slots", slots},
          {"lists", rpc::Array{range(2, 2, {0, 1}, {0, 1}), range(2, 2, {1, 2}, {1}), range(2, 2, {2, 0}, {2, 0}),
                               range(3, 1, {0, 1, 2}, {0, 1, 2})}}};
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
  const rpc::Struct kind{{"copies", 2}, {"write_min", 2}, {"lost", 7}, {"read_only", 2}, {"unaffected", 1}};
  for (int page = 0; page < 2; ++page) add_files(losses, {{"kinds", rpc::Array{kind}}});
  CHECK(describe(losses) ==
        "20 files with copies 2, write-min 2: 14 lost, 4 read-only until others have copies, 2 unaffected\n");
}
