// A store on a disk that is full although it has told otherwise, or that wants space even to make some.
#include "dataserver/store/store_parts.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {
namespace {

RunSpec spec_of(std::uint64_t number) {
  return {.first = 3 * number, .count = 20, .version = {1, number + 1}, .seed = number};
}

ErrorCode try_append(StoreFixture& fixture, std::uint64_t number) {
  const Run run = make_run(spec_of(number));
  return fixture.store->append({&run, 1}, SpaceUse::Reserve).code();
}

void fail_for_want_of_space(sim::SimDisk& disk, std::set<sim::DiskOperation> operations) {
  disk.set_fault([operations](sim::DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (!operations.contains(operation)) return std::nullopt;
    return Error{ErrorCode::NoSpace, "no space left on device"};
  });
}

Task<void> save_superblock_of(BlockStore& store) {
  const Result<void> saved = co_await store.save_superblock();
  CHECK(saved);
}

Task<Result<void>> wait_for(Loop& loop, Duration duration) {
  co_await sleep_for(loop, duration);
  co_return Result<void>();
}

Task<void> borrow_for(StoreParts& parts, Duration duration) {
  const Result<void> done = co_await parts.with_spare(wait_for(parts.env.loop, duration));
  CHECK(done);
}

}  // namespace

TEST_CASE("a full disk that has no space to cut a file either stops nothing for good", "[store]") {
  StoreFixture fixture;
  fixture.append(spec_of(0));
  fail_for_want_of_space(fixture.process.disk(), {sim::DiskOperation::Write, sim::DiskOperation::Truncate});
  CHECK(try_append(fixture, 20) == ErrorCode::NoSpace);
  fail_for_want_of_space(fixture.process.disk(), {sim::DiskOperation::Truncate});
  CHECK(try_append(fixture, 20) == ErrorCode::NoSpace);
  fixture.process.disk().set_fault({});
  CHECK(try_append(fixture, 20) == ErrorCode::Ok);
  fixture.restart();
  CHECK_FALSE(fixture.store->recovery().records_lost);
  CHECK(bytes_of_piece(fixture.read_one(0)) == expected_block(spec_of(0), 0));
  CHECK(bytes_of_piece(fixture.read_one(60)) == expected_block(spec_of(20), 0));
}

TEST_CASE("a write that fails for another reason than space stops the store", "[store]") {
  StoreFixture fixture;
  if (GENERATE(false, true)) fixture.append(spec_of(0));
  fixture.process.disk().set_fault([](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Write) return std::nullopt;
    return Error{ErrorCode::Io, name + ": Read-only file system"};
  });
  CHECK(try_append(fixture, 20) == ErrorCode::Io);
  CHECK(fixture.store->usable().code() == ErrorCode::Io);
}

TEST_CASE("where zeros written ahead are no reserve, a full disk refuses and goes on", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_copy_on_write(true);
  for (std::uint64_t i = 0; i < 5; ++i) {
    fixture.append(spec_of(20 * i));
    fixture.sync();
  }
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(capacity - disk.space()->free_bytes);
  CHECK(try_append(fixture, 100) == ErrorCode::NoSpace);
  disk.set_capacity(capacity);
  CHECK(try_append(fixture, 100) == ErrorCode::Ok);
  fixture.sync();
  fixture.restart(true);
  CHECK_FALSE(fixture.store->recovery().records_lost);
  for (const std::uint64_t i : {0, 20, 40, 60, 80, 100})
    CHECK(bytes_of_piece(fixture.read_one(3 * i)) == expected_block(spec_of(i), 0));
}

TEST_CASE("a store starts on a disk without a free byte, and frees what is deleted", "[store]") {
  const bool power_cut = GENERATE(false, true);
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  const auto fill_disk = [&] { disk.set_capacity(disk.capacity() - disk.space()->free_bytes); };
  fixture.append(spec_of(0));
  for (std::uint64_t i = 1; fixture.segments().size() < 8; ++i)
    fixture.append({.inode = 8, .first = 60 * i, .count = 20, .version = {1, i + 1}});
  fixture.sync();
  fixture.world.run_for(2s);
  fixture.stop(power_cut);
  fill_disk();
  fixture.open();
  CHECK(bytes_of_piece(fixture.read_one(0)) == expected_block(spec_of(0), 0));
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  fixture.compact();
  CHECK(fixture.segments().size() < 3);

  // However often the last byte is taken.
  for (int i = 0; i < 30; ++i) {
    fill_disk();
    REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  }
}

