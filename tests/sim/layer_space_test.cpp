// The space of layers: what a merge takes, and what comes back. The numbers are those of the table in
// docs/decisions/0030-layers.md.
#include <fmt/core.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "dataserver/replication/base/merge_plan.h"
#include "metaserver/api/metrics.h"
#include "rpc/answer.h"
#include "tests/members.h"
#include "tests/sim/cluster/frozen_files.h"
#include "tests/sim/world/random.h"

namespace mendfs::sim::layer_space_test {

constexpr std::uint64_t kMiB = 1u << 20;

/// No two blocks are alike.
std::string pattern(char mark, std::uint64_t size) {
  std::string bytes(size, mark);
  for (std::uint64_t at = 0; at + 16 <= size; at += kBlockSizeDefault) {
    const std::string place = std::to_string(at);
    bytes.replace(at, place.size(), place);
  }
  return bytes;
}

/// `base` is what "base" has to read as.
struct SmallDisks : FrozenFiles {
  SmallDisks() : FrozenFiles(32 * kMiB) {}

  void put(client::HandleId handle, std::uint64_t offset, const std::string& bytes) {
    for (std::uint64_t at = 0; at < bytes.size(); at += kMiB / 8)
      write_at(*filesystem, handle, offset + at, bytes.substr(at, kMiB / 8));
    base = with(std::move(base), offset, bytes);
  }
  void put(std::uint64_t offset, const std::string& bytes) {
    const client::HandleId handle = open(*filesystem, "base", true);
    put(handle, offset, bytes);
    sync_and_close(*filesystem, handle);
    world.run_for(1s);
  }
  bool reads_as(InodeNumber inode, const std::string& expected) {
    const client::HandleId handle = run(world, filesystem->open_found(inode, {}))->handle;
    bool is_same = true;
    for (std::uint64_t at = 0; at <= expected.size() && is_same; at += kMiB) {
      const Result<Buffer> bytes = run(world, filesystem->read(handle, at, kMiB));
      is_same = bytes.ok() && text_of(bytes->view()) == expected.substr(at, kMiB);
    }
    filesystem->release(handle);
    return is_same;
  }
  bool is_right() { return reads_as(attributes("base").inode, base); }

  std::uint64_t used(Slot slot) {
    const DiskSpace space = *cluster.data(slot).disk().space();
    return space.total_bytes - space.free_bytes;
  }
  /// Of all copies.
  std::uint64_t block_count() {
    std::uint64_t count = 0;
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) count += cluster.store(slot)->space()->block_count;
    return count;
  }
  bool shrinks_to(std::uint64_t size) {
    for (int i = 0; i < 120 && block_count() != 2 * size / kBlock; ++i) world.run_for(1s);
    return block_count() == 2 * size / kBlock;
  }
  /// Until the primary of this block has dropped it from the layer.
  bool drops(InodeNumber layer, BlockIndex block) {
    const std::uint32_t step = attributes("base").layout.slot_count;
    store::BlockStore* const store = cluster.store(holders("base", block).front());
    return world.run_until(
        [&] { return store->find(layer, {block, step, 1})->front().state == store::BlockState::Absent; }, 60s);
  }
};

