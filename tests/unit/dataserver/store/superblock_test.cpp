#include "dataserver/store/format/superblock.h"

#include "block/checksum.h"
#include "protocol/common/fields.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {
namespace {

Superblock second_of_four() {
  Superblock superblock;
  superblock.generation = {3, 4};
  superblock.adopted = true;
  superblock.cluster = {1, 2};
  superblock.ring = std::uint64_t{7} << kEpochShift | 1;
  superblock.slot = 1;
  superblock.slot_count = 4;
  superblock.leader.epoch = 9;
  superblock.durable = 77;
  for (const std::uint32_t range : {1u, 0u}) {
    RangeState state;
    state.range = Range{range};
    state.complete = true;
    state.refused_below = 5;
    superblock.ranges.push_back(state);
  }
  return superblock;
}

/// As an earlier version saved it.
void write_old(Disk& disk, const std::string& magic, const std::string& packed, sim::SimWorld& world) {
  const std::uint64_t checksum = checksum64(bytes_of(packed));
  std::string content = magic;
  content.append(reinterpret_cast<const char*>(&checksum), sizeof checksum);
  content += packed;
  REQUIRE(sim::run(world, replace_file(disk, "superblock.1", std::move(content))));
}

TEST_CASE("a superblock is read as it was saved", "[superblock]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  Superblock saved = second_of_four();
  saved.ranges[0].since = 60;
  saved.ranges[0].returned = true;
  saved.ranges[1].lost_below = 61;
  for (HolderList& list : first_lists(saved.ring, {0, 1, 2, 3}, 2, 1)) saved.lists.update(std::move(list));
  saved.confirmed = {{5, 6}, 12};
  saved.lists.update({Range{1}, 60, 2, 1, {{2, 0}, {1, 60}}});
  REQUIRE(sim::run(world, write_superblock(disk, saved)));
  const Result<Superblock> loaded = load_superblock(disk);
  REQUIRE(loaded);
  CHECK(pack(*loaded) == pack(saved));
  CHECK(loaded->lists.lists() == saved.lists.lists());
  CHECK(loaded->lists.newest() == 60);
  CHECK((loaded->ranges[0].since == 60 && loaded->ranges[0].returned));
  CHECK((loaded->ranges[1].since == 0 && !loaded->ranges[1].returned));
  CHECK((loaded->ranges[0].lost_below == 0 && loaded->ranges[1].lost_below == 61));
  CHECK((loaded->leader.epoch == 9 && loaded->durable == 77));
  CHECK(loaded->confirmed == saved.confirmed);
}

TEST_CASE("a superblock is saved on a disk that has room for one more copy only, or for none", "[superblock]") {
  sim::SimWorld world(1);
  sim::SimDisk& disk = world.process("dataserver").disk();
  Superblock saved = second_of_four();
  REQUIRE(sim::run(world, write_superblock(disk, saved)));
  const std::uint64_t both = disk.space()->total_bytes - disk.space()->free_bytes;
  disk.set_capacity(both + GENERATE(0u, 1u) * both / 2);
  saved.durable = 78;
  CHECK(sim::run(world, write_superblock(disk, saved)).ok());
  REQUIRE(disk.remove_now(GENERATE("superblock.1", "superblock.2")));
  CHECK(load_superblock(disk)->durable == 78);
}

TEST_CASE("the only good copy of a superblock makes no room on a full disk", "[superblock]") {
  sim::SimWorld world(1);
  sim::SimDisk& disk = world.process("dataserver").disk();
  Superblock saved = second_of_four();
  REQUIRE(sim::run(world, write_superblock(disk, saved)));
  REQUIRE(sim::run(world, replace_file(disk, "superblock.1", "damaged")));
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes);
  saved.durable = 78;
  CHECK(sim::run(world, write_superblock(disk, saved)).code() == ErrorCode::NoSpace);
  CHECK(load_superblock(disk)->durable == 77);
}

TEST_CASE("a superblock from before the confirmed store was noted has none", "[superblock]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  const Superblock old = second_of_four();
  Packer lists;
  lists.put(first_lists(old.ring, {0, 1, 2, 3}, 2, 1));
  for (RangeState state : old.ranges) state.later_fields(lists);
  write_old(disk, "mendfsS4", pack(old, 16) + pack(old.leader, 16) + pack(old.durable) + lists.take(), world);
  const Result<Superblock> loaded = load_superblock(disk);
  REQUIRE(loaded);
  CHECK(pack(*loaded) == pack(old));
  CHECK(loaded->lists.find(Range{3})->write_min == 1);
  CHECK(loaded->confirmed == ConfirmedStore());
}

TEST_CASE("a superblock of a format that is not known is refused", "[superblock]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  for (const char* magic : {"mendfsS1", "mendfsS7", "mendfsT5"}) {
    write_old(disk, magic, pack(second_of_four()), world);
    CHECK(load_superblock(disk).code() == ErrorCode::Corruption);
  }
}

TEST_CASE("superblocks from before there were lists of holders have the first ones", "[superblock]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  const Superblock old = second_of_four();
  SECTION("with a leader") {
    write_old(disk, "mendfsS3", pack(old, 16) + pack(old.leader, 16) + pack(old.durable), world);
    CHECK(load_superblock(disk)->leader.epoch == 9);
  }
  SECTION("without one") { write_old(disk, "mendfsS2", pack(old, 16), world); }
  const Result<Superblock> loaded = load_superblock(disk);
  REQUIRE(loaded);
  CHECK(pack(*loaded) == pack(old));
  CHECK(loaded->lists.ranges_of(1) == std::vector<Range>{Range{0}, Range{1}});
  CHECK(loaded->lists.find(Range{3})->slots() == std::vector<Slot>{3, 0});
  CHECK(loaded->lists.find(Range{3})->write_min == 2);
  CHECK(loaded->lists.column_count(Range{0}) == 4);
  CHECK(loaded->lists.newest() == 0);
}

TEST_CASE("a store that belongs to nobody yet has no lists", "[superblock]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  write_old(disk, "mendfsS2", pack(Superblock(), 16), world);
  CHECK(load_superblock(disk)->lists.lists().empty());
}

}  // namespace
}  // namespace mendfs::store::test
