#include "metaserver/placement/evenness.h"

#include <catch2/catch.hpp>

#include "tests/unit/metaserver/placement/holder_model.h"

namespace mendfs::metaserver {

TEST_CASE("a new server gets copies from the fullest, until that makes no difference", "[evenness]") {
  PlanOptions options;
  options.move_blocks_min = 10;
  HolderModel model(4, 2, 2, options);
  model.add_server();
  const auto settle_blocks = [&] {
    for (Slot slot = 0; slot < model.servers.size(); ++slot)
      model.servers[slot].blocks = 500 * model.lists.ranges_of(slot).size();
  };
  for (int i = 0; i < 200; ++i) {
    settle_blocks();
    model.step();
  }
  CHECK_FALSE(model.lists.ranges_of(4).empty());
  CHECK(model.is_whole());
  for (int i = 0; i < 200; ++i) {
    settle_blocks();
    CHECK(model.step() == 0);
  }
}

TEST_CASE("a large write or deletion that one server tells of first moves nothing", "[evenness]") {
  HolderModel model(4, 2, 2);
  for (HolderModel::Server& server : model.servers) server.blocks = 0;
  // One server after the other tells of it. Then it is true for `steps` heartbeats.
  const int steps = GENERATE(0, 1, 5, 100);
  for (int i = 0; i < 100; ++i) {
    for (HolderModel::Server& server : model.servers) {
      server.blocks = i % 2 == 0 ? 1u << 20 : 0;
      CHECK(model.step() == 0);
    }
    for (int step = 0; step < steps; ++step) CHECK(model.step() == 0);
  }
}

TEST_CASE("a new server gets copies while files come and go", "[evenness]") {
  HolderModel model(4, 2, 2);
  model.add_server();
  for (int i = 0; i < 200; ++i) {
    for (Slot slot = 0; slot < model.servers.size(); ++slot)
      model.servers[slot].blocks = (i % 2 + 4) * model.lists.ranges_of(slot).size() << 20;
    model.step();
  }
  CHECK_FALSE(model.lists.ranges_of(4).empty());
  CHECK(model.is_whole());
}

}  // namespace mendfs::metaserver
