#include <catch2/catch.hpp>

#include "dataserver/rebuild/taken_lists.h"
#include "tests/unit/dataserver/rebuild/rebuild_fixture.h"

namespace mendfs::test::lists_test {
namespace {

/// The metaserver has changed who holds a range, and all that run hear of it.
void change_list(Ring& ring, const HolderList& list) {
  ring.lists.update(list);
  for (Slot slot = 0; slot < 3; ++slot) {
    if (!ring.process(slot).alive()) continue;
    DataProgram& server = ring.server(slot);
    store::Superblock& superblock = server.store->superblock();
    HeartbeatRequest request;
    request.lists = {list};
    request.confirmed_generation = superblock.generation;
    const std::vector<Range> changed = rebuild::take_lists(superblock, request);
    REQUIRE(sim::run(ring.world, server.store->save_superblock()).ok());
    server.replica->follow_lists(changed);
    server.replica->node().changed.notify_all();
  }
}

constexpr Range kRange{0};  // slots 0 and 1 to begin with
HolderList list_of(std::uint64_t number, std::vector<Holder> holders) {
  return {kRange, number, 2, 1, std::move(holders)};
}

TEST_CASE("a holder that was away takes over what was written, cut and deleted since", "[rebuild][lists]") {
  const bool is_killed = GENERATE(false, true);
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 3, 9);
  change_list(ring, list_of(100, {{0, 0}}));
  if (is_killed) ring.kill(1);
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(10, 0, content(99, 0)).ok());
  REQUIRE(ring.write(20, 3, content(20, 3)).ok());
  CutList cuts;
  cuts.add({1, test_block_size()});
  REQUIRE(sim::run(ring.world, ring.server(0).replica->record_cuts({{11, cuts, false}, {12, {}, true}})).ok());
  if (is_killed) ring.start(1);
  if (is_killed) REQUIRE(ring.become_ready());
  change_list(ring, list_of(200, {{0, 0}, {1, 200}}));
  CHECK_FALSE(ring.server(1).replica->node().is_complete(kRange));
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  CHECK(ring.read(1, 10, 0)->bytes == content(99, 0));
  CHECK(ring.read(1, 10, 3)->bytes == content(10, 3));
  CHECK(ring.read(1, 20, 3)->bytes == content(20, 3));
  CHECK(ring.server(1).store->cuts(11)->cuts == cuts);
  CHECK(ring.server(1).store->cuts(12)->deleted);
  CHECK_FALSE(ring.server(1).store->superblock().range_state(kRange)->returned);
}

/// A write that its primary sent to slot 1 alone, just before that one was taken off the list.
void leave_unacknowledged(Ring& ring, BlockIndex block) {
  const store::BlockStore& source = *ring.server(0).store;
  Run run;
  run.header.inode = 10;
  run.header.layout = ring.file(10).layout;
  run.header.blocks = test_run(block, 1);
  run.header.copy = 1;
  run.header.version = {source.newest(kRange).term, source.newest(kRange).count + 1};
  run.header.writer = {{8, 8}, 1};
  run.header.last_size = test_block_size();
  run.data = Buffer::copy_of(bytes_of(content(66, block)));
  run.digests = digests_of(run.data, test_block_size());
  REQUIRE(ring.server(1).store->append({&run, 1}, store::SpaceUse::Copies).ok());
}

TEST_CASE("what nobody was told of before a holder left does not appear when it returns", "[rebuild][lists]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 9);
  leave_unacknowledged(ring, 3);
  leave_unacknowledged(ring, 30);
  change_list(ring, list_of(100, {{0, 0}}));
  REQUIRE(ring.become_ready());
  change_list(ring, list_of(200, {{0, 0}, {1, 200}}));
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  for (const Slot slot : {0u, 1u}) {
    CHECK(ring.read(slot, 10, 3)->bytes == content(10, 3));
    CHECK(ring.read(slot, 10, 30)->state != BlockState::Data);
  }
  CHECK(ring.read(0, 10, 3)->version == ring.read(1, 10, 3)->version);
}

