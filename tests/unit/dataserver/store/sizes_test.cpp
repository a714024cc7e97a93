// What a store takes of its disk: the bytes of each range, the reserve of a small disk, dead bytes.
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/format/segment_summary.h"
#include "protocol/common/fields.h"
#include "protocol/common/full_disk.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {
namespace {

constexpr std::uint64_t kMebibyte = 1u << 20;

std::uint64_t bytes_of_run(std::uint64_t block_count) {
  return kPrefixSize + pack(make_run({}).header).size() + block_count * (test_block_size() + sizeof(Digest));
}

/// With the sizes that a real store has on such a disk.
void reopen_on(StoreFixture& fixture, std::uint64_t capacity) {
  fixture.store.reset();
  fixture.process.disk().set_capacity(capacity);
  fixture.options.segment_size = StoreOptions().segment_size;
  fixture.open();
}

/// Appends runs of 128 KiB, which all have the same bytes.
class RunWriter {
 public:
  static constexpr std::uint64_t kSize = 128U << 10;
  static std::uint32_t block_count() { return test_blocks_in(kSize); }

  explicit RunWriter(StoreFixture& fixture)
      : fixture_(fixture), run_(make_run({.count = block_count(), .version = {1, 1}})) {}

  bool write(InodeNumber inode, std::uint64_t number) {
    run_.header.inode = inode;
    run_.header.blocks.first = test_block(number * 3 * block_count());
    ++run_.header.version.count;
    return fixture_.store->append({&run_, 1}, SpaceUse::Normal).ok();
  }

