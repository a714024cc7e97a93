// Reads and writes through layers. The numbers are those of the table in docs/decisions/0030-layers.md, of what would
// lose or mix up bytes. The others are in layer_merges_test.cpp and versions_test.cpp.
#include <catch2/catch.hpp>
#include <string>

#include "protocol/meta/clone.h"
#include "protocol/meta/session.h"
#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim {

constexpr std::uint64_t kKib = 1024;

TEST_CASE_METHOD(LayeredFiles, "a clone takes no space, and each of the two is changed alone", "[layers]") {
  const std::set<InodeNumber> before = stored();
  clone("base", "clone");
  CHECK(stored() == before);
  CHECK(content("clone") == base);
  change("clone", kBlock, std::string(2 * kBlock, 'C'));
  change("base", 2 * kBlock, std::string(kSize, 'B'));
  CHECK(content("clone") == with(base, kBlock, std::string(2 * kBlock, 'C')));
  CHECK(content("base") == with(base, 2 * kBlock, std::string(kSize, 'B')));
}

TEST_CASE_METHOD(LayeredFiles, "1: a mount that knows only the old top sees what is written to the new one",
                 "[layers]") {
  const auto other = mount(cluster.new_client());
  const client::HandleId old = open(*other, "base", false);
  clone("base", "clone");
  // Only the write itself tells the dataservers of the seal.
  for (Slot slot = 0; slot < 3; ++slot) world.network().block(cluster.meta().id(), cluster.data(slot).id());
  change("base", 0, std::string(kSize, 'B'));
  world.network().heal_all();
  CHECK(read_all(*other, old) == std::string(kSize, 'B'));
}

TEST_CASE("3: a write that is undone hides nothing of the layer below", "[layers]") {
  LayeredFiles files(1);
  Cluster& cluster = files.cluster;
  files.clone("base", "clone");
  const protocol::Attributes clone = files.attributes("clone");
  const Slot primary = files.holders("clone", 0).front();
  auto writer = files.mount(cluster.new_client());
  const client::HandleId handle = files.open(*writer, "clone", true);
  files.write_at(*writer, handle, files.kBlock, "w");
  REQUIRE(run(files.world, writer->flush(handle)).ok());
  for (Slot slot = 0; slot < 3; ++slot)
    files.world.network().block(cluster.data(primary).id(), cluster.data(slot).id());
  files.write_at(*writer, handle, 0, std::string(files.kBlock, 'X'));
  files.world.run_for(100ms);
  writer.reset();
  cluster.data(primary).kill();
  files.world.network().heal_all();
  files.world.run_for(60s);
  cluster.start_all();
  REQUIRE(files.world.run_until([&] { return cluster.healthy(); }, 120s));

  for (const Slot slot : files.holders("clone", 0)) {
    const store::Piece piece = cluster.store(slot)->find(clone.data(), {0, clone.layout.slot_count, 1})->front();
    CHECK(piece.state == protocol::BlockState::Absent);
    CHECK_FALSE(piece.version.is_zero());
  }
  CHECK(files.content("clone") == files.with(files.base, files.kBlock, "w"));
}

TEST_CASE_METHOD(LayeredFiles, "4: a part of a block is written over the rest of it from below", "[layers]") {
  const Slot primary = holders("base", 1).front();
  SECTION("which is whole") {}
  SECTION("which is damaged at the primary") { damage_top("base", 1, primary, store::DamageMode::Flip); }
  clone("base", "clone");
  change("clone", kBlock + 100, "0123456789");
  CHECK(content("clone") == with(base, kBlock + 100, "0123456789"));
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(LayeredFiles, "5: the first write to a clone is not taken for one to an empty file", "[layers]") {
  // Each brings the promise of a version for the next new file.
  for (int i = 0; i < 8; ++i) {
    const client::HandleId other = make("new" + std::to_string(i));
    write(other, 'n');
    REQUIRE(run(world, filesystem->flush(other)).ok());
    filesystem->release(other);
  }
  const client::HandleId target = make("clone");
  REQUIRE(clone_into("base", target).ok());
  write_at(*filesystem, target, 0, "0123456789");
  REQUIRE(run(world, filesystem->flush(target)).ok());
  CHECK(content("clone") == with(base, 0, "0123456789"));
}

TEST_CASE_METHOD(LayeredFiles, "a clone does not overtake the close of its source", "[layers]") {
  world.network().faults().late_per_million = 400'000;
  world.network().faults().late_max = 1s;
  for (int i = 0; i < 30; ++i) {
    const client::HandleId target = make(std::to_string(i));
    const client::HandleId source = open(*filesystem, "base", false);
    change("base", 0, "new");
    const Result<void> cloned = run(world, filesystem->clone(*filesystem->offer(source), target));
    CHECK((cloned.ok() ? "" : cloned.error().message) == "");
    filesystem->release(source);
    sync_and_close(*filesystem, target);
  }
}

TEST_CASE_METHOD(LayeredFiles, "a clone that was refused is not made by another attempt of that call", "[layers]") {
  Network& network = cluster.new_client().env().network;
  const auto send = [&](const auto& request) {
    const Result<std::string> reply = run(
        world, rpc::call_packed(network, cluster.meta_address(), request.kMethod, pack(request), world.now() + 10s));
    REQUIRE(reply.ok());
    return unpack<protocol::MetaReply>(*reply)->code;
  };
  filesystem->release(make("clone"));
  world.run_for(12s);
  change("base", 0, base);
  protocol::OpenSessionRequest opening;
  opening.call.session = {1, 2};
  opening.release = own_release();
  opening.level = kLevel;
  REQUIRE(send(opening) == ErrorCode::Ok);
  protocol::CloneRequest request;
  request.call = {opening.call.session, 1, 1};
  request.inode = attributes("clone").inode;
  request.source = attributes("base").inode;

  cluster.data(0).kill();
  REQUIRE(send(request) == ErrorCode::Busy);
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 5s));
  CHECK(send(request) == ErrorCode::Busy);
  CHECK(attributes("clone").size == 0);
  ++request.call.sequence;
  CHECK(send(request) == ErrorCode::Ok);
}

