// What becomes of layers that are not shared any more, and of layers when a checkpoint is restored. The numbers: as in
// layers_test.cpp.
#include <catch2/catch.hpp>
#include <string>

#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim {

TEST_CASE_METHOD(LayeredFiles, "12: nobody sees a merge, wherever it is stopped", "[layers]") {
  clone("base", "clone");
  change("base", 700, std::string(3 * kBlock, 'B'));
  const std::string expected = with(base, 700, std::string(3 * kBlock, 'B'));
  const auto other = mount(cluster.new_client());
  const client::HandleId reading = open(*other, "base", false);
  const protocol::Attributes before = attributes("base");
  remove("clone");

  const InodeNumber lower = before.below.front().number;
  const auto cut_of_lower = [&] { return cluster.store(0)->cuts(lower)->cuts.number(); };
  world.run_for(2s);
  const std::uint64_t sealed = cut_of_lower();
  REQUIRE(world.run_until([&] { return cut_of_lower() > sealed; }, 60s));
  world.run_for(std::chrono::milliseconds(GENERATE(0, 5, 10, 20, 40)));
  cluster.meta().power_cut();
  cluster.start_all();
  CHECK(read_all(*other, reading) == expected);
  CHECK(is_merged("base"));
  CHECK(read_all(*other, reading) == expected);
  CHECK(world.run_until([&] { return stored().size() == 1; }, 60s));
  CHECK(attributes("base").mtime == before.mtime);

  change("base", 0, "after");
  CHECK(read_all(*other, reading) == with(expected, 0, "after"));
}

TEST_CASE_METHOD(LayeredFiles, "a hole is merged as a hole", "[layers]") {
  clone("base", "clone");
  const client::HandleId handle = open(*filesystem, "base", true);
  REQUIRE(run(world, filesystem->allocate(handle, client::AllocateMode::PunchHole, 0, 4096)).ok());
  sync_and_close(*filesystem, handle);
  remove("clone");
  CHECK(is_merged("base"));
  CHECK(content("base") == with(base, 0, std::string(4096, '\0')));
  CHECK(*run(world, filesystem->seek(open(*filesystem, "base", false), 0, client::SeekTo::Data)) == 4096u);
}

TEST_CASE_METHOD(LayeredFiles, "a hole stays when the layer below is merged upwards", "[layers]") {
  clone("base", "clone");
  // The smaller layer goes into the larger one.
  const std::string more(4 * kSize, 'M');
  change("base", kSize, more);
  const client::HandleId handle = open(*filesystem, "base", true);
  REQUIRE(run(world, filesystem->allocate(handle, client::AllocateMode::PunchHole, 0, 4096)).ok());
  sync_and_close(*filesystem, handle);
  const InodeNumber upper = attributes("base").data();
  remove("clone");
  REQUIRE(is_merged("base"));
  CHECK(world.run_until([&] { return stored() == std::set<InodeNumber>{upper}; }, 60s));
  CHECK((content("base") == with(base + more, 0, std::string(4096, '\0'))));
}

TEST_CASE_METHOD(LayeredFiles, "13: a layer with a block that is lost is not merged", "[layers]") {
  clone("base", "clone");
  change("base", 0, std::string(kBlock, 'B'));
  for (const Slot slot : holders("base", 0)) damage_top("base", 0, slot, store::DamageMode::Flip);
  remove("clone");
  CHECK_FALSE(is_merged("base"));
  CHECK(content("base") == kUnreadable);
  // Once it is overwritten, it can be read again.
  change("base", 0, std::string(kBlock, 'N'));
  CHECK(content("base") == with(base, 0, std::string(kBlock, 'N')));
}

TEST_CASE_METHOD(LayeredFiles, "14: shared bytes go with the last file that has them", "[layers]") {
  clone("base", "first");
  clone("first", "second");
  remove("base");
  world.run_for(30s);
  CHECK(content("first") == base);
  remove("first");
  CHECK(is_merged("second"));
  CHECK(content("second") == base);
  remove("second");
  CHECK(world.run_until([&] { return stored().empty(); }, 60s));
}

