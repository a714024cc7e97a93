// Files whose bytes are under another number now (docs/decisions/0026-data-numbers.md).
#include <catch2/catch.hpp>

#include "dataserver/replication/repair/range_pull.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test::moved_test {
namespace {

constexpr InodeNumber kFile = 5;
constexpr Range kRange{0};  // slots 0 and 1 to begin with

CutRecord moved() { return {kFile, {}, true, {8, layout_of(3)}}; }

void record_move(Ring& ring, Slot slot) {
  std::vector<CutRecord> records;
  records.push_back(moved());
  REQUIRE(sim::run(ring.world, ring.server(slot).replica->record_cuts(std::move(records))).ok());
}

DataPlace place_at(Ring& ring, Slot slot) { return ring.server(slot).store->cuts(kFile)->moved_to; }

}  // namespace

TEST_CASE("whoever asks for a number that was moved is sent to the file's inode", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  const std::string bytes = filled(test_block_size(), 'a');
  WriteRequest synced = ring.write_request(ring.file(kFile), 0, bytes);
  synced.durable = true;
  const auto written = sim::run(ring.world, ring.send(std::move(synced), bytes, ring.soon()));
  REQUIRE(written.ok());
  record_move(ring, 0);
  const auto call = [&](auto request) {
    std::vector<Buffer> data;
    return sim::run(ring.world, ring.channel(0).call(std::move(request), std::move(data), ring.soon()));
  };
  const FileRef file = ring.file(kFile);
  CHECK(ring.write(kFile, 0, bytes).code() == ErrorCode::Stale);
  CHECK(ring.read(0, kFile, 0).code() == ErrorCode::Stale);
  CHECK(call(MapRequest{file, 0}).code() == ErrorCode::Stale);
  CHECK(call(RepairRequest{file, {test_run(0, 1)}}).code() == ErrorCode::Stale);
  AuditRequest audit;
  audit.files.push_back({file, {test_run(0, 1)}});
  CHECK_FALSE(call(std::move(audit))->reply.files.front().is_known);
  // It is not taken, so the client sends it as an ordinary write.
  const WriteRequest write = ring.write_request(file, 0, bytes);
  DirectWriteRequest direct;
  direct.id = write.id;
  direct.file = file;
  direct.ranges.push_back({kRange, written->reply.next, write.parts});
  std::vector<Buffer> data;
  data.push_back(Buffer::copy_of(bytes_of(bytes)));
  const auto taken = sim::run(ring.world, ring.channel(0).call(std::move(direct), std::move(data), ring.soon()));
  REQUIRE(taken.ok());
  CHECK(taken->reply.stored.empty());
  // Where the data ends is asked under the new number.
  CHECK(ring.server(0).replica->extents({file}).code() == ErrorCode::Stale);
}

TEST_CASE("a file that is moved while somebody asks where it has data does not look empty", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  std::size_t stale_count = 0;
  for (InodeNumber inode = 100; inode < 200; ++inode) {
    REQUIRE(ring.write(inode, 0, filled(test_block_size(), 'a')).ok());
    std::optional<Result<Answer<MapRequest>>> answer;
    Scope scope;
    MapRequest request{ring.file(inode), 0};
    scope.spawn(sim::detail::keep_result(ring.channel(0).call(std::move(request), std::vector<Buffer>(), ring.soon()),
                                         &answer));
    ring.world.run_for(std::chrono::microseconds(20 * (inode - 100)));
    REQUIRE(ring.server(0).store->add_cuts({inode, {}, true, {inode + 1000, layout_of(3)}}));
    ring.world.run_until([&] { return answer.has_value(); }, std::chrono::seconds(10));
    REQUIRE(answer);
    stale_count += answer->code() == ErrorCode::Stale ? 1 : 0;
    if (!answer->ok()) continue;
    const auto is_of_file = [](const RangeMap& map) { return map.range == kRange; };
    const std::vector<RangeMap>& ranges = (*answer)->reply.ranges;
    const auto map = std::find_if(ranges.begin(), ranges.end(), is_of_file);
    REQUIRE(map != ranges.end());
    CHECK(map->data.size() == 1);
  }
  CHECK(stale_count > 0);
}

TEST_CASE("another holder learns where the bytes of a file are now", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, filled(test_block_size(), 'a')).ok());
  record_move(ring, 0);
  SECTION("when it fetches all there is") {
    // Before, it has heard of the deletion alone.
    REQUIRE(ring.server(1).store->add_cuts({kFile, {}, true}));
    replication::RangePull pull(ring.server(1).replica->node(), kRange, 0, {},
                                replication::RangePull::Unverifiable::MarkLost);
    for (bool at_end = false; !at_end;) at_end = sim::run(ring.world, pull.step()).value();
  }
  SECTION("when it repairs a block") {
    RepairRequest repair;
    repair.file = ring.file(kFile);
    repair.blocks.push_back(test_run(0, 1));
    REQUIRE(sim::run(ring.world, ring.channel(1).call(repair, std::vector<Buffer>(), ring.soon())).ok());
  }
  CHECK(place_at(ring, 1) == moved().moved_to);
  CHECK(ring.read(1, kFile, 0).code() == ErrorCode::Stale);
}

TEST_CASE("nothing is written anew of a file that is gone", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  const std::string bytes = filled(test_block_size(), 'a');
  REQUIRE(ring.write(kFile, 0, bytes).ok());
  RunSummary newer;
  newer.header = sim::run(ring.world, ring.server(0).store->fetch(kFile, test_run(0, 1)))->runs.front().header;
  newer.header.version.count += 10;
  if (GENERATE(false, true)) {
    record_move(ring, 0);
  } else {
    REQUIRE(ring.server(0).store->add_cuts({kFile, {}, true}));
  }
  WriteAnewRequest request;
  request.lists = ring.lists.newest();
  request.range = kRange;
  request.runs.push_back(std::move(newer));
  Caller holder;
  holder.role = Role::Dataserver;
  holder.from_slot = 1;
  CHECK(sim::run(ring.world, ring.server(0).replica->serve(request, Buffer(), holder)).ok());
}

}  // namespace mendfs::test::moved_test
