#include "dataserver/store/compactor.h"

#include <array>
#include <set>

#include "tests/unit/dataserver/store/old_store.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {

TEST_CASE("on a full disk deleting a fifth of what is there makes room again", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.segment_size = 64u << 10;
  fixture.options.reserve_size = 128u << 10;
  fixture.open();
  fixture.process.disk().set_capacity(1u << 20);
  // Five files in turns, so that each segment has something of each.
  Result<Position> written = Position{0};
  for (std::uint64_t count = 0; written; ++count) {
    REQUIRE(count < 1000);
    const Run run = make_run(
        {.inode = 7 + count % 5, .first = 24 * count, .count = test_blocks_in(4096), .version = {1, count + 1}});
    written = fixture.store->append({&run, 1}, SpaceUse::Normal);
  }
  REQUIRE(written.code() == ErrorCode::NoSpace);
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  fixture.compact();
  std::uint64_t again = 0;
  for (written = Position{0}; written && again < 1000; ++again) {
    const Run run =
        make_run({.inode = 20, .first = 24 * again, .count = test_blocks_in(4096), .version = {2, again + 1}});
    written = fixture.store->append({&run, 1}, SpaceUse::Normal);
  }
  // A fifth of what had fitted, but for what the segments are rounded to.
  CHECK(again > 20);
  CHECK(fixture.read(0, 8).front().state == BlockState::Data);
}

TEST_CASE("on a full disk compaction does not move for ever what is larger than it counts", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = 128u << 10;
  fixture.open();
  constexpr InodeNumber kFiles = 2000;
  for (InodeNumber inode = 1; inode <= kFiles; ++inode) {
    // It counts as large as it is at level 17, which has no truncates.
    protocol::CutRecord record{inode, {}, false};
    record.truncate = protocol::Truncate{1, inode << 30, inode << 30};
    REQUIRE(fixture.store->add_cuts(record));
  }
  fixture.flush();
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes + (160u << 10));
  fixture.world.run_for(5s);
  const Position end = fixture.store->position();
  fixture.world.run_for(5s);
  REQUIRE(fixture.store->position() == end);
  CHECK(fixture.list(Range{0}).cuts.size() == kFiles);
}

TEST_CASE("compaction leaves the last of a disk that others have filled to deletions", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.segment_size = 64u << 10;
  fixture.options.reserve_size = 128u << 10;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_capacity(1u << 20);
  // Of each segment a little more than half will count.
  Result<Position> written = Position{0};
  for (std::uint64_t i = 0; written; ++i) {
    REQUIRE(i < 1000);
    const Run run = make_run({.inode = 7 + i % 9 / 5, .first = 24 * i, .count = 8, .version = {1, i + 1}});
    written = fixture.store->append({&run, 1}, SpaceUse::Normal);
  }
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  const std::uint64_t used = disk.space()->total_bytes - disk.space()->free_bytes;
  disk.set_capacity(used + (32u << 10));
  fixture.compact();
  CHECK(disk.space()->free_bytes >= fixture.options.reserve_size / 8);
  REQUIRE(fixture.store->add_cuts({7, CutList(), true}));
  fixture.compact();
  CHECK(fixture.store->space()->stored_bytes < 3 * fixture.options.segment_size);
}

TEST_CASE("what compaction begins to move on a full disk it can end, whatever others of the disk want", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.segment_size = 128u << 10;
  fixture.options.reserve_size = 256u << 10;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_capacity(2u << 20);
  // Of each segment half will count.
  Result<Position> written = Position{0};
  for (std::uint64_t i = 0; written; ++i) {
    REQUIRE(i < 1000);
    const Run run = make_run({.inode = 7 + i % 2, .first = 24 * i, .count = 8, .version = {1, i + 1}});
    written = fixture.store->append({&run, 1}, SpaceUse::Normal);
  }
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  // Other servers, which leave what compaction leaves, take all that they can get as soon as something is being moved.
  const std::uint64_t left = fixture.options.reserve_size / 8;
  const std::uint64_t free = disk.space()->free_bytes;
  std::vector<std::unique_ptr<HeldSpace>> others;
  const std::function<void()> look = [&] {
    const std::uint64_t now = disk.space()->free_bytes;
    if (now >= free) return fixture.world.after(10us, look);
    if (now > left) others.push_back(disk.hold(now - left).value());
  };
  fixture.world.after(10us, look);
  const std::size_t before = fixture.segments().size();
  fixture.compact();
  REQUIRE(others.size() == 1);
  CHECK(fixture.segments().size() < before);
}

TEST_CASE("others have their turn while thousands of deleted files are cleared away", "[store]") {
  StoreFixture fixture;
  constexpr InodeNumber kFiles = 10'000;
  for (InodeNumber inode = 1; inode <= kFiles; ++inode) REQUIRE(fixture.store->add_cuts({inode, CutList(), true}));
  int turns = 0;
  for (int i = 1; i <= 5; ++i) fixture.world.after(i * 1ms, [&] { ++turns; });
  fixture.compact();
  CHECK(turns == 5);
  // What is kept of each file is no garbage: there is nothing more to move.
  const Position end = fixture.store->position();
  fixture.compact();
  CHECK(fixture.store->position() == end);
}