TEST_CASE_METHOD(LayeredFiles, "8: a holder that has lost a block of the top does not pass off the older one",
                 "[layers]") {
  clone("base", "clone");
  change("clone", 0, std::string(kBlock, 'C'));
  const Slot slot = holders("clone", 0).at(GENERATE(0u, 1u));
  damage_top("clone", 0, slot, store::DamageMode::Delete);
  for (int i = 0; i < 4; ++i) CHECK(content("clone") == with(base, 0, std::string(kBlock, 'C')));
  const protocol::Attributes file = attributes("clone");
  CHECK(cluster.store(slot)->find(file.data(), {0, 3, 1})->front().state == protocol::BlockState::Data);
}

TEST_CASE_METHOD(LayeredFiles, "9: only a block that was never written lets the layer below show", "[layers]") {
  clone("base", "clone");
  change("clone", 0, std::string(kBlock, 'C'));
  const std::vector<Slot> slots = holders("clone", 0);
  SECTION("not a damaged one") {
    for (const Slot slot : slots) damage_top("clone", 0, slot, store::DamageMode::Flip);
    CHECK(content("clone") == kUnreadable);
    CHECK(content("base") == base);
  }
  SECTION("nor one that a holder does not know yet") {
    cluster.data(slots.front()).kill();
    cluster.data(slots.front()).wipe();
    cluster.start_all();
    CHECK(content("clone") == with(base, 0, std::string(kBlock, 'C')));
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
    cluster.data(slots.back()).kill();
    CHECK(content("clone") == with(base, 0, std::string(kBlock, 'C')));
  }
  SECTION("nor a hole") {
    const client::HandleId handle = open(*filesystem, "clone", true);
    REQUIRE(run(world, filesystem->allocate(handle, client::AllocateMode::PunchHole, 0, 4096)).ok());
    sync_and_close(*filesystem, handle);
    CHECK(content("clone") == with(base, 0, std::string(4096, '\0')));
  }
}

TEST_CASE_METHOD(LayeredFiles, "10: the data of all layers is data to who looks for holes", "[layers]") {
  change("base", 64 * kKib, "far");
  clone("base", "clone");
  change("clone", 32 * kKib, "between");
  const std::string expected = with(with(base, 64 * kKib, "far"), 32 * kKib, "between");
  const client::HandleId handle = open(*filesystem, "clone", false);
  const auto seek = [&](std::uint64_t from, client::SeekTo what) {
    return *run(world, filesystem->seek(handle, from, what));
  };
  CHECK(seek(0, client::SeekTo::Data) == 0u);
  CHECK(seek(0, client::SeekTo::Hole) == 8192u);
  CHECK(seek(8192, client::SeekTo::Data) == 32 * kKib);
  CHECK(seek(40 * kKib, client::SeekTo::Data) == 64 * kKib);
  filesystem->release(handle);

  // So it is to the mover, after which nothing is shared.
  human.set_redundancy(3, 1024);
  REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
  human.await_followers();
  REQUIRE(world.run_until([&] { return !human.is_busy(); }, 120s));
  CHECK(attributes("clone").layout.block_size == 1024);
  CHECK(content("clone") == expected);
  const std::set<InodeNumber> tops{attributes("base").data(), attributes("clone").data()};
  CHECK(world.run_until([&] { return stored() == tops; }, 60s));
}

TEST_CASE_METHOD(LayeredFiles, "11: what was cut off does not come back from below", "[layers]") {
  clone("base", "clone");
  const std::string cut = GENERATE("base", "clone");
  const std::size_t size = GENERATE(0u, 100u, 1024u);
  truncate(cut, size);
  truncate(cut, kSize);
  const std::string expected = base.substr(0, size) + std::string(kSize - size, '\0');
  CHECK(content(cut) == expected);
  change(cut, 200, "x");
  CHECK(content(cut) == with(expected, 200, "x"));
  const std::string other = cut == "base" ? "clone" : "base";
  CHECK(content(other) == base);
  remove(other);
  CHECK(is_merged(cut));
  CHECK(content(cut) == with(expected, 200, "x"));
}

