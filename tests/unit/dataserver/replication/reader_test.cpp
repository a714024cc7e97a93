#include "dataserver/replication/reader.h"

#include <catch2/catch.hpp>

#include "block/checksum.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test {

TEST_CASE("each holder says where data is", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(100, 3, filled(2 * test_block_size(), 'a')).ok());
  const auto ask = [&ring](Slot slot) {
    MapRequest request{ring.file(100), 0};
    Result<Answer<MapRequest>> answer =
        sim::run(ring.world, ring.channel(slot).call(std::move(request), std::vector<Buffer>(), ring.soon()));
    REQUIRE(answer.ok());
    return answer->reply.ranges;
  };
  for (const Slot slot : {0u, 1u}) {
    const std::vector<RangeMap> ranges = ask(slot);
    REQUIRE(ranges.size() == ring.settings.copy_count);
    for (const RangeMap& map : ranges) {
      CHECK(map.data == (map.range == Range{0} ? std::vector<BlockRun>{test_run(3, 2)} : std::vector<BlockRun>()));
      CHECK(map.known_until == RangeMap::kAll);
    }
  }
}

TEST_CASE("a store without a free byte serves a file whose truncation it cannot record", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'a')).ok());
  ring.process(0).disk().set_capacity(0);
  const std::string expected = filled(test_block_size() + 10, 'a') + std::string(test_block_size() - 10, '\0');
  for (const ReadMode mode : {ReadMode::Data, ReadMode::Digest}) {
    ReadRequest read;
    read.file = ring.file(5);
    read.file.cuts.add({1, test_offset(3) + 10});
    read.parts.push_back({mode, test_run(0, 3)});
    auto answer = sim::run(ring.world, ring.channel(0).call(std::move(read), std::vector<Buffer>(), ring.soon()));
    REQUIRE(answer.ok());
    CHECK(ring.server(0).store->cuts(5)->cuts.number() == 0);
    REQUIRE(answer->reply.runs.size() == 2);
    CHECK(answer->reply.runs[0].digests == digests_of(bytes_of(expected), test_block_size()));
    CHECK(answer->reply.runs[1].state == BlockState::Absent);
    CHECK(answer->reply.runs[1].blocks == test_run(6, 1));
    CHECK(text_of(answer->data) == (mode == ReadMode::Data ? expected : std::string()));
  }
}

TEST_CASE("a store without a free byte says where the bytes are after a truncation it cannot record", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'a')).ok());
  ring.process(0).disk().set_capacity(0);
  FileRef file = ring.file(5);
  file.cuts.add({1, test_offset(3) + 10});

  const Result<std::vector<std::uint64_t>> sizes = ring.server(0).replica->extents({file});
  REQUIRE(sizes.ok());
  CHECK(sizes->front() == test_offset(3) + 10);
  const Result<std::uint64_t> gap = ring.server(0).replica->first_gap(file, test_offset(3));
  REQUIRE(gap.ok());
  CHECK(*gap == test_offset(3) + 10);
  auto map = sim::run(ring.world, ring.channel(0).call(MapRequest{file, 0}, std::vector<Buffer>(), ring.soon()));
  REQUIRE(map.ok());
  REQUIRE(map->reply.ranges.front().range == Range{0});
  CHECK(map->reply.ranges.front().data == std::vector<BlockRun>{test_run(0, 2)});
  CHECK(ring.server(0).store->cuts(5)->cuts.number() == 0);
}

TEST_CASE("a store without a free byte heeds a truncation that it has missed before a later one", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'a')).ok());
  FileRef file = ring.file(5);
  file.cuts.add({2, 100 * test_block_size()});
  REQUIRE(ring.server(0).replica->extents({file}).value().front() == test_offset(6) + test_block_size());
  ring.process(0).disk().set_capacity(0);
  file.cuts.add({1, 10});
  CHECK(ring.server(0).replica->extents({file}).value().front() == 10);
  CHECK(ring.server(0).store->cuts(5)->cuts.limit_for(0) == 100 * test_block_size());
}

}  // namespace mendfs::test
