// The comparison of copies at the end of each seed.
#include "tests/sim/cluster/copy_audit.h"

#include <catch2/catch.hpp>

#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim {

TEST_CASE_METHOD(LayeredFiles, "the seeds excuse a damaged copy only where no read comes by", "[audit]") {
  constexpr BlockIndex kStray = kSize / kBlock + 3;
  SimProcess& machine = cluster.new_client();
  auto writer = mount(machine);
  write_at(*writer, open(*writer, "base", true), kStray * kBlock, "stray");
  world.run_for(100ms);
  writer.reset();
  world.run_for(40s);
  REQUIRE(attributes("base").size == kSize);

  Journal journal;
  CopyAudit copies(cluster.new_client().env(), cluster, journal);
  damage_top("base", kStray, holders("base", kStray).at(1), store::DamageMode::Flip);
  CHECK(content("base") == base);
  CHECK(run(world, copies.compare(attributes("base"))) == "");
  CHECK(journal.excused.size() == 1);
  damage_top("base", 11, holders("base", 11).at(1), store::DamageMode::Flip);
  CHECK_THAT(run(world, copies.compare(attributes("base"))), Catch::StartsWith("block 11: "));
}

TEST_CASE_METHOD(LayeredFiles, "the seeds wait for a dataserver that hears of new lists later than others", "[audit]") {
  // So it is not migrated.
  (void)open(*filesystem, "base", true);
  const protocol::Attributes file = attributes("base");
  Journal journal;
  CopyAudit copies(cluster.new_client().env(), cluster, journal);
  REQUIRE(run(world, copies.compare(file)) == "");
  world.network().clog(cluster.meta().id(), cluster.data(0).id(), 300ms);
  human.set_redundancy(3, kBlock);
  const auto is_behind = [&] { return cluster.store(0)->superblock().lists.newest() < cluster.lists().newest(); };
  REQUIRE(world.run_until(is_behind));
  CHECK(run(world, copies.compare(file)) == "");
}

}  // namespace mendfs::sim