TEST_CASE_METHOD(SmallDisks, "19: the smaller layer goes into the larger one, and no disk gets fuller", "[layers]") {
  const auto [lower, upper] = GENERATE(table<std::uint64_t, std::uint64_t>({{1, 6}, {12, 13}, {13, 12}}));
  put(0, pattern('a', lower * kMiB));
  REQUIRE(take("monday"));
  put(lower * kMiB, pattern('b', upper * kMiB));
  const protocol::Attributes before = attributes("base");
  const InodeNumber larger = upper > lower ? before.data() : before.below.front().number;
  const std::vector<std::uint64_t> used_before{used(0), used(1), used(2)};
  drop("monday");

  std::uint64_t rise = 0;
  for (int i = 0; i < 4000 && stored().size() > 1; ++i) {
    world.run_for(10ms);
    for (Slot slot = 0; slot < 3; ++slot) rise = std::max(rise, used(slot) - std::min(used(slot), used_before[slot]));
  }
  // Each disk has up to 8 MiB of the smaller layer.
  CHECK(rise < 4 * kMiB);
  CHECK(is_merged("base"));
  CHECK(shrinks_to(base.size()));
  CHECK(stored() == std::set<InodeNumber>{larger});
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "19: scattered writes are merged without a rise, and their space comes back", "[layers]") {
  constexpr std::uint64_t kPage = 4096;
  put(0, pattern('a', 20 * kMiB));
  const std::uint64_t alone = used(0);
  REQUIRE(take("monday"));
  const client::HandleId image = open(*filesystem, "base", true);
  const std::uint64_t page_count = base.size() / kPage;
  for (std::uint64_t i = 0; i < page_count * 2 / 5; ++i) put(image, i * 1009 % page_count * kPage, pattern('b', kPage));
  sync_and_close(*filesystem, image);
  world.run_for(15s);
  const std::uint64_t before = used(0);
  drop("monday");
  std::uint64_t most = 0;
  for (int i = 0; i < 3000; ++i) {
    world.run_for(10ms);
    most = std::max(most, used(0));
  }
  CHECK(is_merged("base"));
  CHECK(most < before + 3 * kMiB);
  CHECK(used(0) < alone + (before - alone) / 2);
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "19: a merge pauses when a short disk gets fuller", "[layers]") {
  put(0, pattern('a', 13 * kMiB));
  REQUIRE(take("monday"));
  put(13 * kMiB, pattern('b', 12 * kMiB));
  const InodeNumber upper = attributes("base").data();
  // The leader hears of free space once a second.
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().set_latency(10ms, 20ms);
  drop("monday");
  REQUIRE(drops(upper, 13 * kMiB / kBlock));
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().set_capacity(used(slot) + 4 * kMiB);
  REQUIRE(world.run_until([&] { return cluster.meta().log().contains("a disk runs short"); }, 60s));
  CHECK(is_right());
  CHECK(is_merged("base"));
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "a merge begins soon after disks that were full for long have room again", "[layers]") {
  put(0, pattern('a', kMiB));
  REQUIRE(take("monday"));
  put(kMiB, pattern('b', kMiB));
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().set_capacity(used(slot) + kMiB / 16);
  world.run_for(3s);
  drop("monday");
  world.run_for(600s);
  REQUIRE(cluster.meta().log().contains("a disk is full"));
  REQUIRE(!attributes("base").below.empty());
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().set_capacity(32 * kMiB);
  world.run_for(45s);
  CHECK(attributes("base").below.empty());
  CHECK(is_right());
}

TEST_CASE_METHOD(FrozenFiles, "a merge moves the last block of the largest file", "[layers]") {
  human.set_redundancy(2, kMiB / 2);
  REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
  const client::HandleId handle = make("largest");
  for (std::uint64_t at = 0; at < 2 * kMiB; at += kMiB / 2) write_at(*filesystem, handle, at, "larger");
  sync_and_close(*filesystem, handle);
  world.run_for(1s);
  REQUIRE(take("monday"));
  change("largest", kFileSizeMax - 3, "end");
  drop("monday");
  REQUIRE(is_merged("largest"));
  const auto reader = mount(cluster.new_client());
  const Result<Buffer> end = run(world, reader->read(open(*reader, "largest", false), kFileSizeMax - 3, 3));
  REQUIRE(end.ok());
  CHECK(text_of(end->view()) == "end");
}

TEST_CASE_METHOD(SmallDisks, "20: what only snapshots had comes back on disks without a free byte", "[layers]") {
  put(0, pattern('a', 3 * kMiB));
  REQUIRE(take("monday"));
  // The layer in between hides next to nothing.
  put(0, "tuesday");
  REQUIRE(take("tuesday"));
  const client::HandleId image = open(*filesystem, "base", true);
  put(image, 0, pattern('b', 3 * kMiB));
  REQUIRE(run(world, filesystem->fsync(image, false)).ok());
  if (GENERATE(false, true)) filesystem->release(image);
  world.run_for(3s);
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().set_capacity(used(slot));
  drop("monday");
  drop("tuesday");

  CHECK(shrinks_to(3 * kMiB));
  world.run_for(10s);
  const client::HandleId other = make("other");
  write_at(*filesystem, other, 0, pattern('c', kMiB));
  sync_and_close(*filesystem, other);
  CHECK(is_right());
}