TEST_CASE_METHOD(LayeredFiles, "11: nor does it after a second cut at a larger size", "[layers]") {
  clone("base", "clone");
  truncate("clone", 100);
  truncate("clone", kSize);
  truncate("clone", 2000);
  CHECK(content("clone") == base.substr(0, 100) + std::string(1900, '\0'));
}

TEST_CASE_METHOD(LayeredFiles, "15: a clone of what was not synced survives a power cut", "[layers]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  // The first one follows an fsync, so the mount has it synced.
  write(handle, 'A');
  REQUIRE(run(world, filesystem->flush(handle)).ok());
  write(handle, 'B');
  REQUIRE(run(world, filesystem->flush(handle)).ok());
  filesystem->release(handle);
  std::vector<store::Position> written;
  for (Slot slot = 0; slot < 3; ++slot) written.push_back(cluster.store(slot)->position());
  const int hours_ahead = GENERATE(0, 24);
  if (hours_ahead > 0) world.run_for(300ms);  // its times are told
  cluster.meta().loop().set_clock_skew(std::chrono::hours(hours_ahead));
  const client::HandleId target = make("clone");
  for (Slot slot = 0; slot < 3; ++slot) REQUIRE(cluster.store(slot)->durable() < written[slot]);
  REQUIRE(clone_into("base", target).ok());
  for (Slot slot = 0; slot < 3; ++slot) CHECK(cluster.store(slot)->durable() >= written[slot]);
  sync_and_close(*filesystem, target);
  cut_power_of_dataservers();
  CHECK(content("clone") == std::string(kSize, 'B'));
}

TEST_CASE_METHOD(LayeredFiles, "16: a file is not cloned while a restore may hide its writer", "[layers]") {
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId target = make("clone");
  world.run_for(12s);
  const client::HandleId handle = open(*writer, "base", true);
  CHECK(clone_into("base", target).code() == ErrorCode::Busy);
  writer->release(handle);
  world.run_for(12s);
  const std::string checkpoint = make_checkpoint();
  (void)open(*writer, "base", true);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  restore_under_mounts(checkpoint);
  CHECK(clone_into("base", target).code() == ErrorCode::Busy);
  world.network().heal_all();
  for (int i = 0; i < 20; ++i) CHECK(clone_into("base", target).code() == ErrorCode::Busy);
}

TEST_CASE_METHOD(LayeredFiles, "after a power cut, a clone does not wait for a mount that is away", "[layers]") {
  SimProcess& machine = cluster.new_client();
  const auto away = mount(machine);
  world.run_for(12s);
  world.network().block_both_ways(machine.id(), cluster.meta().id());
  cluster.meta().power_cut();
  cluster.start_all();
  filesystem = mount(cluster.new_client());
  clone("base", "clone");
  CHECK(content("clone") == base);
}

TEST_CASE_METHOD(LayeredFiles, "a dead writer's bytes count beyond the end of the layers", "[layers]") {
  clone("base", "clone");
  auto writer = mount(cluster.new_client());
  write_at(*writer, open(*writer, "clone", true), kSize, std::string(kBlock, 'W'));
  world.run_for(200ms);
  writer.reset();
  world.run_for(60s);
  CHECK(content("clone") == base + std::string(kBlock, 'W'));
}

TEST_CASE_METHOD(LayeredFiles, "what is no fit for a clone is refused, and nothing changes", "[layers]") {
  const client::HandleId target = make("clone");
  const client::HandleId source = open(*filesystem, "base", false);
  Uuid offer = *filesystem->offer(source);
  CHECK(run(world, filesystem->clone(offer, source)).code() == ErrorCode::AccessDenied);
  ++offer.low;
  CHECK(run(world, filesystem->clone(offer, target)).code() == ErrorCode::InvalidArgument);
  write_at(*filesystem, target, 0, "own");
  CHECK(clone_into("base", target).code() == ErrorCode::InvalidArgument);
  sync_and_close(*filesystem, target);
  CHECK(content("clone") == "own");
}

TEST_CASE_METHOD(LayeredFiles, "a file has a limited number of layers, and is read through all", "[layers]") {
  std::string expected = base;
  for (std::size_t i = 0; i < protocol::kLayerCountMax; ++i) {
    clone("base", "clone" + std::to_string(i));
    change("base", i * 150, std::to_string(i));
    expected = with(expected, i * 150, std::to_string(i));
  }
  CHECK(content("base") == expected);
  CHECK(content("clone1") == with(base, 0, "0"));
  CHECK(clone_into("base", make("one more")).code() == ErrorCode::TooManyLinks);
  for (std::size_t i = 0; i < protocol::kLayerCountMax; ++i) remove("clone" + std::to_string(i));
  CHECK(is_merged("base"));
  CHECK(content("base") == expected);
}

}  // namespace mendfs::sim
