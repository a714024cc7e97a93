#include "metaserver/placement/evenness.h"

#include <catch2/catch.hpp>

#include "tests/unit/metaserver/placement/holder_model.h"

namespace mendfs::metaserver {

TEST_CASE("a new server gets copies from the fullest, until that makes no difference", "[evenness]") {
  HolderModel model(4, 2, 2);
  model.add_server();
  for (HolderModel::Server& server : model.servers) server.range_bytes = 30U << 20;
  model.run(std::chrono::seconds(100));
  CHECK(model.lists.ranges_of(4).size() == 1);
  CHECK(model.is_whole());
  CHECK(model.run(std::chrono::seconds(100)) == 0);
}

TEST_CASE("disks are evened out by the share that is used, not by bytes", "[evenness]") {
  HolderModel model(4, 2, 2);
  model.servers[0].size /= 4;
  model.servers[2].size *= 4;
  for (HolderModel::Server& server : model.servers) server.range_bytes = 100U << 20;
  model.run(std::chrono::seconds(100));
  CHECK(model.lists.ranges_of(0).empty());
  CHECK(model.lists.ranges_of(2).size() == 4);
  CHECK(model.is_whole());
  CHECK(model.run(std::chrono::seconds(100)) == 0);
}

TEST_CASE("a large write or deletion that one server tells of first moves nothing", "[evenness]") {
  HolderModel model(4, 2, 2);
  // With one size, the promised layout would keep them from moving.
  model.servers[0].size += 60U << 20;
  const std::uint64_t range_bytes = GENERATE(200U, 450U) << 20;
  // One server after the other tells of it. Then it is true for `steps` heartbeats.
  const int steps = GENERATE(0, 1, 5, 100);
  for (int i = 0; i < 100; ++i) {
    for (HolderModel::Server& server : model.servers) {
      server.range_bytes = i % 2 == 0 ? range_bytes : 0;
      CHECK(model.step() == 0);
    }
    for (int step = 0; step < steps; ++step) CHECK(model.step() == 0);
  }
}

TEST_CASE("a new server gets copies while files come and go", "[evenness]") {
  HolderModel model(4, 2, 2);
  model.add_server();
  for (int i = 0; i < 200; ++i) {
    for (HolderModel::Server& server : model.servers) server.range_bytes = (i % 2 + 4) * 20U << 20;
    model.step();
  }
  CHECK_FALSE(model.lists.ranges_of(4).empty());
  CHECK(model.is_whole());
}

TEST_CASE("a dataserver that is too full to catch up gives its other copies away", "[evenness]") {
  HolderModel model(4, 2, 2);
  for (HolderModel::Server& server : model.servers) server.range_bytes = 100U << 20;
  model.servers[1].size = 200U << 20;
  model.servers[1].to_fetch[Range{0}] = 1'000'000;
  model.run(std::chrono::seconds(100));
  CHECK(model.lists.ranges_of(1) == std::vector{Range{0}});
}

}  // namespace mendfs::metaserver
