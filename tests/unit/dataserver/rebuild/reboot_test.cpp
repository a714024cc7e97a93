// What a reboot takes from one holder while others are out of reach.
#include <catch2/catch.hpp>

#include "tests/unit/dataserver/rebuild/rebuild_fixture.h"

namespace mendfs::test {
namespace {

TEST_CASE("a write that is under way to one holder is not lost with the reboot of another", "[rebuild]") {
  Ring ring(3, 1, 3);
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  sim::SimNetwork& network = ring.world.network();
  const auto id = [&](Slot slot) { return ring.process(slot).id(); };
  // Slot 1 has it and says so, slot 2 is yet to get it.
  network.block_both_ways(id(0), id(2));
  const SentWrite write(ring, 10, 0, content(10, 0));
  REQUIRE(ring.world.run_until([&] { return !ring.server(1).store->newest(Range{0}).is_zero(); }));
  ring.world.run_for(100ms);
  network.block_both_ways(id(0), id(1));
  ring.cut_power(1);
  ring.start(1);
  ring.world.run_for(10s);
  network.unblock(id(0), id(2));
  network.unblock(id(2), id(0));
  REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
  REQUIRE(write.answer->ok());
  // It may say that it does not know.
  CHECK(ring.read(1, 10, 0)->state != BlockState::Absent);
  network.heal_all();
  REQUIRE(ring.until_complete(1));
  CHECK(ring.read(1, 10, 0)->bytes == content(10, 0));
}

TEST_CASE("a server that lost a write with its power learns of the cut that hides it at the source", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  for (int i = 0; i < 5 && ring.server(1).store->watermark(Range{0}).is_zero(); ++i) {
    REQUIRE(ring.write(9, 0, content(9, 0)).ok());
    ring.world.run_for(6s);
  }
  REQUIRE_FALSE(ring.server(1).store->watermark(Range{0}).is_zero());
  REQUIRE(ring.write(5000, 0, content(5000, 0)).ok());
  ring.cut_power(1);
  // More than one page of them.
  std::vector<CutRecord> records;
  for (InodeNumber inode = 3000; inode <= 5000; ++inode) records.push_back({inode, {}, true});
  const bool is_truncate = GENERATE(false, true);
  if (is_truncate) {
    records.back().deleted = false;
    records.back().cuts.add({1, 0});
    // The cut goes into a segment that has no run.
    ring.kill(0);
    ring.start(0);
    REQUIRE(ring.world.run_until([&] { return ring.server(0).listener != nullptr; }));
  }
  REQUIRE(ring.server(0).store->add_cuts(records).ok());
  ring.start(1);
  REQUIRE(ring.until_complete(1));
  CHECK(ring.server(1).store->cuts(3000)->deleted);
  CHECK(ring.server(1).store->cuts(5000)->deleted == !is_truncate);
  CHECK(ring.server(1).store->cuts(5000)->cuts == records.back().cuts);
  CHECK_FALSE(ring.read(1, 5000, 0).ok());
}

TEST_CASE("clients can sync what they have written while another range waits for a dead server", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 6);
  for (Slot slot : {0u, 2u}) ring.cut_power(slot);
  ring.start(0);
  // Of range 2 only the server that is dead has a copy besides.
  REQUIRE(ring.world.run_until(
      [&] { return ring.server(0).replica && ring.server(0).replica->node().is_complete(Range{0}); }));
  const Result<WriteReply> written =
      ring.write_until_done(ring.write_request(ring.file(10), 0, content(10, 7)), content(10, 7));
  REQUIRE(written.ok());
  CHECK_FALSE(ring.server(0).replica->node().is_complete(Range{2}));
  for (const HolderPosition& holder : written->holders) {
    SyncRequest request;
    request.position = holder.position;
    const auto synced =
        sim::run(ring.world, ring.channel(holder.slot).call(std::move(request), std::vector<Buffer>(), ring.soon()));
    REQUIRE(synced.ok());
    CHECK(synced->reply.durable.boot == holder.boot);
    CHECK(synced->reply.durable.position >= holder.position);
  }
}

TEST_CASE("only holders that lose power together may lose un-synced bytes, and they know it", "[rebuild]") {
  const TwoCopies two_copies;
  constexpr Range kRange{0};  // slots 0 and 1
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 9);
  const std::uint64_t before = ring.server(0).store->newest(kRange).term;
  const auto lost_below = [&](Slot slot) { return ring.server(slot).replica->node().lost_below(kRange); };
  const auto restart = [&](const std::vector<Slot>& slots) {
    for (const Slot slot : slots) ring.cut_power(slot);
    for (const Slot slot : slots) ring.start(slot);
    for (const Slot slot : slots) REQUIRE(ring.until_complete(slot));
    REQUIRE(ring.become_ready());
  };
  restart({1});
  restart({0});
  for (const Slot slot : {0u, 1u}) CHECK(lost_below(slot) <= before);

  restart({0, 1});
  REQUIRE(ring.write(10, 0, content(99, 0)).ok());
  const std::uint64_t after = ring.server(0).store->newest(kRange).term;
  REQUIRE(after > before);
  // Also when one has everything from the other again.
  for (const Slot again : {0u, 1u}) {
    for (const Slot slot : {0u, 1u}) CHECK((lost_below(slot) > before && lost_below(slot) <= after));
    restart({again});
  }
}

}  // namespace
}  // namespace mendfs::test