struct SmallPages {
  std::uint64_t usual = std::exchange(page_size_max, 2);
  ~SmallPages() { page_size_max = usual; }
};
struct SmallPagesAndDisks : SmallPages, SmallDisks {};

TEST_CASE_METHOD(SmallPagesAndDisks, "20: a deletion overtakes the cuts that find no free byte", "[layers]") {
  for (int i = 0; i < 8; ++i) {
    filesystem->release(make(fmt::format("small{}", i)));
    change(fmt::format("small{}", i), 0, pattern('s', 6 * kBlock));
  }
  REQUIRE(take("monday"));
  filesystem->release(make("large"));
  for (std::uint64_t at = 0; at < 8 * kMiB; at += kMiB / 2) change("large", at, pattern('l', kMiB / 2));
  world.run_for(6s);
  const std::uint64_t with_large = block_count();
  for (Slot slot = 0; slot < 3; ++slot) {
    cluster.data(slot).disk().set_capacity(used(slot));
    protocol::CutRecord filler{.inode = InodeNumber{1} << 60, .cuts = {}};
    filler.cuts.add({1, kEndless});
    while (cluster.store(slot)->add_cuts(filler)) ++filler.inode;
  }
  for (int i = 0; i < 8; ++i) truncate(fmt::format("small{}", i), kBlock);
  remove("large");

  CHECK(shrinks_to(with_large * kBlock / 2 - 8 * kMiB));
}

TEST_CASE_METHOD(SmallDisks, "20: a snapshot that has all files can be deleted when no cut fits any more", "[layers]") {
  filesystem->release(make("large"));
  for (std::uint64_t at = 0; at < 8 * kMiB; at += kMiB / 2) change("large", at, pattern('l', kMiB / 2));
  REQUIRE(take("monday"));
  filesystem->release(make("small"));
  change("small", 0, "text");
  world.run_for(6s);
  const std::uint64_t with_large = block_count();
  for (Slot slot = 0; slot < 3; ++slot) {
    cluster.data(slot).disk().set_capacity(used(slot));
    protocol::CutRecord filler{.inode = InodeNumber{1} << 60, .cuts = {}};
    filler.cuts.add({1, kEndless});
    while (cluster.store(slot)->add_cuts(filler)) ++filler.inode;
    filler.deleted = true;
    while (cluster.store(slot)->add_cuts(filler)) ++filler.inode;
  }
  truncate("small", 1);
  const bool is_file_first = GENERATE(false, true);
  if (is_file_first) remove("large");
  world.run_for(10s);
  drop("monday");
  world.run_for(10s);
  if (!is_file_first) remove("large");

  CHECK(shrinks_to(with_large * kBlock / 2 - 8 * kMiB));
}