TEST_CASE("a holder that returns may be killed or lose power at any moment", "[rebuild][lists]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Ring ring(3, seed);
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    write_files(ring, 4, 9);
    leave_unacknowledged(ring, 3);
    change_list(ring, list_of(100, {{0, 0}}));
    REQUIRE(ring.become_ready());
    REQUIRE(ring.write(11, 0, content(99, 0)).ok());
    change_list(ring, list_of(200, {{0, 0}, {1, 200}}));
    for (int i = 0; i < 4; ++i) {
      ring.world.run_for(Duration(ring.world.random().below(20'000'000)));
      if (ring.world.random().below(2) == 0) {
        ring.kill(1);
      } else {
        ring.cut_power(1);
      }
      ring.start(1);
    }
    REQUIRE(ring.until_complete(1));
    REQUIRE(ring.become_ready());
    CHECK(ring.read(1, 10, 3)->bytes == content(10, 3));
    CHECK(ring.read(1, 11, 0)->bytes == content(99, 0));
    CHECK(ring.read(1, 12, 6)->bytes == content(12, 6));
  }
}

TEST_CASE("a holder that lost power is complete without one that has left for good", "[rebuild][lists]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 2, 9);
  REQUIRE(sim::run(ring.world, ring.server(0).store->sync()).ok());
  ring.kill(1);
  ring.cut_power(0);
  ring.start(0);
  const auto progress = [&] { return rebuild_of(ring, 0).progress().front(); };
  ring.world.run_for(10s);
  REQUIRE(progress().range == kRange);
  CHECK((progress().behind && !progress().complete));
  change_list(ring, list_of(100, {{0, 0}}));
  REQUIRE(ring.world.run_until([&] { return progress().complete; }));
  CHECK_FALSE(progress().behind);
  CHECK(ring.read(0, 10, 0)->bytes == content(10, 0));
  CHECK(ring.read(0, 11, 6)->bytes == content(11, 6));
  // Whoever counted on the other one hears it.
  const Version written = ring.server(0).store->newest(kRange);
  CHECK(ring.server(0).replica->node().lost_below(kRange) > written.term);
}

TEST_CASE("a range moves to another server, and the one that left it frees it", "[rebuild][lists]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 4, 9);
  change_list(ring, list_of(100, {{0, 0}, {1, 0}, {2, 100}}));
  REQUIRE(ring.until_complete(2));
  change_list(ring, list_of(110, {{0, 0}, {2, 100}}));
  REQUIRE(ring.become_ready());
  for (BlockIndex block = 0; block < 9; block += 3) CHECK(ring.read(2, 11, block)->bytes == content(11, block));

  const auto is_gone = [&] { return ring.server(1).store->superblock().range_state(kRange) == nullptr; };
  REQUIRE(ring.server(1).store->block_count(kRange) == 12);
  // Only what it has left.
  rebuild_of(ring, 1).forget({kRange, Range{1}});
  SECTION("and gets it back later") {
    REQUIRE(ring.world.run_until(is_gone));
    CHECK(ring.server(1).store->block_count(kRange) == 0);
    CHECK(ring.server(1).store->block_count(Range{1}) == 12);
    ring.world.run_for(1s);  // until that is saved
    ring.kill(1);
    ring.start(1);
    REQUIRE(ring.become_ready());
    CHECK(ring.server(1).store->block_count(kRange) == 0);
    CHECK(is_gone());
  }
  SECTION("and gets it back meanwhile") { ring.world.run_for(Duration(ring.world.random().below(3'000'000))); }
  change_list(ring, list_of(200, {{0, 0}, {2, 100}, {1, 200}}));
  CHECK_FALSE(ring.server(1).replica->node().is_complete(kRange));
  REQUIRE(ring.until_complete(1));
  for (BlockIndex block = 0; block < 9; block += 3) CHECK(ring.read(1, 11, block)->bytes == content(11, block));
  CHECK(ring.server(1).store->block_count(kRange) == 12);
}

TEST_CASE("what the first source cannot read is had from another holder", "[rebuild]") {
  Ring ring(3, 1, 3);
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 9);
  REQUIRE(sim::run(ring.world, ring.server(0).store->damage(10, test_run(3, 1), store::DamageMode::Flip, 1)).ok());
  wipe(ring, 1);
  ring.kill(2);
  ring.start(1, false);
  // Slot 0 has all, but for a block that only slot 2 can still tell.
  ring.world.run_for(20s);
  CHECK_FALSE(ring.server(1).replica->node().is_complete(kRange));
  ring.start(2);
  REQUIRE(ring.until_complete(1));
  CHECK(ring.read(1, 10, 3)->bytes == content(10, 3));
}

}  // namespace
}  // namespace mendfs::test::lists_test