TEST_CASE("a crash in the middle of a flush of the index leaves no blocks of a deleted file", "[store]") {
  StoreFixture fixture(GENERATE(range(1U, 101U)));
  fixture.append({.inode = 7, .count = 4, .version = {1, 1}});
  fixture.flush();
  REQUIRE(fixture.store->add_cuts(deletion_of(7)));
  fixture.compact();
  fixture.sync();
  {
    std::optional<Result<void>> flushed;
    Scope scope;
    scope.spawn(sim::detail::keep_result(fixture.store->flush_index(), &flushed));
    REQUIRE(fixture.world.run_until([&] { return fixture.process.kv().copy().at("index").flushing > 0; }));
  }
  fixture.restart();
  fixture.compact();
  CHECK(fixture.store->list_files(0, 10)->empty());
}

TEST_CASE("deletions outlive what they were written beside, and take little room", "[store]") {
  StoreFixture fixture;
  constexpr InodeNumber kFiles = 2000;
  for (InodeNumber inode = 1; inode <= kFiles; ++inode) {
    fixture.append({.inode = inode, .count = 4, .version = {1, inode}});
    REQUIRE(fixture.store->add_cuts({inode, CutList(), true}));
  }
  fixture.compact();
  CHECK(fixture.store->space()->stored_bytes < 3 * fixture.options.segment_size);
  fixture.flush();
  fixture.stop(false);
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.open();
  REQUIRE(fixture.store->recovery().index_rebuilt);
  CHECK_FALSE(fixture.store->recovery().records_lost);
  for (InodeNumber inode = 1; inode <= kFiles; ++inode) REQUIRE(fixture.store->cuts(inode)->deleted);
  // A store that is filled anew is told of all of them.
  std::set<InodeNumber> told;
  for (const protocol::CutRecord& record : fixture.list(Range{0}).cuts)
    if (record.deleted) told.insert(record.inode);
  CHECK(told.size() == kFiles);
}

TEST_CASE("a damaged segment is freed once nothing in it counts any more", "[store]") {
  StoreFixture fixture;
  fixture.append({.inode = 8, .first = 0, .count = 8, .version = {1, 1}});
  const std::string segment = fixture.segments().front();
  for (std::uint64_t i = 0; fixture.segments().size() < 3; ++i) {
    REQUIRE(i < 1000);
    fixture.append({.inode = 7, .first = 24 * i, .count = 8, .version = {1, i + 2}});
  }
  fixture.process.disk().make_unreadable(segment, 0);
  REQUIRE(fixture.store->add_cuts({7, CutList(), true}));
  fixture.compact();
  REQUIRE(fixture.segments().front() == segment);
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  fixture.compact();
  CHECK(fixture.segments().front() != segment);
}

TEST_CASE("a damaged list of deletions is not thrown away with the dead records around it", "[store]") {
  const bool is_of_level_17 = GENERATE(true, false);
  StoreFixture fixture;
  const Result<Position> end = fixture.store->add_cuts({8, CutList(), true});
  REQUIRE(end);
  const std::string segment = fixture.segments().front();
  constexpr std::size_t kFromEnd = 8;  // within the only inode of the record
  REQUIRE(fixture.process.disk().flip_bit(segment, offset_of(*end) - kFromEnd, 0));
  for (std::uint64_t i = 0; fixture.segments().size() < 3; ++i) {
    REQUIRE(i < 1000);
    fixture.append({.inode = 7, .first = 24 * i, .count = 8, .version = {1, i + 1}});
  }
  REQUIRE(fixture.store->add_cuts({7, CutList(), true}));
  fixture.compact();
  CHECK(fixture.segments().front() == segment);
  CHECK(fixture.store->cuts(8)->deleted);
  // Without the index this store cannot know of it, but it knows that something is missing, and asks its neighbours.
  // From format version 18 on, the segment's table of contents repeats the record.
  fixture.stop(false);
  if (is_of_level_17) rewind_to_level_17(fixture.world, fixture.process.disk());
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.open();
  CHECK((is_of_level_17 ? fixture.store->recovery().records_lost : fixture.store->cuts(8)->deleted));
}