TEST_CASE_METHOD(SmallDisks, "20: a file that stays open gives back what it hides or cuts off later", "[layers]") {
  put(0, pattern('a', 64 * kBlock));
  REQUIRE(take("monday"));
  const client::HandleId image = open(*filesystem, "base", true);
  put(image, 0, pattern('b', 8 * kBlock));
  drop("monday");
  world.run_for(5s);
  CHECK(shrinks_to(64 * kBlock));
  put(image, 20 * kBlock + 7, pattern('c', 8 * kBlock));
  truncate("base", 40 * kBlock - 9);
  base.resize(40 * kBlock - 9);
  CHECK(shrinks_to(40 * kBlock));
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "21: a power cut right after a drop leaves the old bytes or the new ones", "[layers]") {
  const std::string old = pattern('a', 1024 * kBlock);
  put(0, old);
  const InodeNumber lower = attributes("base").data();
  const Layout layout = attributes("base").layout;
  store::BlockStore* const store = cluster.store(holders("base", 0).front());
  REQUIRE(take("monday"));
  const client::HandleId image = open(*filesystem, "base", true);
  drop("monday");
  const auto has_dropped = [&] {
    return store->find(lower, {0, layout.slot_count, 1})->front().state == store::BlockState::Absent;
  };
  for (BlockIndex block = 0; block < 1024 && !has_dropped(); ++block) {
    put(image, block * kBlock, std::string(kBlock, 'b'));
    world.run_until(has_dropped, 40ms);
  }
  REQUIRE(has_dropped());
  // The drop is durable, and no more than that has to be.
  REQUIRE(run(world, store->sync()).ok());
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).power_cut();
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  const std::string found = content("base");
  REQUIRE(found.size() == old.size());
  for (std::uint64_t at = 0; at < found.size(); at += kBlock)
    REQUIRE((found.compare(at, kBlock, old, at, kBlock) == 0 || found.compare(at, kBlock, base, at, kBlock) == 0));
}

TEST_CASE("21: a block stays until all holders have the write that hides it", "[layers]") {
  using protocol::BlockState;
  replication::Versions versions;
  versions.begin(2);
  const Version written = versions.give();
  const replication::MergeWindow window{protocol::MergeWay::DropHidden, {0, 3, 1}, 512};
  const auto view = [](BlockState cover, Version version) {
    replication::MergeView seen;
    seen.source.runs.push_back({1, BlockState::Data, {1, 1}});
    seen.cover.runs.push_back({1, cover, version});
    return seen;
  };
  const auto drops = [&](const replication::MergeView& primary, const replication::MergeView& other) {
    return !replication::plan_merge(window, {primary, other}, versions)->dropped.empty();
  };
  const replication::MergeView hidden = view(BlockState::Data, written);
  CHECK_FALSE(drops(hidden, hidden));
  versions.reached_all(written);
  CHECK(drops(hidden, hidden));
  CHECK_FALSE(drops(hidden, view(BlockState::Absent, {})));
  CHECK_FALSE(drops(hidden, view(BlockState::Data, {1, 9})));
  CHECK_FALSE(drops(view(BlockState::Lost, written), view(BlockState::Lost, written)));
}

TEST_CASE_METHOD(SmallDisks, "22: a merge that is stopped halfway changes no byte, and goes on", "[layers]") {
  const bool is_upwards = GENERATE(false, true);
  put(0, pattern('a', is_upwards ? 2 * kMiB : 3 * kMiB));
  REQUIRE(take("monday"));
  const BlockIndex upper_begin = (is_upwards ? 2 * kMiB : 3 * kMiB) / kBlock - 30;
  put(upper_begin * kBlock, pattern('b', is_upwards ? 3 * kMiB : 2 * kMiB));
  const protocol::Attributes before = attributes("base");
  drop("monday");
  REQUIRE((is_upwards ? drops(before.below.front().number, 0) : drops(before.data(), upper_begin)));

  SECTION("by a new leader") { cluster.meta().power_cut(); }
  SECTION("by a power cut of all dataservers") {
    for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).power_cut();
  }
  SECTION("by a disk that is replaced") {
    cluster.data(1).kill();
    cluster.data(1).wipe();
  }
  cluster.start_all();
  CHECK(is_right());
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  CHECK(is_merged("base"));
  CHECK(shrinks_to(base.size()));
  CHECK(is_right());
  for (Slot slot = 0; slot < 3; ++slot) CHECK_FALSE(cluster.data(slot).log().contains("repaired"));
}

