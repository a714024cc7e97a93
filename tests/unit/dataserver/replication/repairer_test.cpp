#include "dataserver/replication/repair/repairer.h"

#include <catch2/catch.hpp>

#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test {

TEST_CASE("repair mends a flipped bit from the other copy, once", "[repairer]") {
  const TwoCopies two_copies;
  for (Slot damaged : {0u, 1u}) {
    Ring ring;
    REQUIRE(ring.become_ready());
    REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'a')).ok());
    REQUIRE(
        sim::run(ring.world, ring.server(damaged).store->damage(5, test_run(3, 1), store::DamageMode::Flip, 1)).ok());
    CHECK(ring.read(damaged, 5, 3, ReadMode::Digest)->state == BlockState::Bad);
    RepairRequest request;
    request.file = ring.file(5);
    request.blocks.push_back(test_run(0, 3));
    for (std::uint64_t expected : {1u, 0u}) {
      auto answer = sim::run(ring.world, ring.channel(damaged).call(request, std::vector<Buffer>(), ring.soon()));
      REQUIRE(answer.ok());
      CHECK(answer->reply.repaired == expected);
    }
    CHECK(ring.read(damaged, 5, 3, ReadMode::Digest)->state == BlockState::Data);
    CHECK(ring.read(damaged, 5, 3)->bytes == filled(test_block_size(), 'a'));
    CHECK(ring.server(damaged).replica->status().blocks_mended == 1);
    const std::vector<replication::DamageEvent> events = ring.server(damaged).replica->events().after(0, 10);
    REQUIRE(events.size() == 1);
    CHECK(events[0].first == test_block(3));
    CHECK(events[0].what == std::string("damaged"));
    CHECK(events[0].source == 1 - damaged);
  }
}

TEST_CASE("a damaged block is mended although its file has changed since it was read", "[repairer]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'a')).ok());
  REQUIRE(sim::run(ring.world, ring.server(1).store->damage(5, test_run(3, 1), store::DamageMode::Flip, 1)).ok());
  const FileRef as_read = ring.file(5);
  CutRecord cut;
  cut.inode = 5;
  cut.cuts.add({1, std::uint64_t{5} * test_block_size()});
  for (Slot slot : {0u, 1u}) REQUIRE(ring.server(slot).store->add_cuts(cut).ok());
  SECTION("before the copies are compared") {
    AuditRequest request;
    request.files.push_back({as_read, {test_run(0, 3)}});
    const auto answer = sim::run(ring.world, ring.channel(1).call(request, std::vector<Buffer>(), ring.soon()));
    REQUIRE(answer.ok());
    CHECK_FALSE(answer->reply.files.at(0).is_known);
  }
  SECTION("before the repair is asked for") {
    const RepairRequest request{as_read, {test_run(0, 3)}};
    const auto answer = sim::run(ring.world, ring.channel(1).call(request, std::vector<Buffer>(), ring.soon()));
    CHECK(answer.code() == ErrorCode::Stale);
  }
  const auto own =
      sim::run(ring.world, ring.server(1).store->read(5, test_run(3, 1), store::ReadWhat::VerifiedDigests));
  CHECK(own->front().state == BlockState::Data);
}

TEST_CASE("a block that is bad on both copies stays bad and is not invented", "[repairer]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  for (Slot slot : {0u, 1u})
    REQUIRE(sim::run(ring.world, ring.server(slot).store->damage(5, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
  RepairRequest request;
  request.file = ring.file(5);
  request.blocks.push_back(test_run(0, 1));
  auto answer = sim::run(ring.world, ring.channel(0).call(request, std::vector<Buffer>(), ring.soon()));
  REQUIRE(answer.ok());
  CHECK(answer->reply.repaired == 0);
  const std::vector<replication::DamageEvent> events = ring.server(0).replica->events().after(0, 10);
  REQUIRE(events.size() == 1);
  CHECK_FALSE(events[0].source);
  CHECK(ring.read(0, 5, 0, ReadMode::Digest)->state == BlockState::Bad);
  CHECK(ring.write(5, 0, filled(10, 'b'), 5).code() == ErrorCode::Io);
  // A write over the whole block heals it.
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'c')).ok());
  CHECK(ring.read(0, 5, 0, ReadMode::Digest)->state == BlockState::Data);
}

}  // namespace mendfs::test
