#include "dataserver/store/defragmenter.h"

#include <array>
#include <set>

#include "dataserver/store/format/coalesced_reads.h"
#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test::defragmenter_test {

constexpr InodeNumber kFile = 7;
constexpr std::uint32_t kBlocks = 1024;
constexpr std::uint32_t kBlocksInRecord = 256;
constexpr std::uint32_t kOverwriteEvery = 20;

/// Has the first stripe of a file, and knows what it should read as.
class StripeFixture : public StoreFixture {
 public:
  explicit StripeFixture(std::uint64_t seed = 1, std::uint32_t stripe_blocks = kBlocks)
      : StoreFixture(seed), step_(3, stripe_blocks) {
    store.reset();
    options.segment_size = std::uint64_t{2} * kBlocks * test_block_size();
    options.reserve_size = 4 * options.segment_size;
    open();
    for (std::uint32_t first = 0; first < kBlocks; first += kBlocksInRecord) write(first, kBlocksInRecord);
  }

  void write(std::uint32_t first, std::uint32_t count) {
    ++writes_;
    Run run = make_run({.inode = kFile, .count = count, .version = {1, writes_}, .seed = writes_});
    run.header.layout.stripe_blocks = step_.stripe_blocks();
    run.header.blocks = blocks(first, count);
    REQUIRE(store->append({&run, 1}, SpaceUse::Normal));
    expected_.replace(std::size_t{first} * test_block_size(), run.data.size(), text_of(run.data));
  }
  void cut(std::uint32_t count) {
    expected_.resize(std::size_t{count} * test_block_size());
    CutList cuts;
    cuts.add({1, expected_.size()});
    REQUIRE(store->add_cuts({kFile, cuts, false}));
  }
  /// Another file is written between two overwrites, so these lie far apart.
  void scatter(std::uint32_t every = kOverwriteEvery) {
    for (std::uint32_t block = 5; block < kBlocks; block += every) {
      write(block, 1);
      append({.inode = 9, .first = 96 * writes_, .count = 32, .version = {1, writes_}});
    }
    sync();
    // Otherwise the idle store does this later, and the log grows without a rewrite.
    REQUIRE(sim::run(world, store->shorten_tail()));
  }

  BlockRun blocks(std::uint32_t first = 0, std::uint32_t count = kBlocks) const {
    return {step_.block_at(0, first), step_, count};
  }
  std::vector<ReadPiece> pieces() {
    Result<std::vector<ReadPiece>> read = sim::run(world, store->read(kFile, blocks(), ReadWhat::VerifiedData));
    REQUIRE(read);
    return std::move(*read);
  }
  /// Compares all bytes, and returns how many requests that took.
  std::size_t check_read() {
    std::size_t requests = 0;
    on_read([&] { ++requests; });
    std::string bytes;
    for (const ReadPiece& piece : pieces()) bytes += bytes_of_piece(piece);
    process.disk().set_fault({});
    CHECK((bytes == expected_));
    return requests;
  }
  void on_read(std::function<void()> note) {
    process.disk().set_fault([note = std::move(note)](sim::DiskOperation operation, const std::string&) {
      if (operation == sim::DiskOperation::Read) note();
      return std::optional<Error>();
    });
  }
  /// Stops while the defragmenter has read a part of the stripe.
  void run_until_read(std::size_t requests) {
    std::size_t count = 0;
    on_read([&] { ++count; });
    REQUIRE(world.run_until([&] { return count >= requests; }));
    process.disk().set_fault({});
  }
  bool stays_unwritten(Duration time) {
    const Position end = store->position();
    world.run_for(time);
    return store->position() == end;
  }

 private:
  Striping step_;
  std::uint64_t writes_ = 0;
  std::string expected_ = std::string(std::size_t{kBlocks} * test_block_size(), '\0');
};

std::vector<Version> versions_of(const std::vector<ReadPiece>& pieces) {
  std::vector<Version> versions;
  for (const ReadPiece& piece : pieces) versions.insert(versions.end(), piece.blocks.count, piece.version);
  return versions;
}

TEST_CASE("a stripe that was overwritten here and there takes one request for each segment again", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  const std::vector<Version> versions = versions_of(fixture.pieces());
  CHECK(fixture.check_read() >= kBlocks / kOverwriteEvery);
  fixture.world.run_for(30s);
  CHECK(fixture.check_read() <= 2);
  CHECK(versions_of(fixture.pieces()) == versions);
  CHECK(fixture.stays_unwritten(2h));
}