TEST_CASE_METHOD(SmallDisks, "22: dropped blocks are no damage, and a rebuild does not bring them back", "[layers]") {
  put(0, pattern('a', 64 * kBlock));
  REQUIRE(take("monday"));
  const client::HandleId image = open(*filesystem, "base", true);
  put(image, 8 * kBlock, pattern('b', 32 * kBlock));
  REQUIRE(run(world, filesystem->fsync(image, false)).ok());
  drop("monday");
  REQUIRE(shrinks_to(64 * kBlock));
  cluster.data(1).kill();
  cluster.data(1).wipe();
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  CHECK(block_count() == std::uint64_t{2} * 64);
  for (Slot slot = 0; slot < 3; ++slot) {
    REQUIRE(run(world, rpc::call(cluster.new_client().env().network, cluster.data_address(slot), "scrub.start", {},
                                 world.now() + 20s))
                .ok());
    world.run_for(5s);
    CHECK(cluster.data(slot).log().contains("bad=0 mended=0"));
  }
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "23: a record that has vanished from the primary is merged all the same", "[layers]") {
  const std::uint64_t upper_size = GENERATE(1u, 20u) * kBlock;
  const bool is_of_upper = GENERATE(false, true);
  REQUIRE(take("monday"));
  put(5 * kBlock, pattern('b', upper_size));
  const protocol::Attributes file = attributes("base");
  const BlockIndex block = is_of_upper ? 5 : 1;
  const InodeNumber layer = is_of_upper ? file.data() : file.below.front().number;
  store::BlockStore* const store = cluster.store(holders("base", block).front());
  REQUIRE(run(world, store->damage(layer, {block, file.layout.slot_count, 1}, store::DamageMode::Delete, 1)).ok());
  drop("monday");
  CHECK(is_merged("base"));
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "24: what lies beyond the limit shows all through a merge", "[layers]") {
  put(0, pattern('a', 64 * kBlock));
  REQUIRE(take("monday"));
  truncate("base", 60 * kBlock + 9);
  base.resize(60 * kBlock + 9);
  put(57 * kBlock, pattern('b', 9 * kBlock));
  const InodeNumber upper = attributes("base").data();
  drop("monday");
  REQUIRE(drops(upper, 57));
  // The merge does not end, and the pieces that are under way do.
  for (Slot slot = 0; slot < 3; ++slot) world.network().block_both_ways(cluster.meta().id(), cluster.data(slot).id());
  world.run_for(500ms);
  CHECK(is_right());
  CHECK_FALSE(attributes("base").below.empty());
  world.network().heal_all();
  CHECK(is_merged("base"));
  CHECK(is_right());
}

TEST_CASE_METHOD(SmallDisks, "a deleted file that a snapshot keeps has each block once", "[layers]") {
  put(0, pattern('a', 64 * kBlock));
  REQUIRE(take("monday"));
  put(0, pattern('b', 64 * kBlock));
  REQUIRE(take("tuesday"));
  const bool is_deleted_first = GENERATE(false, true);
  if (!is_deleted_first) {
    // Too shortly before for a merge.
    const client::HandleId reading = open(*filesystem, "base", false);
    remove("base");
    drop("monday");
    world.run_for(20s);
    filesystem->release(reading);
  } else {
    remove("base");
    world.run_for(20s);
    drop("monday");
  }
  CHECK(shrinks_to(64 * kBlock));
  CHECK(reads_as(number_of("tuesday/base"), base));
}

