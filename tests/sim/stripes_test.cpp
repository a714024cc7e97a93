// The stripe and the audit of a folder. The seeds cross both with all else.
#include <catch2/catch.hpp>
#include <set>
#include <string>

#include "tests/sim/cluster/frozen_files.h"

namespace mendfs::sim::stripes_test {

struct StripedFiles : FrozenFiles {
  void set(std::uint64_t block_size, std::uint64_t stripe_size, bool audit) {
    human.set({0, block_size, stripe_size, audit});
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 60s));
    human.await_followers();
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 60s));
  }
  std::shared_ptr<std::set<Slot>> watch_reads() {
    world.run_for(20s);
    auto disks = std::make_shared<std::set<Slot>>();
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      cluster.data(slot).disk().set_fault([disks, slot](DiskOperation operation, const std::string& file) {
        if (operation == DiskOperation::Read && file.ends_with(".segment")) disks->insert(slot);
        return std::optional<Error>();
      });
    return disks;
  }
  std::size_t count_disks_read_for(const std::string& name) {
    const auto disks = watch_reads();
    CHECK(content(name) == base);
    world.run_for(2s);
    return disks->size();
  }
};

TEST_CASE_METHOD(StripedFiles, "a file within one stripe is read from one disk, or two with the audit", "[stripes]") {
  CHECK(count_disks_read_for("base") == 3);
  set(0, 4 << 20, true);
  CHECK(count_disks_read_for("base") == 2);
  const protocol::Attributes before = attributes("base");
  set(0, 0, false);
  CHECK(count_disks_read_for("base") == 1);
  protocol::Attributes after = attributes("base");
  CHECK_FALSE(after.inherited.audit);
  CHECK(after.data() == before.data());
  CHECK(after.ctime == before.ctime);
}

TEST_CASE_METHOD(StripedFiles, "without the audit, opening a cached file reads from no disk", "[stripes]") {
  const bool audit = GENERATE(false, true);
  set(0, 4 << 20, audit);
  SimProcess& machine = cluster.new_client();
  client::Options options = cluster.mount_options(machine);
  options.keep_pages = true;
  const auto reader = run(world, mount_patiently(machine.env(), options));
  const InodeNumber inode = run(world, reader->lookup(kRootInode, "base"))->inode;
  REQUIRE(*run(world, content_of_inode(*reader, inode)) == base);
  const auto disks = watch_reads();
  REQUIRE(run(world, reader->open(inode, client::OpenFlags()))->keep_cache);
  world.run_for(2s);
  CHECK(disks->size() == (audit ? 2 : 0));
}

TEST_CASE_METHOD(StripedFiles, "without the audit, a read still repairs the copy that it gets", "[stripes]") {
  set(0, 4 << 20, false);
  const std::vector<Slot> both = holders("base", 0);
  damage_top("base", 1, both[0], store::DamageMode::Flip);
  damage_top("base", 2, both[1], store::DamageMode::Flip);
  CHECK(content("base") == base);
  world.run_for(2s);
  const protocol::Attributes file = attributes("base");
  const auto is_intact = [&](Slot slot) {
    return run(world, cluster.store(slot)->fetch(file.data(), {0, file.layout.striping(), 3}))->misses.empty();
  };
  CHECK(std::ranges::count_if(both, is_intact) == 1);
}

TEST_CASE_METHOD(StripedFiles, "a stripe keeps its bytes when the block size changes", "[stripes]") {
  const auto stripe_after = [&](std::uint64_t block_size, std::uint64_t stripe_size) {
    set(block_size, stripe_size, true);
    CHECK(content("base") == base);
    return attributes("base").layout.stripe_size();
  };
  CHECK(stripe_after(1024, 0) == 1024);
  CHECK(stripe_after(512, 0) == 512);
  CHECK(stripe_after(0, 2048) == 2048);
  CHECK(stripe_after(1024, 0) == 2048);
  for (const std::uint64_t refused : {512U, 3072U, 2 * kStripeSizeMax}) CHECK(stripe_after(0, refused) == 2048);
  CHECK(stripe_after(4096, 0) == 4096);
}

TEST_CASE_METHOD(StripedFiles, "a scrub finds a block that the other replica has forgotten", "[stripes]") {
  set(0, 4 << 20, false);
  const std::vector<Slot> both = holders("base", 0);
  const protocol::Attributes file = attributes("base");
  const auto state = [&] {
    return cluster.store(both[1])->find(file.data(), {5, file.layout.striping(), 1})->at(0).state;
  };
  world.run_for(2s);
  // damage_top() opens the file, and the read that an open begins could find the damage and repair it.
  const BlockRun forgotten{5, file.layout.striping(), 1};
  REQUIRE(run(world, cluster.store(both[1])->damage(file.data(), forgotten, store::DamageMode::Delete, 1)).ok());
  world.run_for(20s);
  REQUIRE(state() == store::BlockState::Absent);
  human.scrub(both[0]);
  world.run_for(5s);
  CHECK(state() == store::BlockState::Data);
}

TEST_CASE_METHOD(StripedFiles, "a folder keeps only that part of its setting which is its own", "[stripes]") {
  for (const char* folder : {"/copies", "/audit"})
    REQUIRE(run(world, make_path(*filesystem, folder, S_IFDIR | 0755, "")).ok());
  ask("ns.set_redundancy", {"/copies", 1, 0, 0});
  ask("ns.set_redundancy", {"/audit", 0, 0, 0, 0, false});
  ask("ns.set_redundancy", {"/", 3, 0, 0, 4096});
  world.run_for(60s);
  const auto setting = [&](const char* path) {
    const protocol::Attributes folder = *find(path);
    return std::tuple(folder.layout.copy_count, folder.layout.stripe_blocks, folder.inherited.audit);
  };
  CHECK(setting("/copies") == std::tuple(1U, 8U, true));
  CHECK(setting("/audit") == std::tuple(3U, 8U, false));
}

}  // namespace mendfs::sim::stripes_test
