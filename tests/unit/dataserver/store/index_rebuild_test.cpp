// What it costs to start, and to build the index anew, counted in requests and bytes.
#include <algorithm>
#include <map>
#include <utility>

#include "base/page_size.h"
#include "block/placement.h"
#include "dataserver/store/format/segment_contents.h"
#include "tests/unit/dataserver/store/numbered_blocks.h"
#include "tests/unit/dataserver/store/old_store.h"

namespace mendfs::store::test::recovery_test {
namespace {

std::uint32_t blocks_in_run() { return test_blocks_in(4096); }

RunSpec large_spec_of(std::uint64_t number) {
  return {.first = number * 3 * blocks_in_run(), .count = blocks_in_run(), .version = {1, number + 1}, .seed = number};
}

/// Segments of 14 runs, which is few enough for a table of contents.
struct LargeRuns : StoreFixture {
  explicit LargeRuns(std::size_t segment_count, std::uint64_t seed = 1) : StoreFixture(seed) {
    fill(*this, 0);
    while (segments().size() < segment_count) append_next();
    flush();
    REQUIRE(sim::run(world, store->save_superblock()));
  }
  void append_next() {
    append(large_spec_of(count));
    if (++count % 10 == 0) sync();
  }
  std::uint64_t count_in(BlockState state) {
    std::uint64_t found = 0;
    for (std::uint64_t i = 0; i < count; ++i) {
      const ReadPiece piece = read_one(large_spec_of(i).first);
      if (piece.state == BlockState::Data) REQUIRE(bytes_of_piece(piece) == expected_block(large_spec_of(i), 0));
      found += piece.state == state ? 1 : 0;
    }
    return found;
  }
  std::uint64_t contents_size(const std::string& name) {
    return ContentsReader::size_by_trailer(bytes_of(*process.disk().content(name)));
  }
  /// Returns the offset of a byte in the head of that run, which lies in the first segment.
  std::uint64_t head_of(std::uint64_t number) {
    const std::size_t data = process.disk().content(segments().front())->find(expected_block(large_spec_of(number), 0));
    REQUIRE(data != std::string::npos);
    return data - blocks_in_run() * sizeof(Digest) - kRunMetaSize;
  }
  /// Counts the reads of each segment from now on.
  void count_reads() {
    reads.clear();
    process.disk().set_fault([this](sim::DiskOperation operation, const std::string& name) {
      if (operation == sim::DiskOperation::Read && name.ends_with(".segment")) ++reads[name];
      return std::optional<Error>();
    });
  }

