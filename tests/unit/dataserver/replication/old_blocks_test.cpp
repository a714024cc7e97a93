#include "dataserver/replication/repair/old_blocks.h"

#include <catch2/catch.hpp>

#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test {

TEST_CASE("a partial write to a block that is bad here is merged with the other copy", "[old_blocks]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  REQUIRE(sim::run(ring.world, ring.server(0).store->damage(5, test_run(0, 1), store::DamageMode::Zero, 1)).ok());
  REQUIRE(ring.write(5, 0, filled(10, 'b'), 5).ok());
  CHECK(ring.read(0, 5, 0)->bytes == filled(5, 'a') + filled(10, 'b') + filled(test_block_size() - 15, 'a'));
  CHECK(ring.read(1, 5, 0)->bytes == ring.read(0, 5, 0)->bytes);
}

TEST_CASE("a block damaged before its write reached the other copy is not given up", "[old_blocks]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  ring.kill(1);

  SECTION("while it is on its way") {
    const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
    ring.world.run_for(1s);
    REQUIRE(sim::run(ring.world, ring.server(0).store->damage(5, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
    CHECK(ring.write(5, 0, "c", 5).code() == ErrorCode::Unavailable);
    ring.start(1);
    REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
    CHECK(write.answer->ok());
    REQUIRE(ring.become_ready());
    REQUIRE(ring.write(5, 0, "c", 5).ok());
    CHECK(ring.read(0, 5, 0)->bytes == filled(5, 'b') + "c" + filled(test_block_size() - 6, 'b'));
  }
  SECTION("and forgotten: it was never acknowledged, so the older copy is right") {
    {
      const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
      ring.world.run_for(1s);
    }
    REQUIRE(sim::run(ring.world, ring.server(0).store->damage(5, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
    ring.kill(0);
    ring.start(0);
    ring.start(1);
    REQUIRE(ring.become_ready());
    REQUIRE(ring.write(5, 0, "c", 5).ok());
    CHECK(ring.read(0, 5, 0)->bytes == filled(5, 'a') + "c" + filled(test_block_size() - 6, 'a'));
  }
}

TEST_CASE("a damaged block whose write arrives just after the other holder was asked is not given up", "[old_blocks]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  replication::Node& node = ring.server(0).replica->node();
  replication::Versions versions;
  versions.begin(node.store.newest(Range{0}).term + 1);
  Result<store::Fetched> newer = sim::run(ring.world, node.store.fetch(5, test_run(0, 1)));
  const Version version = newer->runs.at(0).header.version = versions.give();
  REQUIRE(node.store.append(newer->runs, store::SpaceUse::Normal).ok());
  REQUIRE(sim::run(ring.world, node.store.damage(5, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
  replication::Repairer repairer(node, [](Range, const Run&, Slot) {});
  replication::OldBlocks old_blocks(node, Range{0}, repairer, versions);
  ring.world.network().clog(ring.process(1).id(), ring.process(0).id(), 200ms);
  std::optional<Result<replication::OldBlock>> old;
  Scope scope;
  scope.spawn(sim::detail::keep_result(old_blocks.read(ring.file(5), test_run(0, 1)), &old));
  ring.world.run_for(100ms);
  versions.reached_all(version);
  REQUIRE(ring.world.run_until([&] { return old.has_value(); }));
  CHECK(old->code() == ErrorCode::Unavailable);
}

TEST_CASE("a damaged block that no other holder ever had is written on as if it had never been", "[old_blocks]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  ring.kill(1);
  {
    const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
    ring.world.run_for(1s);
  }
  REQUIRE(sim::run(ring.world, ring.server(0).store->damage(5, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
  ring.kill(0);
  ring.start(0);
  ring.start(1);
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, "c", 5).ok());
  for (Slot slot : {0u, 1u})
    CHECK(ring.read(slot, 5, 0)->bytes == std::string(5, '\0') + "c" + std::string(test_block_size() - 6, '\0'));
}

}  // namespace mendfs::test
