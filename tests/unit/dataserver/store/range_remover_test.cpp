#include "dataserver/store/range_remover.h"

#include <set>

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {
namespace {

std::size_t remove(StoreFixture& fixture, const std::vector<Range>& ranges) {
  std::size_t count = 0;
  std::string cursor;
  do {
    Result<RemovedRuns> removed = sim::run(fixture.world, fixture.store->remove_runs(ranges, std::move(cursor)));
    REQUIRE(removed);
    count += removed->count;
    cursor = std::move(removed->cursor);
  } while (!cursor.empty());
  return count;
}

TEST_CASE("the runs of a range are removed, and its space comes back", "[store]") {
  constexpr std::uint32_t kRuns = 3000;  // more than one call looks at
  StoreFixture fixture;
  for (std::uint32_t i = 0; i < kRuns; ++i)
    fixture.append({.inode = 7 + i, .first = i % 3, .version = {1, i + 1}, .seed = i});
  fixture.sync();
  const std::uint64_t stored = fixture.store->space()->stored_bytes;
  CHECK(remove(fixture, {Range{0}, Range{1}}) == kRuns / 3 * 2);
  CHECK(remove(fixture, {Range{0}, Range{1}}) == 0);
  fixture.flush();
  for (const bool restarted : {false, true}) {
    if (restarted) fixture.restart(true);
    CHECK(fixture.list(Range{0}).runs.empty());
    CHECK(fixture.store->block_count(Range{1}) == 0);
    // Compaction begins meanwhile, and what it moves may be listed twice.
    std::set<InodeNumber> listed;
    for (const RunSummary& run : fixture.list(Range{2}).runs) listed.insert(run.header.inode);
    CHECK(listed.size() == kRuns / 3);
  }
  fixture.world.run_for(10s);
  CHECK(fixture.store->space()->stored_bytes < stored / 2);
  // They may be stored again.
  fixture.append({.inode = 7, .first = 0, .version = {2, 1}});
  CHECK(fixture.list(Range{0}).runs.size() == 1);
}

TEST_CASE("whatever is found of a range that was given up is noted at the start", "[store]") {
  StoreFixture fixture;
  fixture.store->superblock().adopted = true;
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.append({.first = 1, .version = {1, 1}});
  fixture.restart();
  const Superblock& superblock = fixture.store->superblock();
  REQUIRE(superblock.ranges.size() == 1);
  CHECK((superblock.ranges[0].range == Range{1} && !superblock.ranges[0].complete));
}

TEST_CASE("the layout of a file is known from any of its runs", "[store]") {
  StoreFixture fixture;
  fixture.store->superblock().ring = 1;
  CHECK(*fixture.store->find_layout(7) == std::nullopt);
  Run run = make_run({.first = 5, .version = {1, 1}});
  run.header.layout.ring = 2;
  run.header.layout.start = 1;
  run.header.layout.block_size = 4096;
  run.header.last_size = test_block_size();
  run.digests = digests_of(run.data, 4096);
  fixture.add_list(range_of(run.header.blocks.first, run.header.layout));
  REQUIRE(fixture.store->append({&run, 1}, SpaceUse::Normal));
  CHECK(*fixture.store->find_layout(7) == run.header.layout);
  CHECK(*fixture.store->find_layout(6) == std::nullopt);
}

}  // namespace
}  // namespace mendfs::store::test