  std::uint64_t count = 0;
  std::map<std::string, int> reads;
};

/// Has written 12 MiB in small runs to one segment, steadily, since its index was flushed.
struct LongTail : StoreFixture {
  static constexpr std::uint64_t kRuns = 3000;
  LongTail() {
    store.reset();
    process.disk().set_capacity(std::uint64_t{1} << 40);
    options.segment_size = StoreOptions().segment_size;
    open();
    // Segments grow with the store.
    Run ballast = make_run({.inode = 8, .count = test_blocks_in(1U << 20), .version = {1, 1}});
    for (int i = 0; i < 112 || offset_of(store->position()) > (2U << 20); ++i, ++ballast.header.inode)
      REQUIRE(store->append({&ballast, 1}, SpaceUse::Normal));
    world.run_for(2s);  // for the first flush, which comes by itself
    flush();
    for (std::uint64_t i = 0; i < kRuns; ++i) {
      append(large_spec_of(i));
      if (i % 100 == 0) world.run_for(1s);
    }
    sync();
    process.disk().record_operations(true);
  }
  std::uint64_t bytes_read_by(const std::function<void()>& work) {
    (void)process.disk().take_operations();
    work();
    std::uint64_t bytes = 0;
    for (const std::string& operation : process.disk().take_operations())
      if (operation.starts_with("read ")) bytes += std::stoull(operation.substr(operation.find('+') + 1));
    return bytes;
  }
  /// As a handshake does.
  void list_last_write() {
    const Range range = range_of(0, layout_of(3));
    std::size_t count = 0;
    for (Listed page; !page.end; count += page.runs.size())
      page = *sim::run(world, store->list_heads(range, {1, kRuns - 1}, page.cursor, 256, UINT64_MAX));
    CHECK(count == 1);
  }
};

struct StepsOfThreeSegments {
  std::uint64_t usual = std::exchange(page_size_max, 3);
  ~StepsOfThreeSegments() { page_size_max = usual; }
};

}  // namespace

TEST_CASE_METHOD(LongTail, "an idle store leaves little for a start and a handshake to read", "[store]") {
  const std::string written = segments().back();
  world.run_for(15s);
  (void)process.disk().take_operations();
  world.run_for(5min);
  CHECK(process.disk().take_operations().empty());
  const bool power_cut = GENERATE(false, true);
  CHECK(bytes_read_by([&] { restart(power_cut); }) < (64U << 10));
  const std::size_t table = ContentsReader::size_by_trailer(bytes_of(*process.disk().content(written)));
  CHECK(bytes_read_by([&] { list_last_write(); }) < 2 * table);
  CHECK(bytes_of_piece(read_one(large_spec_of(kRuns - 1).first)) == expected_block(large_spec_of(kRuns - 1), 0));
}

TEST_CASE_METHOD(LongTail, "steady writes cause no early flush, and only one start replays them", "[store]") {
  restart();
  CHECK(store->recovery().replayed_runs == kRuns);
  world.run_for(2s);
  const bool power_cut = GENERATE(false, true);
  CHECK(bytes_read_by([&] { restart(power_cut); }) < (64U << 10));
  CHECK(!store->recovery().records_lost);
  list_last_write();
}

TEST_CASE("an index is built with one small read of each closed segment", "[store]") {
  LargeRuns fixture(20);
  REQUIRE(fixture.store->add_cuts({9, {}, true}));
  const StoreSpace before = *fixture.store->space();
  fixture.stop(GENERATE(false, true));
  delete_index(fixture);
  fixture.count_reads();
  fixture.process.disk().record_operations(true);
  fixture.open();
  const std::vector<std::string> names = fixture.segments();
  for (std::size_t i = 0; i + 1 < names.size(); ++i) CHECK(fixture.reads[names[i]] == 1);
  std::uint64_t bytes = 0;
  for (const std::string& operation : fixture.process.disk().take_operations())
    if (operation.starts_with("read ")) bytes += std::stoull(operation.substr(operation.find('+') + 1));
  CHECK(bytes <= names.size() * (8U << 10) + (32U << 10));
  CHECK(complete(fixture));
  CHECK(fixture.count_in(BlockState::Data) == fixture.count);
  CHECK(fixture.store->space()->run_bytes == before.run_bytes);
}

TEST_CASE("a segment without an intact table of contents is read once", "[store]") {
  const bool is_of_level_17 = GENERATE(true, false);
  LargeRuns fixture(6);
  const std::string name = fixture.segments()[2];
  REQUIRE(fixture.contents_size(name) > 0);
  const std::uint64_t size = fixture.process.disk().content(name)->size();
  fixture.stop(false);
  if (is_of_level_17) {
    rewind_to_level_17(fixture.world, fixture.process.disk());
    REQUIRE(fixture.contents_size(name) == 0);
  } else {
    REQUIRE(fixture.process.disk().flip_bit(name, size - GENERATE(1U, 7U, 12U, 40U), 2));
  }
  delete_index(fixture);
  fixture.count_reads();
  fixture.open();
  // One read is of the table of contents, one finds the end, and one is the walk.
  CHECK(fixture.reads[name] == 3);
  CHECK(complete(fixture));
  CHECK(fixture.count_in(BlockState::Data) == fixture.count);
}

TEST_CASE("tables of contents are no dead bytes, and outlive a start", "[store]") {
  LargeRuns fixture(2);
  while (fixture.count < 100) fixture.append_next();
  fixture.restart();
  std::uint64_t record_bytes = 0;
  for (const std::string& name : fixture.segments()) {
    CHECK((fixture.contents_size(name) > 0 || name == fixture.segments().back()));
    record_bytes += fixture.process.disk().content(name)->size() - fixture.contents_size(name);
  }
  CHECK(fixture.store->space()->stored_bytes == record_bytes);
}

TEST_CASE("a disk that is nearly full, or refuses a table of contents, goes without it", "[store]") {
  LargeRuns fixture(2);
  sim::SimDisk& disk = fixture.process.disk();
  const std::string name = fixture.segments().back();
  if (GENERATE(false, true)) {
    disk.set_capacity(disk.capacity() - disk.space()->free_bytes + (1U << 20));
    fixture.world.run_for(2s);
    (void)fixture.store->is_nearly_full();
  } else {
    disk.set_fault([&](sim::DiskOperation operation, const std::string& file) -> std::optional<Error> {
      const bool is_full = disk.content(name)->size() + 4600 > fixture.options.segment_size;
      if (operation != sim::DiskOperation::Write || file != name || !is_full) return std::nullopt;
      return Error{ErrorCode::NoSpace, "no space left"};
    });
  }
  while (fixture.segments().size() < 3) fixture.append(large_spec_of(fixture.count++), SpaceUse::Reserve);
  CHECK(fixture.contents_size(name) == 0);
  disk.set_fault({});
  fixture.flush();
  fixture.stop(false);
  delete_index(fixture);
  fixture.open();
  CHECK(complete(fixture));
  CHECK(fixture.count_in(BlockState::Data) == fixture.count);
}

TEST_CASE("a table of contents does not bring back a record that a power cut has torn", "[store]") {
  LargeRuns fixture(1);
  const RunSpec torn{.first = 0, .count = blocks_in_run(), .version = {2, 1}, .seed = 77};
  fixture.append(torn);
  while (fixture.segments().size() < 2) fixture.append(large_spec_of(fixture.count++));
  fixture.stop(false);
  sim::SimDisk& disk = fixture.process.disk();
  const std::string name = fixture.segments().front();
  REQUIRE(fixture.contents_size(name) > 0);
  const bool is_table_torn = GENERATE(false, true);
  if (is_table_torn) {
    // One page is gone, with the last records and the prefix of the table. The rows of the table are on the next one.
    std::string content = *disk.content(name);
    const std::size_t begin = fixture.head_of(1) - kPrefixSize;
    const std::size_t size = content.size() - fixture.contents_size(name) + kPrefixSize - begin;
    disk.put(name, content.replace(begin, size, size, '\0'));
  }
  REQUIRE(disk.flip_bit(name, disk.content(name)->find(expected_block(torn, 0)), 0));
  disk.forget_boot_id();
  fixture.open();
  REQUIRE(fixture.store->recovery().discarded_bytes > 0);
  const std::uint64_t kept = fixture.count_in(BlockState::Data);
  REQUIRE((kept < fixture.count) == is_table_torn);
  fixture.stop(false);
  delete_index(fixture);
  fixture.open();
  CHECK(complete(fixture));
  CHECK(fixture.count_in(BlockState::Data) == kept);
  CHECK(fixture.count_in(BlockState::Bad) == 0);
}

TEST_CASE("a damaged head that the table of contents hides is found by all who need the record", "[store]") {
  LargeRuns fixture(4);
  const std::string name = fixture.segments().front();
  fixture.stop(false);
  REQUIRE(fixture.process.disk().flip_bit(name, fixture.head_of(3), 0));
  delete_index(fixture);
  fixture.open();
  CHECK(complete(fixture));
  CHECK(fixture.read_one(large_spec_of(3).first).state == BlockState::Bad);
  const auto is_lost = [](const RunSummary& run) { return run.header.kind == RunKind::Lost; };
  CHECK(std::ranges::count_if(fixture.list(Range{0}).runs, is_lost) == 1);
  CHECK(std::ranges::count_if(sim::run(fixture.world, fixture.store->list_all(0, 100))->runs, is_lost) == 1);

  for (std::uint64_t i = 0; i < 14; ++i)
    if (i != 3) fixture.append(large_spec_of(i));
  fixture.compact();
  CHECK(fixture.segments().front() == name);
  fixture.append(large_spec_of(3));
  fixture.compact();
  CHECK(fixture.segments().front() != name);
  CHECK(fixture.count_in(BlockState::Data) == fixture.count);
}

TEST_CASE("a listing finds what a damaged place held without a walk over the index", "[store]") {
  LargeRuns fixture(1);
  CutList cuts;
  cuts.add({1, 100});
  REQUIRE(fixture.store->add_cuts({9, cuts, false}));
  fixture.append_next();
  while (fixture.segments().size() < 2) fixture.append_next();
  for (InodeNumber inode = 10; inode < 300; ++inode) fixture.append({.inode = inode, .version = {1, 1}});
  fixture.flush();
  fixture.restart();
  const std::uint64_t end = fixture.head_of(1);
  for (std::uint64_t at = fixture.head_of(0); at <= end; at += 4)
    REQUIRE(fixture.process.disk().flip_bit(fixture.segments().front(), at, 0));
  const std::uint64_t before = fixture.process.kv().blocking_reads();
  const Listed listed = *sim::run(fixture.world, fixture.store->list(Range{0}, {}, 0, 2));
  REQUIRE(listed.runs.size() == 2);
  CHECK(listed.runs[0].header.kind == RunKind::Lost);
  CHECK(listed.runs[1].header.kind == RunKind::Lost);
  REQUIRE(listed.cuts.size() == 1);
  CHECK(listed.cuts[0].cuts == cuts);
  CHECK(fixture.process.kv().blocking_reads() - before < 30);
}

TEST_CASE("an interrupted start goes on building the index, and forgets no loss", "[store]") {
  enum class Loss { None, Head, Segment };
  const Loss loss = GENERATE(Loss::None, Loss::Head, Loss::Segment);
  const bool is_deleted = GENERATE(false, true);
  const StepsOfThreeSegments steps;
  bool has_opened = false;
  for (int events = 1; !has_opened; events += 7) {
    CAPTURE(loss, is_deleted, events);
    LargeRuns fixture(12, static_cast<std::uint64_t>(events));
    const std::uint64_t run_bytes = fixture.store->space()->run_bytes;
    fixture.store->superblock().index_damaged = !is_deleted;
    REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
    fixture.stop(false);
    if (is_deleted) delete_index(fixture);
    sim::SimDisk& disk = fixture.process.disk();
    const std::string first = fixture.segments().front();
    if (loss == Loss::Head) {
      REQUIRE(disk.flip_bit(first, fixture.head_of(3), 0));
      REQUIRE(disk.flip_bit(first, disk.content(first)->size() - 1, 0));
    } else if (loss == Loss::Segment) {
      REQUIRE(disk.remove_now(fixture.segments()[1]));
      REQUIRE(sim::run(fixture.world, disk.sync_directory("segments")));
    }
    const std::vector<std::string> names = fixture.segments();
    fixture.count_reads();
    int left = events;
    has_opened = fixture.open_until([&] { return left-- <= 0; });
    const bool was_far = fixture.reads.contains(names[7]);
    fixture.stop(events % 2 == 0);
    fixture.count_reads();
    fixture.open();
    if (was_far) CHECK_FALSE(fixture.reads.contains(names[5]));
    REQUIRE(complete(fixture) == (loss == Loss::None));
    REQUIRE(fixture.count_in(BlockState::Bad) == 0);
    if (loss == Loss::None) REQUIRE(fixture.count_in(BlockState::Data) == fixture.count);
    if (loss == Loss::None) CHECK(fixture.store->space()->run_bytes == run_bytes);
  }
}

TEST_CASE("an index that a start has left half built names no segment that is lost afterwards", "[store]") {
  const bool is_of_level_17 = GENERATE(true, false);
  const StepsOfThreeSegments steps;
  bool has_opened = false;
  for (int events = 1; !has_opened; events += 5) {
    CAPTURE(is_of_level_17, events);
    LargeRuns fixture(5);
    // A cut goes into the index at once, so that is flushed in the newest segments, where no progress is saved.
    protocol::CutRecord cut{.inode = 1000, .cuts = {}};
    cut.cuts.add({1, 1});
    for (; fixture.segments().size() < 8; ++cut.inode) {
      fixture.append_next();
      REQUIRE(fixture.store->add_cuts(cut));
    }
    fixture.flush();
    REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
    fixture.options.index_flush_size = 1;
    fixture.stop(false);
    if (is_of_level_17) rewind_to_level_17(fixture.world, fixture.process.disk());
    delete_index(fixture);
    int left = events;
    has_opened = fixture.open_until([&] { return left-- <= 0; });
    fixture.stop(false);
    REQUIRE(fixture.process.disk().remove_now(fixture.segments()[5]));
    fixture.open();
    REQUIRE(fixture.count_in(BlockState::Bad) == 0);
    REQUIRE(fixture.count_in(BlockState::Absent) > 0);
  }
}

TEST_CASE("a segment that is put back is taken in, and not deleted", "[store]") {
  const StepsOfThreeSegments steps;
  bool has_opened = false;
  for (int events = 1; !has_opened; events += 5) {
    CAPTURE(events);
    LargeRuns fixture(8);
    fixture.stop(false);
    delete_index(fixture);
    const std::string name = fixture.segments()[1];
    const std::string content = *fixture.process.disk().content(name);
    REQUIRE(fixture.process.disk().remove_now(name));
    int left = events;
    has_opened = fixture.open_until([&] { return left-- <= 0; });
    fixture.stop(false);
    fixture.process.disk().put(name, content);
    fixture.open();
    REQUIRE(fixture.count_in(BlockState::Data) == fixture.count);
  }
}

TEST_CASE("a listing of heads takes one small read of each closed segment", "[store]") {
  LargeRuns fixture(6);
  const std::vector<RunSummary> walked = fixture.list(Range{0}).runs;
  const std::uint32_t page = GENERATE(1000U, 5U);
  fixture.process.disk().record_operations(true);
  std::vector<RunSummary> runs;
  for (Listed listed; !listed.end;) {
    listed = *sim::run(fixture.world, fixture.store->list_heads(Range{0}, {}, listed.cursor, page, 0));
    runs.insert(runs.end(), listed.runs.begin(), listed.runs.end());
  }
  const auto is_same = [](const RunSummary& a, const RunSummary& b) { return pack(a.header) == pack(b.header); };
  CHECK(runs.size() == fixture.count);
  CHECK(std::ranges::equal(runs, walked, is_same));
  for (const std::string& operation : fixture.process.disk().take_operations())
    if (operation.starts_with("read ")) CHECK(std::stoull(operation.substr(operation.find('+') + 1)) <= 8U << 10);
}

TEST_CASE("a table of contents gives back the heads, to its own store and at its own place", "[store]") {
  sim::SimRandom random(GENERATE(range(1U, 9U)));
  const Generation generation{1, 2};
  ContentsWriter writer;
  std::vector<std::string> heads;
  Position end = position_of(5, 0);
  for (int i = 0; i < 50; ++i) {
    const std::string meta(text_of(filled(random.below(3) * 300, random.below(2))));
    const auto type = static_cast<RecordType>(random.between(1, 7));
    heads.push_back(encode_head(type, end, meta, {}, static_cast<std::uint32_t>(random.between(40'000, 50'000))));
    writer.add(heads.back());
    end += decode_prefix(bytes_of(heads.back()), end)->record_size();
  }
  const Buffer record = Buffer::copy_of(bytes_of(writer.encode(generation, end).value()));
  CHECK_FALSE(ContentsReader::open(record, {1, 3}, end));
  CHECK_FALSE(ContentsReader::open(record, generation, end + position_of(1, 0)));
  ContentsReader reader = ContentsReader::open(record, generation, end).value();
  for (const std::string& head : heads) {
    REQUIRE(reader.next());
    const RecordPrefix written = decode_prefix(bytes_of(head), reader.prefix().position).value();
    CHECK(reader.prefix().type == written.type);
    CHECK(reader.prefix().data_size == written.data_size);
    CHECK((text_of(reader.head()).substr(kPrefixSize) == head.substr(kPrefixSize)));
  }
  CHECK_FALSE(reader.next());
}

TEST_CASE("a table of contents has the bytes that stores have", "[store]") {
  ContentsWriter writer;
  for (const char* const meta : {"abcd", "abxd"}) writer.add(encode_head(RecordType::Run, 0, meta, {}, 0x1000));
  const std::string record = writer.encode({1, 2}, position_of(5, 0x2070)).value();
  using namespace std::string_literals;
  CHECK(record.substr(kPrefixSize, 23) == "\2\0\1\4\10\1\20\2\0\0\4abcd\2\14\0\2\1x\1\0"s);
  CHECK(checksum64(bytes_of(record)) == 0xe71073e5221f60b7);
}

}  // namespace mendfs::store::test::recovery_test