TEST_CASE("compaction moves data as damaged only if a later read of it fails too", "[store]") {
  const SmallBlocks small_blocks;
  const bool passes = GENERATE(false, true);
  const bool is_full = GENERATE(false, true);
  CAPTURE(passes, is_full);
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = 4 * fixture.options.segment_size;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  constexpr std::uint32_t kBlocks = 32;
  fixture.append({.count = kBlocks, .version = {1, 1}});
  const std::string segment = fixture.segments().front();
  for (std::uint64_t i = 0; fixture.segments().size() < 2; ++i)
    fixture.append({.inode = 8, .first = 24 * i, .count = 8, .version = {1, i + 2}});
  fixture.flush();
  fixture.world.run_for(2s);
  const std::unique_ptr<File> file = disk.open(segment, OpenMode::Existing).value();
  const Buffer page = file->read_now(8192, 4096).value();
  disk.make_unreadable(segment, 8192);
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  if (is_full) disk.set_capacity(disk.capacity() - disk.space()->free_bytes + fixture.options.reserve_size);

  std::size_t reads = 0;
  disk.set_fault([&](sim::DiskOperation operation, const std::string& name) {
    if (operation == sim::DiskOperation::Read && name == segment) ++reads;
    return std::optional<Error>();
  });
  REQUIRE(fixture.world.run_until([&] { return reads > 0; }));
  fixture.world.run_for(500ms);
  reads = 0;
  if (!is_full) fixture.world.run_for(50s);
  CHECK(reads == 0);
  const std::array<ByteView, 1> pieces{page.view()};
  if (passes) REQUIRE(file->write(8192, pieces));
  fixture.world.run_for(15s);

  CHECK(fixture.segments().front() != segment);
  std::uint32_t bad = 0;
  for (const ReadPiece& piece : fixture.read(0, kBlocks))
    if (piece.state != BlockState::Data) bad += piece.blocks.count;
  CHECK(bad == (passes ? 0 : 9));
}

TEST_CASE("compaction comes back to a segment whose heads it could not read", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append({.count = test_blocks_in(4096), .version = {1, 1}});
  const std::string segment = fixture.segments().front();
  for (std::uint64_t i = 0; fixture.segments().size() < 2; ++i)
    fixture.append({.inode = 8, .first = 24 * i, .count = test_blocks_in(4096), .version = {1, i + 2}});
  fixture.flush();
  const std::unique_ptr<File> file = disk.open(segment, OpenMode::Existing).value();
  const Buffer page = file->read_now(0, 4096).value();
  disk.make_unreadable(segment, 0);
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  fixture.world.run_for(5min);
  REQUIRE(fixture.segments().front() == segment);
  const std::array<ByteView, 1> pieces{page.view()};
  REQUIRE(file->write(0, pieces));
  fixture.world.run_for(24h);
  CHECK(fixture.segments().front() != segment);
  CHECK(fixture.read(0, 8).front().state == BlockState::Data);
}

TEST_CASE("compaction gives each part of a record its own second read", "[store]") {
  const SmallBlocks small_blocks;
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  constexpr std::uint32_t kBlocks = 32;
  fixture.append({.count = kBlocks, .version = {1, 1}});
  // This leaves two parts of that record.
  fixture.append({.first = 3 * kBlocks / 2, .version = {1, 2}});
  const std::string segment = fixture.segments().front();
  for (std::uint64_t i = 0; fixture.segments().size() < 2; ++i)
    fixture.append({.inode = 8, .first = 24 * i, .count = 8, .version = {1, i + 3}});
  fixture.flush();
  const std::unique_ptr<File> file = disk.open(segment, OpenMode::Existing).value();
  const Buffer bytes = file->read_now(0, 16384).value();
  constexpr std::array<std::size_t, 2> kPageOfPart{4096, 12288};
  for (const std::size_t page : kPageOfPart) disk.make_unreadable(segment, page);
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));

  // The tries are a minute apart. Each page is readable again after the first try of its part.
  fixture.world.run_for(30s);
  for (const std::size_t page : kPageOfPart) {
    CHECK(fixture.segments().front() == segment);
    const std::array<ByteView, 1> pieces{bytes.view().subspan(page, 4096)};
    REQUIRE(file->write(page, pieces));
    fixture.world.run_for(1min);
  }
  CHECK(fixture.segments().front() != segment);
  for (const ReadPiece& piece : fixture.read(0, kBlocks)) CHECK(piece.state == BlockState::Data);
}

TEST_CASE("compaction and listings do not read a cold index on the loop", "[store]") {
  constexpr InodeNumber kFiles = 300;
  StoreFixture fixture;
  for (InodeNumber inode = 10; inode < 10 + kFiles; ++inode) {
    fixture.append({.inode = inode, .version = {1, 2 * inode}});
    fixture.append({.inode = 8, .first = 12 * inode + 1, .count = 4, .version = {1, 2 * inode + 1}});
  }
  fixture.flush();
  fixture.restart();
  const std::uint64_t before = fixture.process.kv().blocking_reads();
  SECTION("a listing") { CHECK(fixture.list(Range{0}).runs.size() == kFiles); }
  SECTION("compaction") {
    const std::string segment = fixture.segments().front();
    REQUIRE(fixture.store->add_cuts(deletion_of(8)));
    fixture.compact();
    CHECK(fixture.segments().front() != segment);
  }
  CHECK(fixture.process.kv().blocking_reads() - before < kFiles / 10);
}

}  // namespace mendfs::store::test
