#include "dataserver/store/tables/dead_numbers.h"

#include <set>

#include "dataserver/store/tables/segment_log.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test::dead_numbers {

NumberPage page_with(InodeNumber first, InodeNumber last) {
  NumberPage page(first);
  page.add(first, last);
  return page;
}

Listed indexed_cuts(StoreFixture& fixture) {
  Listed all;
  while (!all.end) {
    const Result<Listed> page = sim::run(fixture.world, fixture.store->list_cuts(all.cursor));
    REQUIRE(page);
    all.cuts.insert(all.cuts.end(), page->cuts.begin(), page->cuts.end());
    all.dead.insert(all.dead.end(), page->dead.begin(), page->dead.end());
    all.cursor = page->cursor;
    all.end = page->end;
  }
  return all;
}

void lose_index(StoreFixture& fixture) {
  fixture.stop(false);
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.open();
  REQUIRE(fixture.store->recovery().index_rebuilt);
}

TEST_CASE("a page of numbers is the set that was put into it", "[store]") {
  sim::SimRandom random(1);
  const InodeNumber base = GENERATE(NumberPage::kSize - 5, 2 * NumberPage::kSize - 35);
  for (int round = 0; round < 200; ++round) {
    std::vector<NumberPage> pages(2, NumberPage(NumberPage::kSize));
    std::vector<std::set<InodeNumber>> sets(2);
    for (std::size_t i = 0; i < 10; ++i) {
      const InodeNumber first = base + random.below(40);
      const InodeNumber last = first + random.below(6);
      pages[i % 2].add(first, last);
      for (InodeNumber number = first; number <= last; ++number)
        if (NumberPage::first_of(number) == NumberPage::kSize) sets[i % 2].insert(number);
    }
    if (round % 2 == 0) {
      pages[0].add(pages[1]);
      sets[0].merge(sets[1]);
    } else {
      pages[0].remove(pages[1]);
      for (const InodeNumber number : sets[1]) sets[0].erase(number);
    }
    std::set<InodeNumber> found;
    for (InodeNumber number = base; number < base + 50; ++number)
      if (pages[0].contains(number)) found.insert(number);
    REQUIRE(found == sets[0]);
    REQUIRE(pages[0].count() == found.size());
    REQUIRE(pages[0].is_sound());
  }
}

TEST_CASE("of dead numbers the deletions and their records go, and a late write still does not count", "[store]") {
  const SmallBlocks small_blocks;
  StoreFixture fixture;
  constexpr InodeNumber kFiles = 12'000;
  fixture.append({.inode = 7, .count = 4, .version = {1, 1}});
  std::vector<protocol::CutRecord> deletions;
  for (InodeNumber inode = 8; inode <= kFiles; ++inode) deletions.push_back(deletion_of(inode, inode < 20 ? 30 : 0));
  REQUIRE(fixture.store->add_cuts(deletions));
  fixture.compact();
  REQUIRE(fixture.store->space()->stored_bytes > 8 * (kFiles - 100));

  REQUIRE(*fixture.store->add_dead(page_with(8, kFiles - 1)) == kFiles - 8);
  const Position end = fixture.store->position();
  REQUIRE(*fixture.store->add_dead(page_with(9, 100)) == 0);
  REQUIRE(fixture.store->add_cuts(deletion_of(9, 7)));
  CHECK(fixture.store->position() == end);
  const int mishap = GENERATE(0, 1, 2, 3);
  if (mishap == 1) fixture.restart();
  fixture.world.run_for(5s);
  if (mishap == 2) fixture.restart(true);
  if (mishap == 3) lose_index(fixture);
  fixture.world.run_for(3s);

  CHECK_FALSE(fixture.store->recovery().records_lost);
  CHECK(fixture.store->space()->stored_bytes < 4096);
  const Listed listed = indexed_cuts(fixture);
  REQUIRE(listed.cuts.size() == 1);
  CHECK(listed.cuts[0].inode == kFiles);
  CHECK(listed.dead == std::vector{page_with(8, kFiles - 1)});
  CHECK(fixture.store->cuts(100)->deleted);
  fixture.append({.inode = 100, .version = {1, 2}});
  CHECK(fixture.store->list_files(0, 10)->size() == 1);
  CHECK(fixture.read(0, 4).front().state == BlockState::Data);
}