TEST_CASE("a superblock that outgrows the spare file is refused, and is saved once there is space", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append(spec_of(0));
  fixture.sync();
  fixture.world.run_for(2s);
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(capacity - disk.space()->free_bytes);
  const std::vector<std::string> addresses(1 + disk.content("spare").value_or("").size() / 100, std::string(200, 'a'));
  fixture.store->superblock().addresses = addresses;
  CHECK(sim::run(fixture.world, fixture.store->save_superblock()).code() == ErrorCode::NoSpace);
  CHECK(load_superblock(disk));

  disk.set_capacity(capacity);
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.restart(true);
  CHECK(fixture.store->superblock().addresses == addresses);
  CHECK(bytes_of_piece(fixture.read_one(0)) == expected_block(spec_of(0), 0));
}

TEST_CASE("deletions are recorded when cuts that free nothing have filled the disk", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  for (std::uint64_t i = 1; fixture.segments().size() < 8; ++i)
    fixture.append({.inode = 8, .first = 60 * i, .count = 20, .version = {1, i + 1}});
  fixture.sync();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  std::vector<protocol::CutRecord> records(1);
  records[0].cuts.add({1, kEndless});
  for (records[0].inode = 100; fixture.store->add_cuts(records);) REQUIRE(++records[0].inode < 100'000);
  // The file 5 has left the layer 8 behind. Without that news a restore would take it for deleted.
  protocol::FileRef merged;
  merged.inode = 6;
  records.push_back({.inode = 5, .cuts = {}, .newest = merged});
  for (InodeNumber inode = 8; inode < 100; ++inode) records.push_back({inode, CutList(), true});
  CHECK(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  CHECK(fixture.store->cuts(8)->deleted);
  CHECK(fixture.store->cuts(5)->newest.has_value());
  fixture.compact();
  CHECK(fixture.store->add_cuts(records));
}

TEST_CASE("deletions and starts that free nothing leave room for the superblock", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append(spec_of(0));
  fixture.sync();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  // More than the spare file has room for, in one call.
  std::vector<protocol::CutRecord> records;
  for (InodeNumber inode = 100; inode < 100'000; ++inode)
    records.push_back({.inode = inode, .cuts = {}, .deleted = true, .truncate = protocol::Truncate{1, 1, 1}});
  REQUIRE(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  for (int i = 0; i < 8; ++i) {
    fixture.restart();
    REQUIRE(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  }
  CHECK((*disk.open("spare", OpenMode::Existing))->size().value() >= 64u << 10);
  CHECK(sim::run(fixture.world, fixture.store->save_superblock()));
}

TEST_CASE("a deletion that frees blocks is recorded when others find no room any more", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append({.inode = 8, .first = 0, .count = 20, .version = {1, 1}});
  fixture.sync();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  std::vector<protocol::CutRecord> records;
  for (InodeNumber inode = 100; inode < 100'000; ++inode)
    records.push_back({.inode = inode, .cuts = {}, .deleted = true, .truncate = protocol::Truncate{1, 1, 1}});
  REQUIRE(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  records.push_back({.inode = 8, .cuts = {}, .deleted = true, .truncate = protocol::Truncate{1, 1, 1}});
  CHECK(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  CHECK(fixture.store->cuts(8)->deleted);
}

TEST_CASE("the spare file gets back what deletions took before cuts can take it", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  const auto spare_size = [&] { return (*disk.open("spare", OpenMode::Existing))->size().value(); };
  fixture.append(spec_of(0));
  fixture.sync();
  fixture.world.run_for(2s);
  const std::uint64_t whole = spare_size();
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  std::vector<protocol::CutRecord> records;
  for (InodeNumber inode = 100; inode < 100'000; ++inode)
    records.push_back({.inode = inode, .cuts = {}, .deleted = true, .truncate = protocol::Truncate{1, 1, 1}});
  REQUIRE(fixture.store->add_cuts(records).code() == ErrorCode::NoSpace);
  REQUIRE(spare_size() < whole);
  // Too little for copies.
  disk.set_capacity(disk.capacity() + whole + fixture.options.reserve_size / 8);
  fixture.world.run_for(3s);
  CHECK(spare_size() == whole);
}

TEST_CASE("new room goes to a used-up spare file before the cuts that have waited for it", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = 1u << 20;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append({.inode = 8, .first = 0, .count = 20, .version = {1, 1}});
  const auto is_deleted = [&](InodeNumber inode) {
    const std::vector<protocol::CutRecord> records{{inode, CutList(), true}};
    return fixture.store->add_cuts(records, true).ok();
  };
  InodeNumber deleted = 200'000;
  SECTION("it was never made") {
    disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
    fixture.world.run_for(2s);
    REQUIRE(disk.content("spare").value_or("").empty());
  }
  SECTION("deletions have taken all that they may") {
    fixture.sync();
    fixture.world.run_for(2s);
    disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
    while (is_deleted(++deleted)) REQUIRE(deleted < 300'000);
    REQUIRE_FALSE(disk.content("spare").value_or("").empty());
  }

  disk.set_capacity(disk.capacity() + fixture.options.reserve_size / 2);
  protocol::CutRecord record{.inode = 100, .cuts = {}};
  record.cuts.add({1, kEndless});
  while (fixture.store->add_cuts(record)) REQUIRE(++record.inode < 100'000);
  while (fixture.store->add_cuts({++deleted, CutList(), true})) REQUIRE(deleted < 300'000);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  CHECK(is_deleted(8));
}

TEST_CASE("cuts do not try again and again to fill a spare file that the disk cannot have", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_fault([](sim::DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Preallocate) return std::nullopt;
    return Error{ErrorCode::NotSupported, "this disk sets no space aside"};
  });
  const SegmentTable segments;
  SpaceGuard guard(disk, segments, "data0", {.usual = 8u << 20, .max = 8u << 20});
  REQUIRE(guard.is_spare_used_up());
  guard.spare().resize(2u << 20);
  CHECK_FALSE(guard.is_spare_used_up());
}

TEST_CASE("segments that are half dead are compacted on a disk without a free byte", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = 4 * fixture.options.segment_size;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  const auto spec = [](std::uint64_t i) {
    return RunSpec{.inode = 7 + i % 2, .first = 24 * i, .count = 8, .version = {1, i + 1}, .seed = i};
  };
  for (std::uint64_t i = 0; i < 400; ++i) fixture.append(spec(i));
  fixture.flush();
  fixture.world.run_for(2s);
  const std::uint64_t stored = fixture.store->space()->stored_bytes;
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  protocol::CutRecord record{.inode = 100, .cuts = {}};
  record.cuts.add({1, kEndless});
  for (int i = 0; i < 2; ++i)
    while (fixture.store->add_cuts(record)) ++record.inode;

  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  fixture.world.run_for(20s);
  CHECK(fixture.store->space()->stored_bytes < stored * 2 / 3);
  fixture.restart(true);
  for (std::uint64_t i = 0; i < 400; i += 2)
    CHECK(bytes_of_piece(fixture.read_one(24 * i)) == expected_block(spec(i), 0));
}

TEST_CASE("records of cuts are moved within the room that is held for their segment", "[store]") {
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = 4 * fixture.options.segment_size;
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  protocol::CutRecord record{.inode = 100, .cuts = {}};
  record.cuts.add({1, kEndless});
  for (std::uint64_t i = 0; fixture.segments().size() < 4; ++i) {
    fixture.append({.inode = 8, .first = 3 * i, .count = 1, .version = {1, i + 1}});
    for (int cuts = 0; cuts < 20; ++cuts, ++record.inode) REQUIRE(fixture.store->add_cuts(record));
  }
  fixture.flush();
  fixture.world.run_for(2s);
  const std::uint64_t stored = fixture.store->space()->stored_bytes;
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  // In one round, since new cuts take what a round leaves.
  fixture.compact();
  CHECK(fixture.store->space()->stored_bytes < stored * 9 / 10);
}

TEST_CASE("the spare file is not lent for a segment whose cuts are larger than they count", "[store]") {
  const Level written_at = GENERATE(Level{kFirstNamedLevel}, Level{kLevel});
  std::optional<OriginalLayout> original_layout;
  if (written_at == kFirstNamedLevel) original_layout.emplace();  // a record of that level has no stripes
  StoreFixture fixture;
  fixture.store.reset();
  fixture.options.reserve_size = GENERATE(range(22U, 56U)) * fixture.options.segment_size / 8;
  CAPTURE(int{written_at}, fixture.options.reserve_size);
  fixture.open();
  sim::SimDisk& disk = fixture.process.disk();
  protocol::CutRecord record{.inode = 100, .cuts = {}};
  if (written_at == kLevel) record.truncate = protocol::Truncate{1, 1, 1};
  record.cuts.add({1, 1});
  for (std::uint64_t i = 0; fixture.segments().size() < 4; ++i) {
    const AtLevel packed_at(written_at);
    fixture.append({.inode = 8, .first = 3 * i, .count = 1, .version = {1, i + 1}});
    // With more of them a segment is too live to be emptied.
    for (int cuts = 0; cuts < 50; ++cuts, ++record.inode) REQUIRE(fixture.store->add_cuts(record));
  }
  fixture.flush();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  REQUIRE(fixture.store->add_cuts({8, CutList(), true}));
  const std::uint64_t spare = disk.content("spare")->size();
  (void)sim::run(fixture.world, fixture.store->compact());
  CHECK(disk.content("spare")->size() >= spare);

  // Deletions are refused while it is lent, so a segment that does not fit is not tried again and again.
  fixture.world.run_for(10s);
  CHECK_FALSE(fixture.world.run_until([&] { return !disk.content("spare"); }, 5s));
}

TEST_CASE("cuts do not take the space that is lent to the superblock", "[store]") {
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.append(spec_of(0));
  fixture.sync();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  protocol::CutRecord record{.inode = 100, .cuts = {}};
  record.cuts.add({1, kEndless});
  const auto fill_with_cuts = [&] {
    while (fixture.store->add_cuts(record)) ++record.inode;
    return false;
  };
  fill_with_cuts();
  const std::uint64_t spare = *(*disk.open("spare", OpenMode::Existing))->size();
  REQUIRE(disk.remove_now("superblock.2"));
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  Scope scope;
  scope.spawn(save_superblock_of(*fixture.store));
  fixture.world.run_until(fill_with_cuts, 1s);
  CHECK(*(*disk.open("spare", OpenMode::Existing))->size() > spare / 4);
}

TEST_CASE("the spare file is whole after a loan beside which the superblock was saved", "[store]") {
  const Duration loan = GENERATE(range(1, 40)) * 200us;
  StoreFixture fixture;
  fixture.store.reset();
  sim::SimDisk& disk = fixture.process.disk();
  StoreParts parts(fixture.process.env(), fixture.options, disk.capacity());
  parts.space.spare().resize(1 << 20);
  REQUIRE(sim::run(fixture.world, parts.save_superblock()));
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes);
  Scope scope;
  scope.spawn(borrow_for(parts, loan));
  REQUIRE(sim::run(fixture.world, parts.save_superblock()));
  fixture.world.run_for(1s);
  CHECK(parts.space.spare().size() == 1 << 20);
}

TEST_CASE("a store starts although the index that it builds anew finds no space", "[store]") {
  StoreFixture fixture;
  for (std::uint64_t i = 0; i < 10; ++i) fixture.append(spec_of(20 * i));
  fixture.stop(false);
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.process.kv().set_full(true);
  fixture.options.index_flush_size = 1;
  fixture.open();
  CHECK(bytes_of_piece(fixture.read_one(540)) == expected_block(spec_of(180), 0));
}

TEST_CASE("the watermarks of a full disk outlive compaction and the loss of the index", "[store]") {
  const SmallBlocks small_blocks;
  StoreFixture fixture;
  sim::SimDisk& disk = fixture.process.disk();
  fixture.store->superblock().ranges.push_back({Range{0}, true, 0});
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fixture.options.reserve_size = 16 * fixture.options.segment_size;
  fixture.restart();
  fixture.world.run_for(2s);
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes + 5 * fixture.options.segment_size);
  fixture.world.run_for(2s);
  const Run copy = make_run(spec_of(0));
  REQUIRE(fixture.store->append({&copy, 1}, SpaceUse::Copies).code() == ErrorCode::NoSpace);
  const Version committed = spec_of(0).version;
  fixture.append(spec_of(0), SpaceUse::Reserve);
  fixture.store->set_committed(Range{0}, committed);
  const std::string first = fixture.segments().front();
  for (std::uint64_t i = 1; fixture.segments().size() < 3; ++i) {
    fixture.sync();
    fixture.append({.inode = 8, .first = 60 * i, .count = 20, .version = {1, i + 1}}, SpaceUse::Reserve);
  }
  REQUIRE(fixture.store->add_cuts(deletion_of(8)));
  fixture.compact();
  REQUIRE(fixture.segments().front() != first);
  fixture.stop(false);
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.open();
  REQUIRE(fixture.store->recovery().index_rebuilt);
  CHECK(fixture.store->watermark(Range{0}) == committed);
}

}  // namespace mendfs::store::test