TEST_CASE("overwrites alone have a stripe defragmented", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  fixture.world.run_for(30s);
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("after a restart, a read has a stripe defragmented", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  fixture.restart();
  CHECK(fixture.check_read() > 2);
  fixture.world.run_for(30s);
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("a few overwrites, and files without stripes, cause no rewrite", "[defragment]") {
  const bool has_stripes = GENERATE(false, true);
  StripeFixture fixture(1, has_stripes ? kBlocks : 1);
  fixture.scatter(has_stripes ? 100 : kOverwriteEvery);
  fixture.check_read();
  CHECK(fixture.stays_unwritten(1min));
}

TEST_CASE("a stripe is defragmented once in an hour at most", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  fixture.world.run_for(30s);
  fixture.scatter();
  fixture.world.run_for(50min);
  CHECK(fixture.check_read() > 2);
  fixture.world.run_for(11min);
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("beside clients that never pause, defragmenting goes on with few requests at a time", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  const Position end = fixture.store->position();
  std::size_t requests = 0;
  fixture.on_read([&] { ++requests; });
  for (int i = 0; i < 1200 && fixture.store->position() == end; ++i) {
    if (i % 30 == 0) requests = 0;
    fixture.store->clients().record();
    fixture.world.run_for(50ms);
    REQUIRE(requests <= 20);
  }
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("a disk that is about full is not defragmented", "[defragment]") {
  StripeFixture fixture;
  fixture.scatter();
  fixture.world.run_for(5s);
  sim::SimDisk& disk = fixture.process.disk();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes + fixture.options.reserve_size);
  CHECK(fixture.stays_unwritten(1min));
}

TEST_CASE("a stripe with damage is defragmented only after its repair", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  REQUIRE(sim::run(fixture.world, fixture.store->damage(kFile, fixture.blocks(700, 1), DamageMode::Flip, 1)));
  CHECK(fixture.stays_unwritten(1min));
  fixture.write(700, 1);
  fixture.world.run_for(30s);
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("runs that are given up while they are defragmented do not come back", "[defragment]") {
  StripeFixture fixture;
  fixture.scatter();
  fixture.process.disk().set_latency(8ms, 8ms, sim::Serving::InTurn);
  fixture.run_until_read(3);
  std::string cursor;
  do {
    const Result<RemovedRuns> removed = sim::run(fixture.world, fixture.store->remove_runs({Range{0}}, cursor));
    REQUIRE(removed);
    cursor = removed->cursor;
  } while (!cursor.empty());
  fixture.world.run_for(30s);
  CHECK(fixture.store->block_count(Range{0}) == 0);
}

TEST_CASE("a stripe that is cut while it is read is defragmented later", "[defragment]") {
  const SmallBlocks small_blocks;
  StripeFixture fixture;
  fixture.scatter();
  fixture.process.disk().set_latency(50ms, 50ms, sim::Serving::InTurn);
  fixture.run_until_read(3);
  fixture.cut(900);
  fixture.world.run_for(1min);
  CHECK(fixture.check_read() <= 2);
}

TEST_CASE("a listing names each block of a stripe that is defragmented meanwhile", "[defragment]") {
  StripeFixture fixture;
  fixture.scatter();
  std::set<BlockIndex> listed;
  Listed page;
  for (int pages = 0; !page.end; ++pages) {
    if (pages == 2) fixture.world.run_for(30s);
    Result<Listed> next = sim::run(fixture.world, fixture.store->list(Range{0}, {}, page.cursor, 3));
    REQUIRE(next);
    page = std::move(*next);
    for (const RunSummary& run : page.runs)
      for (std::uint32_t i = 0; run.header.inode == kFile && i < run.header.blocks.count; ++i)
        listed.insert(run.header.blocks.at(i));
  }
  CHECK(listed.size() == kBlocks);
}

TEST_CASE("a power cut just after a stripe was defragmented loses nothing", "[defragment]") {
  const std::uint64_t seed = GENERATE(range(1, 13));
  StripeFixture fixture(seed);
  fixture.scatter();
  const Position end = fixture.store->position();
  REQUIRE(fixture.world.run_until([&] { return fixture.store->position() != end; }));
  fixture.world.run_for(seed % 3 * 600ms);
  fixture.restart(true);
  CHECK_FALSE(fixture.store->recovery().records_lost);
  fixture.check_read();
}

TEST_CASE("extents that lie close together in one file take one request", "[coalesce]") {
  StoreFixture fixture;
  const std::array<std::string, 2> contents{std::string(text_of(filled(100'000, 1))), "a short file"};
  std::vector<std::shared_ptr<File>> files;
  for (const std::string& content : contents) {
    const std::string name = std::to_string(files.size());
    fixture.process.disk().put(name, content);
    files.push_back(std::move(*fixture.process.disk().open(name, OpenMode::Existing)));
  }
  const std::vector<Extent> wanted{{files[0], 90'000, 10}, {files[1], 2, 100}, {files[0], 4000, 500},
                                   {files[0], 0, 4200},    {files[0], 100, 1}, {files[1], 50, 4}};
  const CoalescedReads reads(wanted);
  REQUIRE(reads.requests().size() == 3);
  CHECK(reads.requests()[0].offset == 0);
  CHECK(reads.requests()[0].size == 4500);
  CHECK(reads.requests()[1].offset == 90'000);
  std::vector<Buffer> answers;
  for (const Extent& request : reads.requests())
    answers.push_back(*request.file->read_now(request.offset, request.size));
  const std::vector<Buffer> parts = reads.split(answers);
  REQUIRE(parts.size() == wanted.size());
  for (std::size_t i = 0; i < wanted.size(); ++i)
    CHECK(text_of(parts[i]) == text_of(*wanted[i].file->read_now(wanted[i].offset, wanted[i].size)));
}

}  // namespace mendfs::store::test::defragmenter_test
