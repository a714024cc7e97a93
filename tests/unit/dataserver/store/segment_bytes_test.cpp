#include "dataserver/store/segment_bytes.h"

#include <algorithm>

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test::segment_bytes_test {
namespace {

constexpr std::uint64_t kRuns = 40;
/// The blocks of as many runs at most have a part of their record in one page.
constexpr std::uint64_t kRunsInPage = 8;

RunSpec spec_of(std::uint64_t number) { return {.first = 3 * number, .version = {1, number + 1}, .seed = number}; }

void fill(StoreFixture& fixture) {
  for (std::uint64_t i = 0; i < kRuns; ++i) fixture.append(spec_of(i));
  fixture.sync();
}

/// The blocks that are not good; each that is served must be what was written.
std::vector<std::uint64_t> find_bad(StoreFixture& fixture) {
  std::vector<std::uint64_t> bad;
  for (std::uint64_t i = 0; i < kRuns; ++i) {
    const ReadPiece piece = fixture.read_one(3 * i);
    if (piece.state != BlockState::Data) bad.push_back(i);
    if (piece.state == BlockState::Data) REQUIRE(bytes_of_piece(piece) == expected_block(spec_of(i), 0));
  }
  return bad;
}

TEST_CASE("a place that cannot be read costs the blocks in it, and these can be mended", "[store]") {
  StoreFixture fixture;
  fill(fixture);
  fixture.flush();
  fixture.process.disk().make_unreadable(fixture.segments().front(), 10'000);
  const std::vector<std::uint64_t> bad = find_bad(fixture);
  CHECK(!bad.empty());
  CHECK(bad.size() <= kRunsInPage);
  for (const std::uint64_t number : bad) CHECK(fixture.read_one(3 * number).state == BlockState::Bad);
  // A rebuild elsewhere learns of all of them, and a scrub too.
  CHECK(fixture.list(Range{0}).runs.size() == kRuns);
  CHECK_FALSE(fixture.list(Range{0}).damaged);

  for (const std::uint64_t number : bad) fixture.append(spec_of(number), SpaceUse::Reserve);
  CHECK(find_bad(fixture).empty());
  fixture.sync();
  fixture.restart(true);
  CHECK(find_bad(fixture).empty());
}

TEST_CASE("what is written over a border of two pages that cannot be read needs both", "[store]") {
  StoreFixture fixture;
  const std::shared_ptr<File> file = std::move(*fixture.process.disk().open("bad", OpenMode::CreateNew));
  const std::vector<std::byte> pages(3 * 4096);
  const std::array<ByteView, 1> all{ByteView(pages)};
  REQUIRE(file->write(0, all));
  fixture.process.disk().make_unreadable("bad", 0);
  fixture.process.disk().make_unreadable("bad", 4096);
  const std::array<ByteView, 1> record{ByteView(pages).first(48)};
  REQUIRE_FALSE(file->write(4096 - 24, record));
  REQUIRE(sim::run(fixture.world, make_writable(file, 4096 - 24, 48)));
  CHECK(file->write(4096 - 24, record));
}

TEST_CASE("of a long run one place that cannot be read costs a few blocks", "[store]") {
  StoreFixture fixture;
  const RunSpec spec{.count = 100, .version = {1, 1}, .seed = 5};
  fixture.append(spec);
  fixture.process.disk().make_unreadable(fixture.segments().front(), 30'000);
  std::uint32_t good = 0;
  for (const ReadPiece& piece : fixture.read(0, 100))
    if (piece.state == BlockState::Data) good += piece.blocks.count;
  CHECK(good >= 100 - 9);
  CHECK(good < 100);
}

TEST_CASE("compaction gets past a place that cannot be read", "[store]") {
  StoreFixture fixture;
  fill(fixture);
  // Runs of one long record, of which only the last is still current, and some to begin another segment.
  fixture.append({.first = 1, .count = 60, .version = {2, 1}, .seed = 1});
  fixture.append({.first = 1, .count = 59, .version = {2, 2}, .seed = 2});
  const std::string name = fixture.segments().front();
  REQUIRE(fixture.segments().size() > 1);
  fixture.process.disk().make_unreadable(name, 10'000);
  const std::vector<std::uint64_t> bad = find_bad(fixture);
  for (std::uint64_t i = 0; i < kRuns; ++i)
    if (i % 10 != 0 || std::find(bad.begin(), bad.end(), i) != bad.end()) fixture.append(spec_of(i), SpaceUse::Reserve);
  fixture.compact();
  CHECK(find_bad(fixture).empty());
  const std::vector<std::string> left = fixture.segments();
  CHECK(std::find(left.begin(), left.end(), name) == left.end());
}

TEST_CASE("a store opens with a page of a segment that cannot be read, wherever it is", "[store]") {
  const bool flushed = GENERATE(false, true);
  const bool power_cut = GENERATE(false, true);
  const std::uint64_t offset = GENERATE(range(0, 28'000, 4096));
  CAPTURE(flushed, power_cut, offset);
  StoreFixture fixture(offset + 1);
  fixture.store->superblock().ranges.push_back({Range{0}, true, 0});
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  fill(fixture);
  if (flushed) fixture.flush();
  fixture.stop(power_cut);
  fixture.process.disk().make_unreadable(fixture.segments().front(), offset);
  fixture.open();
  const std::vector<std::uint64_t> bad = find_bad(fixture);
  CHECK(bad.size() <= kRunsInPage);
  // Either the store knows that they are bad, or that it does not know all.
  const RangeState range_state = *fixture.store->superblock().range_state(Range{0});
  const bool knows_all = range_state.complete && !range_state.behind;
  for (const std::uint64_t number : bad) CHECK((!knows_all || fixture.read_one(3 * number).state == BlockState::Bad));

  fixture.append({.first = 3 * kRuns, .version = {3, 1}});
  fixture.restart();
  CHECK_FALSE(fixture.store->recovery().records_lost);
  CHECK(find_bad(fixture) == bad);
}

TEST_CASE("one superblock file that cannot be read is no loss", "[store]") {
  StoreFixture fixture;
  const Generation generation = fixture.store->generation();
  fixture.stop(false);
  fixture.process.disk().make_unreadable("superblock.1", 0);
  fixture.open();
  CHECK(fixture.store->generation() == generation);
}

TEST_CASE("a disk that has failed altogether is an error, not damage", "[store]") {
  StoreFixture fixture;
  fill(fixture);
  fixture.process.disk().set_fault([](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    const bool is_cached = operation == sim::DiskOperation::Open || operation == sim::DiskOperation::Write;
    if (is_cached) return std::nullopt;
    return Error{ErrorCode::Io, name + ": Input/output error"};
  });
  const auto read = sim::run(fixture.world, fixture.store->read(7, test_run(0, 1), ReadWhat::VerifiedData));
  CHECK(read.code() == ErrorCode::Io);
  const auto fetched = sim::run(fixture.world, fixture.store->fetch(7, test_run(0, 1)));
  CHECK(fetched.code() == ErrorCode::Io);
}

}  // namespace
}  // namespace mendfs::store::test::segment_bytes_test
