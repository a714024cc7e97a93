#include "dataserver/store/run_reader.h"

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {

TEST_CASE("a file does not end where a server says so that was away", "[store]") {
  const OriginalLayout original_layout;
  StoreFixture fixture;
  Superblock& superblock = fixture.store->superblock();
  superblock.slot = 1;
  superblock.ranges = {{Range{0}, true}, {Range{1}, true}};
  fixture.append({.first = 3, .version = {5, 1}});
  fixture.store->set_committed(Range{0}, {5, 1});
  fixture.sync();
  fixture.append({.first = 1, .version = {5, 1}});
  fixture.append({.first = 9, .version = {5, 2}});  // perhaps never acknowledged
  const auto end = [&] { return *fixture.store->extent(7, layout_of(3)) / 512; };
  CHECK(end() == 10);
  superblock.lists.update({Range{0}, 60, 2, 1, {{0, 0}}});
  CHECK(end() == 2);
  superblock.lists.update({Range{0}, 70, 2, 1, {{0, 0}, {1, 70}}});
  superblock.ranges.front().since = 70;
  superblock.ranges.front().returned = true;
  CHECK(end() == 4);
  // What it is sent since then counts.
  fixture.append({.first = 6, .version = {71, 1}});
  CHECK(end() == 7);
  superblock.ranges.front().returned = false;
  CHECK(end() == 10);
}

TEST_CASE("a lost last block does not make a file longer", "[store]") {
  StoreFixture fixture;
  fixture.append({.first = 6, .version = {1, 1}, .kind = RunKind::Lost});
  CHECK(*fixture.store->extent(7, layout_of(3)) == test_offset(6) + 1);
  fixture.append({.first = 6, .version = {1, 1}, .last_size = 384});
  CHECK(*fixture.store->extent(7, layout_of(3)) == test_offset(6) + 384);
}

}  // namespace mendfs::store::test