 private:
  StoreFixture& fixture_;
  Run run_;
};

TEST_CASE("the bytes of each range follow writes, truncates, compaction and restarts", "[store][sizes]") {
  const bool power_cut = GENERATE(false, true);
  StoreFixture fixture;
  const auto check = [&](std::uint64_t first, std::uint64_t second) {
    for (const bool restarted : {false, true}) {
      if (restarted) {
        fixture.sync();
        fixture.restart(power_cut);
        fixture.compact();
      }
      CHECK(fixture.store->run_bytes(Range{0}) == first);
      CHECK(fixture.store->run_bytes(Range{1}) == second);
      CHECK(fixture.store->space()->run_bytes == first + second);
    }
  };
  for (std::uint64_t i = 0; i < 60; ++i) fixture.append({.first = i % 10 * 30, .count = 10, .version = {1, i + 1}});
  fixture.append({.inode = 8, .first = 1, .count = 20, .version = {1, 61}});
  check(10 * bytes_of_run(10), bytes_of_run(20));
  CutList cuts;
  cuts.add({1, test_offset(45)});
  REQUIRE(fixture.store->add_cuts({7, cuts, false}));
  fixture.compact();
  check(bytes_of_run(10) + bytes_of_run(5), bytes_of_run(20));
  REQUIRE(fixture.store->add_cuts(deletion_of(7)));
  fixture.compact();
  check(0, bytes_of_run(20));
}

TEST_CASE("the bytes of each range are counted when a store of level 16 is opened", "[store][sizes]") {
  StoreFixture fixture;
  for (std::uint64_t i = 0; i < 40; ++i) fixture.append({.first = 30 * i + i % 2, .count = 10, .version = {1, i + 1}});
  fixture.flush();
  fixture.store.reset();
  {
    const std::unique_ptr<Kv> index = fixture.process.env().kv.open("index").value();
    KvBatch older;
    REQUIRE(index->scan(std::string(1, keys::kSegment), keys::end_of(keys::kSegment), [&](auto key, auto value) {
      older.put(std::string(key), pack(unpack<SegmentSummary>(value).value(), kFirstLevel));
      return true;
    }));
    REQUIRE(older.operations().size() > 1);
    REQUIRE(index->apply(older));
    REQUIRE(sim::run(fixture.world, index->checkpoint()));
  }
  fixture.open();
  CHECK_FALSE(fixture.store->recovery().index_rebuilt);
  CHECK(fixture.store->run_bytes(Range{0}) == 20 * bytes_of_run(10));
  CHECK(fixture.store->run_bytes(Range{1}) == 20 * bytes_of_run(10));
}

TEST_CASE("nothing is remembered of a range that was given up", "[store][sizes]") {
  StoreFixture fixture;
  fixture.store->superblock().adopted = true;
  fixture.store->superblock().ranges.emplace_back().range = Range{1};
  for (const BlockIndex first : {0, 1}) fixture.append({.first = first, .version = {1, 5}});
  for (const Range range : {Range{0}, Range{1}}) fixture.store->set_committed(range, {1, 5});
  REQUIRE(sim::run(fixture.world, fixture.store->remove_runs({Range{0}, Range{1}}, "")));
  fixture.flush();
  CHECK((fixture.store->watermark(Range{0}).is_zero() && fixture.store->newest(Range{0}).is_zero()));
  CHECK(fixture.store->watermark(Range{1}) == Version{1, 5});
}

TEST_CASE("nine tenths of a small disk are filled with data, and deleting still makes room", "[store][sizes]") {
  constexpr std::uint64_t kCapacity = 150 * kMebibyte;
  StoreFixture fixture;
  reopen_on(fixture, kCapacity);
  RunWriter writer(fixture);
  // Five files in turns: no segment is free without moving four fifths of it.
  std::uint64_t count = 0;
  while (!fixture.store->is_nearly_full() && writer.write(7 + count % 5, count)) ++count;
  CHECK(count * RunWriter::kSize > kCapacity * 91 / 100);
  while (writer.write(7 + count % 5, count)) ++count;
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  std::uint64_t again = 0;
  do {
    fixture.compact();
  } while (writer.write(20, again) && ++again < count / 10);
  CHECK(again == count / 10);
}

TEST_CASE("a full disk has room to move segments that were written on a larger one", "[store][sizes]") {
  StoreFixture fixture;
  reopen_on(fixture, 1ULL << 40);
  RunWriter writer(fixture);
  std::uint64_t count = 0;
  for (; count * RunWriter::kSize < 24 * kMebibyte; ++count) REQUIRE(writer.write(7 + count % 5, count));
  reopen_on(fixture, 40 * kMebibyte);
  while (writer.write(20, count)) ++count;
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  fixture.compact();
  CHECK(fixture.store->space()->dead_bytes < 2 * kMebibyte);
}

TEST_CASE("dead bytes stay below the live ones plus an allowance while clients keep writing", "[store][sizes]") {
  const bool deletes = GENERATE(false, true);
  CAPTURE(deletes);
  constexpr std::uint64_t kRuns = 16 * kMebibyte / RunWriter::kSize;
  StoreFixture fixture;
  reopen_on(fixture, 1ULL << 40);
  RunWriter writer(fixture);
  sim::SimRandom random(1);
  std::uint64_t stored_max = 0;
  InodeNumber inode = 7;
  for (std::uint64_t i = 0; i < 20 * kRuns; ++i) {
    if (deletes && i % kRuns == 0) REQUIRE(fixture.store->add_cuts(deletion_of(inode++)));
    fixture.store->clients().record();
    REQUIRE(writer.write(inode, deletes || i < kRuns ? i % kRuns : random.below(kRuns)));
    sim::run(fixture.world, fixture.store->wait_for_compaction());
    fixture.world.run_for(100us);
    stored_max = std::max(stored_max, fixture.store->space()->stored_bytes);
  }
  // What is being moved is there twice, and what was written since the last look is not trimmed yet.
  CHECK(stored_max < 2 * kRuns * bytes_of_run(RunWriter::block_count()) + 64 * kMebibyte);
  REQUIRE(fixture.store->add_cuts(deletion_of(inode)));
  fixture.world.run_for(10s);
  CHECK(fixture.store->space()->stored_bytes <= 16 * kMebibyte);
}

TEST_CASE("the space of files that were written among others comes back when it is needed", "[store][sizes]") {
  constexpr std::uint64_t kDisk = 256 * kMebibyte;
  const std::uint64_t percent = GENERATE(70, 88);
  StoreFixture fixture;
  reopen_on(fixture, kDisk);
  RunWriter writer(fixture);
  const auto space = [&] { return *fixture.store->space(); };
  std::uint64_t count = 0;
  for (; space().stored_bytes < kDisk * percent / 100; ++count) REQUIRE(writer.write(7 + count % 3, count));
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  fixture.world.run_for(60s);
  CHECK(space().stored_bytes < kDisk * 3 / 4);
  const std::uint64_t reclaimable = protocol::reclaimable(space().dead_bytes, kDisk);
  REQUIRE(reclaimable > 0);
  const std::uint64_t promised = space().live_bytes + space().free_bytes + reclaimable;
  for (; space().live_bytes + kMebibyte < promised; ++count) {
    REQUIRE(writer.write(20, count));
    sim::run(fixture.world, fixture.store->wait_for_compaction());
    fixture.world.run_for(500us);
  }
  fixture.world.run_for(60s);
  CHECK(space().dead_bytes < kDisk / 10);
}

TEST_CASE("a disk that is about full keeps few dead bytes, so that a migration can go on", "[store][sizes]") {
  constexpr std::uint64_t kDisk = 256 * kMebibyte;
  StoreFixture fixture;
  reopen_on(fixture, kDisk);
  RunWriter writer(fixture);
  const auto space = [&] { return *fixture.store->space(); };
  for (std::uint64_t count = 0; space().free_bytes > kDisk * 8 / 100; ++count) {
    const bool is_migrated = count % 3 == 0 && space().stored_bytes < kDisk / 5;
    REQUIRE(writer.write(is_migrated ? 8 : 7, count));
  }
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  fixture.world.run_for(60s);
  CHECK(space().free_bytes > kDisk * 11 / 100);
}

TEST_CASE("a large disk keeps room to write its index anew", "[store][sizes]") {
  constexpr std::uint64_t kIndexSize = 1100 * kMebibyte;
  StoreFixture fixture;
  Disk& disk = fixture.process.disk();
  REQUIRE(disk.make_directory("index"));
  REQUIRE((*disk.open("index/table", OpenMode::CreateNew))->preallocate(kIndexSize));
  reopen_on(fixture, 16ULL << 40);
  CHECK(disk.space()->free_bytes - fixture.store->space()->free_bytes > kIndexSize + 128 * kMebibyte);
}

}  // namespace
}  // namespace mendfs::store::test