TEST_CASE_METHOD(SmallDisks, "snapshots say what they hold, and what the deletion of each frees", "[snapshots]") {
  const auto count_of = [](const std::optional<std::uint64_t>& bytes) {
    return Approx(static_cast<double>(bytes.value_or(UINT64_MAX)) / kMiB).margin(0.05);
  };
  put(0, pattern('a', 4 * kMiB));
  filesystem->release(make("gone"));
  change("gone", 0, pattern('g', kMiB / 2));
  // A live clone has all of this one.
  filesystem->release(make("template"));
  change("template", 0, pattern('t', kMiB / 2));
  clone("template", "copy");
  world.run_for(1s);
  REQUIRE(take("monday"));
  remove("gone");
  remove("template");
  put(0, pattern('b', kMiB));
  REQUIRE(take("tuesday"));
  put(kMiB / 2, pattern('c', 5 * kMiB / 2));
  REQUIRE(take("wednesday"));
  world.run_for(20s);

  const protocol::FolderReply listed = ask_folder(folder_request(folder_op::ListSnapshots{}));
  CHECK(count_of(listed.snapshots.at(0).frees) == 1.5);
  CHECK(count_of(listed.snapshots.at(1).frees) == 0.5);
  CHECK(listed.snapshots.at(2).frees == 0u);
  CHECK(count_of(listed.held_by_snapshots) == 4);

  const std::uint64_t before = block_count();
  cluster.data(0).disk().set_capacity(used(0));
  world.run_for(3s);
  const rpc::Struct status = *ask("ring.health", {}).get<rpc::Struct>();
  const rpc::Struct& snapshots = *status.at("snapshots").get<rpc::Struct>();
  CHECK(count_of(rpc::number(snapshots, "bytes")) == 4);
  CHECK(rpc::text(rpc::structs(snapshots, "largest").at(0), "name") == "monday");
  const rpc::Struct finding = rpc::structs(*status.at("verdict").get<rpc::Struct>(), "findings").at(0);
  CHECK_THAT(rpc::text(finding, "advice"), Catch::Contains("Snapshots hold about"));
  const std::string metrics = metaserver::write_metrics(*rpc::from_value<answers::ClusterStatus>(status), {});
  CHECK_THAT(metrics, Catch::Contains("mendfs_metaserver_snapshots 3"));
  CHECK_THAT(metrics, Catch::Contains(R"(mendfs_metaserver_snapshot_frees_bytes{path="/",name="monday"} 1)"));

  cluster.data(0).disk().set_capacity(32 * kMiB);
  drop("monday");
  CHECK(shrinks_to(before / 2 * kBlock - 3 * kMiB / 2));
}

TEST_CASE_METHOD(SmallDisks, "a full disk does not blame snapshots that hold nothing", "[snapshots]") {
  put(0, pattern('a', 2 * kMiB));
  REQUIRE(take("monday"));
  put(2 * kMiB, pattern('b', 2 * kMiB));
  cluster.data(0).disk().set_capacity(used(0));
  world.run_for(3s);
  const rpc::Struct status = *ask("ring.health", {}).get<rpc::Struct>();
  const rpc::Struct finding = rpc::structs(*status.at("verdict").get<rpc::Struct>(), "findings").at(0);
  CHECK(rpc::text(finding, "title") == "The disk of dataserver 0 is full");
  CHECK_THAT(rpc::text(finding, "advice"), !Catch::Contains("napshot"));
}

// Each column of the upper layer has more runs than one page of a map.
TEST_CASE_METHOD(SmallDisks, "a merge goes over more than one page of the map", "[layers]") {
  put(0, pattern('a', kMiB));
  REQUIRE(take("monday"));
  const client::HandleId handle = open(*filesystem, "base", true);
  for (std::uint64_t i = 0; i < 300; ++i) put(handle, i * 6 * kBlockSizeDefault, pattern('b', 1536));
  sync_and_close(*filesystem, handle);
  drop("monday");
  CHECK(is_merged("base"));
  CHECK(is_right());
}

/// Files, their clones, versions and snapshots, and what each of them has to read as.
struct History : FrozenFiles {
  explicit History(std::uint64_t seed) : random(seed) {
    keep_trash(40s);
    files["base"] = {base, 0};
    filesystem->release(make("second"));
    files["second"] = {"", 1};
  }
  struct File {
    std::string bytes;
    int family = 0;
  };
  template <class Map>
  typename Map::iterator any_of(Map& map) {
    return std::next(map.begin(), static_cast<std::ptrdiff_t>(random.below(map.size())));
  }