TEST_CASE_METHOD(LayeredFiles, "17: a restored checkpoint finds the newest layers of a file", "[layers]") {
  filesystem->release(make("empty"));
  std::string checkpoint = make_checkpoint();
  std::string expected = base;
  const auto write_more = [&](std::size_t offset, const std::string& bytes) {
    change("base", offset, bytes);
    expected = with(expected, offset, bytes);
  };
  const client::HandleId target = open(*filesystem, "empty", true);
  REQUIRE(clone_into("base", target).ok());
  sync_and_close(*filesystem, target);
  if (GENERATE(false, true)) {
    world.run_for(2s);
    checkpoint = make_checkpoint();
  }
  bool is_clone_there = true;
  SECTION("that was only cloned") {}
  SECTION("that was written") { write_more(kSize - 5, "0123456789"); }
  SECTION("that has more layers") {
    write_more(10, "first");
    clone("base", "unknown");
    write_more(1000, "second");
  }
  SECTION("that was cut") {
    truncate("base", 100);
    expected.resize(100);
    write_more(2000, "beyond");
  }
  SECTION("that was merged") {
    write_more(10, "first");
    remove("empty");
    is_clone_there = false;
    REQUIRE(is_merged("base"));
    write_more(1000, "second");
  }
  world.run_for(2s);
  for (int round = 0; round < 2; ++round) {
    restore(checkpoint);
    CHECK(content("base") == expected);
    write_more(3000, "round " + std::to_string(round));
    CHECK(content("base") == expected);
    if (is_clone_there) CHECK(content("empty") == base);
    if (!is_clone_there) CHECK(run(world, filesystem->lookup(kRootInode, "empty")).code() == ErrorCode::NotFound);
  }
}

TEST_CASE_METHOD(LayeredFiles, "17: the file that a restore finds deleted does not take its clone's bytes along",
                 "[layers]") {
  filesystem->release(make("empty"));
  const std::string checkpoint = make_checkpoint();
  const client::HandleId target = open(*filesystem, "empty", true);
  REQUIRE(clone_into("base", target).ok());
  sync_and_close(*filesystem, target);
  clone("base", "unknown");
  SECTION("which are still a layer") {}
  SECTION("which are its top by now") { remove("unknown"); }
  remove("base");
  world.run_for(30s);
  restore(checkpoint);
  CHECK(run(world, filesystem->lookup(kRootInode, "base")).code() == ErrorCode::NotFound);
  world.run_for(60s);
  CHECK(content("empty") == base);
}

TEST_CASE_METHOD(LayeredFiles, "17: a restore leaves a merged file its hole at the end", "[layers]") {
  truncate("base", kSize - 1);
  clone("base", "clone");
  change("clone", 0, "x");
  truncate("clone", 10 * kSize);
  SECTION("that has taken the layer as its top") {}
  SECTION("that shares it") { clone("clone", "second"); }
  const std::string checkpoint = make_checkpoint();
  const InodeNumber lowest = attributes("clone").below.back().number;
  remove("base");
  REQUIRE(world.run_until([&] { return stored() == std::set<InodeNumber>{lowest}; }, 60s));
  world.run_for(5s);
  restore(checkpoint);
  std::string expected = with(base.substr(0, kSize - 1), 0, "x");
  expected.resize(10 * kSize);
  CHECK(attributes("clone").size == expected.size());
  CHECK((content("clone") == expected));
}

TEST_CASE_METHOD(LayeredFiles, "17: a restore keeps the clone of a file that had no name", "[layers]") {
  filesystem->release(make("empty"));
  const client::HandleId source = open(*filesystem, "base", false);
  remove("base");
  const std::string checkpoint = make_checkpoint();
  const client::HandleId target = open(*filesystem, "empty", true);
  REQUIRE(run(world, filesystem->clone(*filesystem->offer(source), target)).ok());
  sync_and_close(*filesystem, target);
  filesystem->release(source);
  world.run_for(GENERATE(2s, 30s));
  restore(checkpoint);
  world.run_for(200s);
  CHECK(content("empty") == base);
}

TEST_CASE_METHOD(LayeredFiles, "18: a restored checkpoint drops what was deleted, and merges nothing", "[layers]") {
  clone("base", "first");
  change("base", 0, "one");
  clone("base", "second");
  change("base", 600, "two");
  const std::string checkpoint = make_checkpoint();
  remove("first");
  for (int i = 0; i < 30 && attributes("base").below.size() > 1; ++i) world.run_for(2s);
  REQUIRE(attributes("base").below.size() == 1);
  world.run_for(2s);
  restore(checkpoint);
  CHECK(run(world, filesystem->lookup(kRootInode, "first")).code() == ErrorCode::NotFound);
  CHECK(content("second") == with(base, 0, "one"));
  remove("second");
  CHECK_FALSE(is_merged("base"));
  CHECK(content("base") == with(with(base, 0, "one"), 600, "two"));
}

TEST_CASE_METHOD(LayeredFiles, "a file that comes back from the trash has its layers merged", "[layers]") {
  keep_trash(3600s);
  clone("base", "clone");
  change("base", 700, "changed");
  remove("base");
  remove("clone");
  ask_folder(folder_request(folder_op::EmptyTrash{}, "/clone"));
  world.run_for(60s);
  ask_folder(folder_request(folder_op::RestoreTrash{}, "/base"));
  REQUIRE(attributes("base").below.size() == 1);
  world.run_for(60s);
  CHECK(attributes("base").below.empty());
  CHECK(content("base") == with(base, 700, "changed"));
}

}  // namespace mendfs::sim
