// What a rebuild asks of the disks on both sides.
#include <catch2/catch.hpp>
#include <optional>
#include <string>

#include "base/release.h"
#include "dataserver/replication/repair/range_pull.h"
#include "tests/unit/dataserver/rebuild/rebuild_fixture.h"

namespace mendfs::test::hard_disk_test {

/// Server 1 begins empty, and has to fetch 64 MiB from server 0.
struct LargeRebuild {
  static constexpr std::uint64_t kRuns = 64;
  static std::uint64_t blocks_in_run() { return test_blocks_in(1U << 20); }

  LargeRebuild() {
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    const std::string bytes(blocks_in_run() * test_block_size(), 'x');
    for (std::uint64_t run = 0; run < kRuns; ++run) REQUIRE(ring.write(10, 3 * run * blocks_in_run(), bytes).ok());
    wipe(ring, 1);
    ring.start(1, false);
    ring.process(0).disk().set_fault([this](sim::DiskOperation operation, const std::string& name) {
      if (operation == sim::DiskOperation::Read && name.ends_with(".segment")) ++reads;
      return std::optional<Error>();
    });
    ring.process(0).disk().set_latency(20ms, 20ms);
    REQUIRE(ring.world.run_until([&] { return ring.server(1).replica && fetched_runs() > 0; }));
  }
  std::uint64_t fetched_runs() { return ring.server(1).store->block_count(Range{0}) / blocks_in_run(); }

  std::uint64_t reads = 0;
  Ring ring;
};

TEST_CASE_METHOD(LargeRebuild, "a rebuild that outruns its disk lets a flush of the index end", "[rebuild]") {
  ring.process(1).disk().set_latency(40ms, 40ms);
  REQUIRE(sim::run(ring.world, ring.server(1).store->flush_index()).ok());
  CHECK(fetched_runs() < kRuns);
  REQUIRE(ring.until_complete(1));
  CHECK(fetched_runs() == kRuns);
}

TEST_CASE_METHOD(LargeRebuild, "a rebuild takes two reads for a large record, and few for its listing", "[rebuild]") {
  REQUIRE(ring.until_complete(1));
  CHECK(reads >= kRuns);
  CHECK(reads < kRuns * 5 / 2);
}

TEST_CASE("a pull reads the cold index of neither side on the loop", "[rebuild]") {
  constexpr InodeNumber kFiles = 200;
  Ring ring;
  REQUIRE(ring.become_ready());
  write_files(ring, kFiles, 1);
  for (const Slot slot : {0, 1}) {
    REQUIRE(sim::run(ring.world, ring.server(slot).store->flush_index()).ok());
    ring.kill(slot);
    ring.start(slot);
  }
  REQUIRE(ring.become_ready());
  using replication::RangePull;
  RangePull pull(ring.server(1).replica->node(), Range{0}, 0, {}, RangePull::Unverifiable::MarkLost);
  REQUIRE(sim::run(ring.world, pull.step()).ok());
  CHECK(pull.blocks_listed() == kFiles);
  for (const Slot slot : {0, 1}) CHECK(ring.process(slot).kv().blocking_reads() < kFiles / 10);
}

}  // namespace mendfs::test::hard_disk_test
