// The source of a rebuild changes between its answer to a listing and the fetch of what it has listed.
#include <catch2/catch.hpp>
#include <optional>

#include "dataserver/replication/repair/range_pull.h"
#include "tests/unit/dataserver/rebuild/rebuild_fixture.h"

namespace mendfs::test {
namespace {

/// An emptied server 1 that has the listing of server 0, and whose fetch is on its way.
struct ListedPull {
  ListedPull() {
    REQUIRE(ring.become_ready());
    write_files(ring, 1, 12);
    wipe(ring, 1);
    ring.start(1, false);
    REQUIRE(ring.become_ready());
    pull.emplace(ring.server(1).replica->node(), Range{0}, 0, Version{},
                 replication::RangePull::Unverifiable::MarkLost);
    scope.spawn(sim::detail::keep_result(pull->step(), &at_end));
    REQUIRE(ring.world.run_until([&] { return pull->source_was_complete(); }));
    REQUIRE(pull->blocks_pulled() == 0);
  }
  void finish() {
    REQUIRE(ring.world.run_until([&] { return at_end.has_value(); }));
    REQUIRE(at_end->ok());
  }

  Ring ring;
  std::optional<replication::RangePull> pull;
  std::optional<Result<bool>> at_end;
  Scope scope;
};

TEST_CASE_METHOD(ListedPull, "blocks that are cut off before they are fetched do not read as zeros", "[rebuild]") {
  CutRecord record;
  record.inode = 10;
  record.cuts.add({1, test_offset(3) + test_block_size()});
  REQUIRE(ring.server(0).store->add_cuts(record).ok());
  finish();
  CHECK(pull->source_was_complete());
  CHECK(pull->blocks_pulled() == 2);
  CHECK(ring.server(1).store->cuts(10)->cuts == record.cuts);
  CHECK(ring.read(1, 10, 9).code() == ErrorCode::Stale);
}

TEST_CASE_METHOD(ListedPull, "a source that is not complete any more when it is fetched from does not count",
                 "[rebuild]") {
  ring.server(0).store->superblock().range_state(Range{0})->complete = false;
  finish();
  CHECK_FALSE(pull->source_was_complete());
}

}  // namespace
}  // namespace mendfs::test
