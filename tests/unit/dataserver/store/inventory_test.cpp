#include "dataserver/store/format/inventory.h"

#include "tests/unit/dataserver/store/numbered_blocks.h"
#include "tests/unit/dataserver/store/old_store.h"

namespace mendfs::store::test::recovery_test {
namespace {

constexpr std::uint64_t kKept = 400;

/// The blocks of the second half follow a hole in the numbers of the segments, once the store is compacted.
void fill_around_dead(StoreFixture& fixture) {
  fill(fixture, kKept / 2);
  for (std::uint64_t i = 0; i < 60; ++i) fixture.append({.inode = 8, .first = 24 * i, .count = 8, .version = {1, 1}});
  for (std::uint64_t i = kKept / 2; i < kKept; ++i) fixture.append(spec_of(i));
  fixture.store->set_committed(Range{0}, spec_of(kKept - 1).version);
  fixture.sync();
  REQUIRE(fixture.store->add_cuts({8, {}, true}));
  fixture.flush();
}

void fill_with_hole(StoreFixture& fixture) {
  fill_around_dead(fixture);
  const std::size_t before = fixture.segments().size();
  fixture.compact();
  REQUIRE(fixture.segments().size() < before);
}

/// Whether it says of blocks at or below its watermark that what it lacks was never written.
bool vouches_for_old_blocks(StoreFixture& fixture) {
  const bool is_behind = fixture.store->superblock().range_state(Range{0})->behind;
  return complete(fixture) && (!is_behind || !fixture.store->watermark(Range{0}).is_zero());
}

}  // namespace

TEST_CASE("a segment that is lost with the index is noticed", "[store]") {
  const bool is_of_level_17 = GENERATE(true, false);
  const bool is_cut_short = GENERATE(false, true);
  for (std::size_t victim = 0;; ++victim) {
    CAPTURE(is_of_level_17, is_cut_short, victim);
    StoreFixture fixture;
    fill_with_hole(fixture);
    fixture.stop(false);
    if (victim == fixture.segments().size()) break;
    if (is_of_level_17) rewind_to_level_17(fixture.world, fixture.process.disk());
    delete_index(fixture);
    const std::string name = fixture.segments()[victim];
    if (is_cut_short) {
      fixture.process.disk().put(name, "");
    } else {
      REQUIRE(fixture.process.disk().remove_now(name));
    }
    fixture.open();
    CHECK_FALSE(vouches_for_old_blocks(fixture));
    CHECK((is_of_level_17 || !complete(fixture)));
    fixture.restart();
    CHECK_FALSE(fixture.store->recovery().records_lost);
    CHECK_FALSE(vouches_for_old_blocks(fixture));
  }
}

TEST_CASE("a store that has lost a segment vouches for no position of its past", "[store]") {
  StoreFixture fixture;
  fill_around_dead(fixture);
  const Uuid boot = fixture.store->superblock().boot;
  if (GENERATE(false, true)) {
    fixture.stop(true);
    fixture.open();
  }
  fixture.stop(GENERATE(false, true));
  REQUIRE(fixture.process.disk().remove_now(fixture.segments().front()));
  fixture.open();
  REQUIRE(fixture.store->recovery().records_lost);
  CHECK(fixture.store->superblock().boot != boot);
  CHECK(std::ranges::count(fixture.store->superblock().earlier, boot, &protocol::EarlierLife::boot) == 0);
}

TEST_CASE("the newest segments are lost with the index, and the store asks for what was in them", "[store]") {
  const bool is_of_level_17 = GENERATE(true, false);
  StoreFixture fixture;
  fill(fixture, kKept / 2);
  fixture.flush();
  const std::size_t flushed_count = fixture.segments().size();
  for (std::uint64_t i = kKept / 2; i < kKept; ++i) {
    fixture.append(spec_of(i));
    fixture.store->set_committed(Range{0}, spec_of(i).version);
    if (i % 10 == 9) fixture.sync();
  }
  fixture.stop(false);
  if (is_of_level_17) rewind_to_level_17(fixture.world, fixture.process.disk());
  delete_index(fixture);
  REQUIRE(fixture.segments().size() > flushed_count);
  while (fixture.segments().size() > flushed_count)
    REQUIRE(fixture.process.disk().remove_now(fixture.segments().back()));
  fixture.open();
  const std::uint64_t left = count_good(fixture, kKept);
  REQUIRE(left < kKept);
  for (int start = 0; start < 2; ++start) {
    CHECK(fixture.store->superblock().range_state(Range{0})->behind);
    CHECK(fixture.store->watermark(Range{0}) < spec_of(left).version);
    fixture.restart();
  }
}

TEST_CASE("the loss of all segments with the index is noticed", "[store]") {
  StoreFixture fixture;
  fill_around_dead(fixture);
  fixture.restart();
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.stop(false);
  delete_index(fixture);
  for (const std::string& name : fixture.segments()) REQUIRE(fixture.process.disk().remove_now(name));
  (void)fixture.process.disk().remove_now("inventory");
  fixture.open();
  CHECK_FALSE(vouches_for_old_blocks(fixture));
}

TEST_CASE("an index is lost at any step of a compaction, and no segment seems to be missing", "[store]") {
  const SmallBlocks small_blocks;
  const bool power_cut = GENERATE(false, true);
  std::optional<Result<void>> compacted;
  for (int events = 0; !compacted; ++events) {
    CAPTURE(events, power_cut);
    StoreFixture fixture(static_cast<std::uint64_t>(events) + 1);
    fill_around_dead(fixture);
    {
      Scope scope;
      scope.spawn(sim::detail::keep_result(fixture.store->compact(), &compacted));
      int left = events;
      REQUIRE(fixture.world.run_until([&] { return compacted || left-- <= 0; }));
    }
    fixture.stop(power_cut);
    // A start with the index removes what the compaction has left.
    if (events % 2 == 0) {
      fixture.open();
      fixture.stop(false);
    }
    delete_index(fixture);
    fixture.open();
    REQUIRE(vouches_for_old_blocks(fixture));
    REQUIRE(count_good(fixture, kKept) == kKept);
  }
}

TEST_CASE("a store without index and inventory vouches for nothing until it has caught up", "[store]") {
  const OriginalLayout original_layout;
  StoreFixture fixture;
  fill_with_hole(fixture);
  // In the second round the index is only damaged. It knows no more than the first round did.
  for (int round = 1; round <= 3; ++round) {
    const bool is_deleted = round != 2;
    fixture.store->superblock().index_damaged = !is_deleted;
    REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
    fixture.stop(false);
    if (round == 1) rewind_to_level_17(fixture.world, fixture.process.disk());
    if (is_deleted) delete_index(fixture);
    fixture.open();
    CHECK(complete(fixture));
    CHECK_FALSE(vouches_for_old_blocks(fixture));
    fixture.flush();
    fixture.restart();
    CHECK_FALSE(vouches_for_old_blocks(fixture));
  }
  CHECK(count_good(fixture, kKept) == kKept);
  fixture.store->superblock().range_state(Range{0})->behind = false;
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.world.run_for(3s);
  fixture.stop(false);
  delete_index(fixture);
  fixture.open();
  CHECK(vouches_for_old_blocks(fixture));
}

TEST_CASE("a replica that has left or is back keeps its watermark if it may lack segments", "[store]") {
  const OriginalLayout original_layout;
  StoreFixture fixture;
  fill_with_hole(fixture);
  Superblock& superblock = fixture.store->superblock();
  if (GENERATE(false, true))
    superblock.range_state(Range{0})->returned = true;
  else
    for (const HolderList& list : first_lists(1, {1, 2, 3}, 2, 2)) superblock.lists.update(list);
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.stop(false);
  rewind_to_level_17(fixture.world, fixture.process.disk());
  delete_index(fixture);
  fixture.open();
  CHECK_FALSE(complete(fixture));
  CHECK(fixture.store->watermark(Range{0}) == spec_of(kKept - 1).version);
}

TEST_CASE("an old segment that comes back does not hide a lost one", "[store]") {
  StoreFixture fixture;
  fill_around_dead(fixture);
  const sim::SimDisk::Copy before = fixture.process.disk().copy();
  fixture.compact();
  fixture.flush();
  fixture.stop(false);
  delete_index(fixture);
  sim::SimDisk::Copy after = fixture.process.disk().copy();
  after.files.insert(before.files.begin(), before.files.end());
  after.files.erase(fixture.segments().front());
  fixture.process.disk().put_back(after);
  fixture.open();
  CHECK_FALSE(vouches_for_old_blocks(fixture));
}

TEST_CASE("a lost segment that is copied over a newer one of its number is noticed", "[store]") {
  StoreFixture fixture;
  fill(fixture, 10);
  fixture.flush();
  fixture.restart();
  for (std::uint64_t i = 10; i < 20; ++i) fixture.append(spec_of(i));
  fixture.sync();
  fixture.stop(false);
  const std::string name = fixture.segments().back();
  const std::string lost = *fixture.process.disk().content(name);
  REQUIRE(fixture.process.disk().remove_now(name));
  delete_index(fixture);
  fixture.open();
  for (const std::uint64_t i : {20U, 21U}) {
    fixture.append(spec_of(i));
    fixture.store->set_committed(Range{0}, spec_of(i).version);
    fixture.store->superblock().range_state(Range{0})->behind = false;
    fixture.sync();
    fixture.flush();
    REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
    fixture.restart();
  }
  fixture.stop(false);
  REQUIRE(fixture.process.disk().content(name).value().size() < lost.size());
  fixture.process.disk().put(name, lost);
  delete_index(fixture);
  fixture.open();
  CHECK_FALSE(vouches_for_old_blocks(fixture));
}

TEST_CASE("segments go although the inventory finds no space, and none seems to be missing", "[store]") {
  StoreFixture fixture;
  fill_around_dead(fixture);
  const std::size_t before = fixture.segments().size();
  const bool stays_full = GENERATE(false, true);
  fixture.process.disk().set_fault([&](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Write || !name.starts_with("inventory")) return std::nullopt;
    if (!stays_full && fixture.segments().size() < before) return std::nullopt;
    return Error{ErrorCode::NoSpace, "no space left"};
  });
  fixture.compact();
  CHECK(fixture.segments().size() < before);
  fixture.stop(false);
  delete_index(fixture);
  fixture.open();
  CHECK(complete(fixture));
  CHECK(vouches_for_old_blocks(fixture) == !stays_full);
}

TEST_CASE("a store of level 17 opens whole, and gets an inventory", "[store]") {
  StoreFixture fixture;
  fill_with_hole(fixture);
  fixture.stop(false);
  rewind_to_level_17(fixture.world, fixture.process.disk());
  fixture.open();
  CHECK_FALSE(fixture.store->recovery().index_rebuilt);
  CHECK(vouches_for_old_blocks(fixture));
  CHECK(count_good(fixture, kKept) == kKept);
  fixture.world.run_for(3s);
  CHECK(fixture.process.disk().content("inventory").has_value());
}

}  // namespace mendfs::store::test::recovery_test