TEST_CASE("the index keeps which dead numbers are still to be swept", "[store]") {
  sim::SimWorld world(1);
  const std::unique_ptr<Kv> kv = std::move(*world.process("dataserver").kv().open("index"));
  const NumberPage page = page_with(8, 9);
  REQUIRE(DeadNumbers(*kv).put({page, 1}, true, 1));
  CHECK(*DeadNumbers(*kv).next_to_sweep() == page.first());
  REQUIRE(DeadNumbers(*kv).swept(page));
  CHECK_FALSE(*DeadNumbers(*kv).next_to_sweep());
}

TEST_CASE("an old store learns from a listing what is dead, and frees it", "[store]") {
  StoreFixture source;
  REQUIRE(source.store->add_dead(page_with(8, 9)));
  REQUIRE(source.store->add_dead(page_with(NumberPage::kSize, NumberPage::kSize)));
  if (GENERATE(false, true)) lose_index(source);
  const Listed listed = GENERATE(false, true) ? indexed_cuts(source)
                                              : *sim::run(source.world, source.store->list(Range{0}, {}, 0, 10, 0));
  REQUIRE(listed.dead.size() == 2);

  StoreFixture old;
  for (const InodeNumber inode : {InodeNumber{7}, InodeNumber{8}, NumberPage::kSize})
    old.append({.inode = inode, .version = {1, inode}});
  for (const NumberPage& page : listed.dead) REQUIRE(old.store->add_dead(page));
  CHECK(old.list(Range{0}).runs.size() == 1);
  if (GENERATE(false, true)) lose_index(old);
  old.world.run_for(5s);
  CHECK(old.store->list_files(0, 10)->size() == 1);
  CHECK(old.store->space()->block_count == 1);
}

TEST_CASE("a page whose record is damaged is written again from the index", "[store]") {
  StoreFixture fixture;
  REQUIRE(fixture.store->add_dead(page_with(8, 9)));
  const std::string segment = fixture.segments().front();
  constexpr std::size_t kFromEnd = 8;  // within the page
  REQUIRE(fixture.process.disk().flip_bit(segment, offset_of(fixture.store->position()) - kFromEnd, 0));
  fixture.append({.count = 128, .version = {1, 1}});
  fixture.world.run_for(3s);
  CHECK(fixture.segments().front() != segment);
  lose_index(fixture);
  CHECK(*fixture.store->is_dead(9));
}

TEST_CASE("a survey names blocks that no file has, and records that lead to bytes", "[store]") {
  StoreFixture fixture;
  const InodeNumber far = 5 * NumberPage::kSize + 1;
  for (const InodeNumber inode : {InodeNumber{7}, InodeNumber{8}, InodeNumber{2000}, far})
    fixture.append({.inode = inode, .version = {1, inode}});
  const std::vector records{deletion_of(8), deletion_of(9, 10), deletion_of(10, 7), deletion_of(11, 8)};
  REQUIRE(fixture.store->add_cuts(records));
  const auto reply = sim::run(fixture.world, fixture.store->survey(page_with(7, 7), 0, 2 * far));
  REQUIRE(reply);
  CHECK(reply->deleted == page_with(8, 11));
  CHECK(reply->leading == page_with(9, 10));
  REQUIRE(reply->unknown.size() == 1);
  CHECK(reply->unknown[0].number == 2000);
  CHECK(reply->next == far);

  CHECK(sim::run(fixture.world, fixture.store->survey(page_with(7, 7), far, 2 * far)).code() == ErrorCode::Malformed);
  std::string packed = pack(page_with(7, 9));
  packed[packed.size() - 2] = 6;  // its end, before its beginning
  CHECK(fixture.store->add_dead(*unpack<NumberPage>(packed)).code() == ErrorCode::Malformed);
}

TEST_CASE("the store stops if the segment that follows a sweep cannot be written", "[store]") {
  StoreFixture fixture;
  fixture.append({.inode = 7, .count = test_blocks_in(40U << 10), .version = {1, 1}});
  REQUIRE(fixture.store->add_cuts(deletion_of(7)));
  REQUIRE(fixture.store->add_dead(page_with(7, 7)));
  const std::string next = segment_file_name(segment_of(fixture.store->position()) + 1);
  bool has_failed = false;
  fixture.process.disk().set_fault([&](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Write || name != next || has_failed) return std::nullopt;
    has_failed = true;
    return Error{ErrorCode::Io, "the device does not answer"};
  });
  fixture.world.run_for(30s);
  fixture.process.disk().set_fault({});
  REQUIRE(has_failed);
  CHECK(fixture.store->usable().code() == ErrorCode::Io);
}

}  // namespace mendfs::store::test::dead_numbers