  void change_one() {
    auto& [name, file] = *any_of(files);
    const std::uint64_t offset = random.below(40 * kBlock);
    const std::uint64_t size = random.between(1, random.one_in(3) ? 40 * kBlock : 3 * kBlock);
    const std::uint64_t kind = random.below(8);
    if (kind < 2) {
      file.bytes.resize(kind == 0 && random.one_in(2) ? 0 : offset);
      return truncate(name, file.bytes.size());
    }
    const client::HandleId handle = open(*filesystem, name, true);
    if (kind == 2 && offset < file.bytes.size()) {
      REQUIRE(run(world, filesystem->allocate(handle, client::AllocateMode::PunchHole, offset, size)).ok());
      file.bytes = with(file.bytes, offset, std::string(std::min(size, file.bytes.size() - offset), '\0'));
    } else {
      const std::string bytes = pattern(static_cast<char>('A' + random.below(26)), size);
      write_at(*filesystem, handle, offset, bytes);
      file.bytes = with(file.bytes, offset, bytes);
    }
    REQUIRE(run(world, filesystem->fsync(handle, false)).ok());
    if (random.one_in(6)) world.run_for(25s);
    filesystem->release(handle);
  }
  void step(int number) {
    const std::string name = "n" + std::to_string(number);
    const std::uint64_t kind = random.below(12);
    if (kind < 2) {
      REQUIRE(take(name));
      snapshots[name] = files;
    } else if (kind < 4 && !snapshots.empty()) {
      drop(snapshots.extract(any_of(snapshots)).key());
    } else if (kind == 4) {
      const auto source = any_of(files);
      clone(source->first, name);
      files[name] = source->second;
    } else if (const auto gone = any_of(files); kind == 5 && gone->first != "base") {
      remove(files.extract(gone).key());
    } else {
      change_one();
    }
    world.run_for(std::chrono::milliseconds(random.below(random.one_in(4) ? 15'000 : 500)));
  }
  bool has(const std::string& path, const std::string& bytes) {
    return *run(world, content_of_inode(*filesystem, find(path)->inode)) == bytes;
  }
  void check_all() {
    for (const auto& [name, file] : files) REQUIRE(has("/" + name, file.bytes));
    for (const auto& [snapshot, frozen_files] : snapshots)
      for (const auto& [name, file] : frozen_files)
        REQUIRE(has(fmt::format("/.snap/{}/{}", snapshot, name), file.bytes));
  }

  SimRandom random;
  std::map<std::string, File> files;
  std::map<std::string, std::map<std::string, File>> snapshots;
};

TEST_CASE("when all is deleted but the live files, the used space returns to their size", "[layers]") {
  const std::uint64_t seed = GENERATE(range(1u, 7u));
  CAPTURE(seed);
  History history(seed);
  for (int number = 0; number < 50; ++number) {
    history.step(number);
    if (number == 20 && seed % 3 == 0) history.migrate();
    if (number % 5 == 4) history.check_all();
  }
  for (const auto& [name, files] : std::exchange(history.snapshots, {})) history.drop(name);
  // Two clones that live keep the layer that they share.
  std::map<int, std::string> survivors;
  for (const auto& [name, file] : history.files)
    if (!survivors.contains(file.family) || history.random.one_in(2)) survivors[file.family] = name;
  std::erase_if(history.files, [&](const auto& file) {
    if (survivors.at(file.second.family) == file.first) return false;
    history.remove(file.first);
    return true;
  });
  history.world.run_for(120s);

  std::map<InodeNumber, std::uint64_t> allowed;  // blocks of all copies
  for (const auto& [name, file] : history.files) {
    const protocol::Attributes now = history.attributes(name);
    CHECK(now.below.empty());
    allowed[now.data()] = (now.size + now.layout.block_size - 1) / now.layout.block_size * now.layout.copy_count;
  }
  std::map<InodeNumber, std::uint64_t> stored;
  for (Slot slot = 0; slot < 3; ++slot) {
    const Result<std::vector<store::FileCount>> files = history.cluster.store(slot)->list_files(0, 1000);
    for (const store::FileCount& file : *files) stored[file.inode] += file.block_count;
  }
  for (const auto& [number, count] : stored) {
    REQUIRE(allowed.contains(number));
    CHECK(count <= allowed[number]);
  }
  history.check_all();
}

}  // namespace mendfs::sim::layer_space_test
