#include "dataserver/store/run_lister.h"

#include <set>

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {

TEST_CASE("data is listed without what is zeros or cut off", "[store]") {
  StoreFixture fixture;
  const auto list = [&](BlockIndex first) {
    const Result<DataBlocks> found =
        sim::run(fixture.world, fixture.store->list_data(7, first, layout_of(3).striping()));
    REQUIRE(found);
    return *found;
  };
  CHECK(list(0).runs.empty());
  fixture.append({.first = 30, .count = 10, .version = {1, 1}});
  fixture.append({.first = 60, .count = 10, .version = {1, 2}});  // goes on where the last one ends
  fixture.append({.first = 45, .count = 2, .version = {1, 3}, .kind = RunKind::Hole});
  fixture.append({.first = 1, .count = 1, .version = {1, 4}});  // of another range
  fixture.append({.first = 3'000'000'000, .count = 1, .version = {1, 5}, .kind = RunKind::Lost});
  fixture.append({.inode = 8, .first = 0, .count = 1, .version = {1, 6}});
  for (const bool restarted : {false, true}) {
    if (restarted) fixture.restart();
    const std::vector<BlockRun> expected{test_run(30, 5), test_run(51, 13), test_run(3'000'000'000, 1)};
    CHECK(list(0).runs == expected);
    CHECK(list(0).known_until == UINT64_MAX);
    // From within a run.
    CHECK(list(test_block(57)).runs == std::vector<BlockRun>{test_run(57, 11), test_run(3'000'000'000, 1)});
    CHECK(list(test_block(3'000'000'003)).runs.empty());
  }
  REQUIRE(fixture.store->add_cuts({7, {}, false}));
  CutList cuts;
  cuts.add({1, test_offset(36)});
  REQUIRE(fixture.store->add_cuts({7, cuts, false}));
  CHECK(list(0).runs == std::vector<BlockRun>{test_run(30, 2)});

  // A few at a time.
  for (std::uint32_t i = 0; i < 1000; ++i) fixture.append({.first = 300 + i * 6, .version = {2, i}, .cut = 1});
  std::size_t count = 0;
  for (BlockIndex next = test_block(300); next != UINT64_MAX;) {
    const DataBlocks some = list(next);
    CHECK(some.runs.size() < 300);
    REQUIRE(some.known_until > next);
    count += some.runs.size();
    next = some.known_until;
  }
  CHECK(count == 1000);
}

TEST_CASE("blocks that are overwritten while their range is listed are not left out", "[store]") {
  int overtaken = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    StoreFixture fixture(seed);
    for (std::uint32_t i = 0; i < 20; ++i) fixture.append({.first = i * 6, .count = 2, .version = {1, i + 1}});
    // So that the listing waits for the disk.
    fixture.sync();
    fixture.restart(true);
    fixture.store->superblock().ring = 1;
    std::optional<Result<Listed>> page;
    Scope scope;
    scope.spawn(sim::detail::keep_result(fixture.store->list(Range{0}, {}, 0, 1000), &page));
    fixture.world.run_for(Duration(fixture.world.random().below(20'000)));
    if (!page) ++overtaken;
    fixture.append({.first = 111, .count = 3, .version = {2, 1}, .last_size = 100});
    REQUIRE(fixture.world.run_until([&] { return page.has_value(); }));
    REQUIRE((page->ok() && (*page)->end));
    std::set<BlockIndex> blocks;
    for (const RunSummary& run : (*page)->runs) {
      CHECK(check_run(run.header, run.header.blocks.count).ok());
      for (std::uint32_t i = 0; i < run.header.blocks.count; ++i) blocks.insert(run.header.blocks.at(i));
    }
    CHECK(blocks.size() == 40);
  }
  CHECK(overtaken > 0);
}

TEST_CASE("damage that spreads to the next record hides no run from a listing", "[store]") {
  StoreFixture fixture;
  fixture.store->superblock().ring = 1;
  std::vector<Position> ends;
  for (std::uint32_t i = 0; i < 5; ++i) ends.push_back(fixture.append({.first = i * 6, .version = {1, i + 1}}));
  fixture.flush();
  for (std::uint32_t damaged = 1; damaged <= 3; ++damaged) {
    REQUIRE(fixture.process.disk().flip_bit(fixture.segments().front(), offset_of(ends[damaged - 1]), 0));
    const Listed listed = fixture.list(Range{0});
    REQUIRE(listed.runs.size() == 5);
    CHECK(listed.runs[damaged].header.kind == RunKind::Lost);
    CHECK(listed.runs[damaged + 1].header.kind == RunKind::Data);
  }
}

TEST_CASE("a cut whose record is damaged is listed", "[store]") {
  StoreFixture fixture;
  fixture.store->superblock().ring = 1;
  const Position begin = fixture.append({.version = {1, 1}});
  CutList cuts;
  cuts.add({1, 0});
  REQUIRE(fixture.store->add_cuts({7, cuts}));
  fixture.flush();
  REQUIRE(fixture.process.disk().flip_bit(fixture.segments().front(), offset_of(begin), 0));
  const Listed listed = fixture.list(Range{0});
  CHECK(listed.runs.empty());
  REQUIRE(listed.cuts.size() == 1);
  CHECK(listed.cuts.front().inode == 7);
  CHECK(listed.cuts.front().cuts == cuts);
}

}  // namespace mendfs::store::test
