#include "dataserver/rebuild/rebuild.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <sstream>

#include "protocol/common/timing.h"
#include "tests/unit/dataserver/rebuild/rebuild_fixture.h"

namespace mendfs::test {
namespace {

using replication::Completeness;

TEST_CASE("an emptied dataserver fills itself again", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 5, 12);
  for (const Slot slot : {0u, 2u}) REQUIRE(sim::run(ring.world, ring.server(slot).store->sync()).ok());
  wipe(ring, 1);
  ring.start(1, false);
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  check_files(ring, 1, 5, 12);
  // Absent is an answer again.
  CHECK(ring.read(1, 99, 0)->state == BlockState::Absent);
  for (const RangeProgress& progress : rebuild_of(ring, 1).progress()) CHECK(progress.complete);
  // Its neighbours have nothing to send it when they start.
  for (const Range range : ring.server(1).replica->node().ranges())
    CHECK(ring.server(1).store->watermark(range) > Version{});
}

TEST_CASE("a dataserver says that a range is complete only when a restart would find it so", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 12);
  wipe(ring, 1);
  ring.start(1, false);
  ring.process(1).disk().set_latency(20ms, 40ms);
  std::optional<Range> told;
  REQUIRE(ring.world.run_until([&] {
    if (!ring.server(1).attached) return false;
    for (const RangeProgress& progress : rebuild_of(ring, 1).progress())
      if (progress.complete) told = progress.range;
    return told.has_value();
  }));
  ring.process(1).power_cut();
  Result<store::Superblock> saved = store::load_superblock(ring.process(1).disk());
  REQUIRE(saved.ok());
  REQUIRE(saved->range_state(*told) != nullptr);
  CHECK(saved->range_state(*told)->complete);
}

/// As a client does for fallocate: `count` blocks of zeros of the primary of `first`.
void punch(Ring& ring, InodeNumber inode, BlockIndex first, std::uint32_t count) {
  WriteRequest request = ring.write_request(ring.file(inode), first, std::string(test_block_size(), 'x'));
  WritePart& hole = request.parts.front();
  hole.kind = RunKind::Hole;
  hole.blocks.count = count;
  hole.digests.clear();
  REQUIRE(sim::run(ring.world, ring.send(std::move(request), "", ring.soon())).ok());
}

TEST_CASE("a rebuild reads each record once, in the order of the log, and seldom syncs", "[rebuild]") {
  const TwoCopies two_copies;
  constexpr std::size_t kRecords = 48;
  constexpr std::size_t kRecordSize = 256 << 10;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  // On server 0, the records that server 1 needs lie between as many others.
  for (InodeNumber inode = 10; inode < 10 + kRecords; ++inode)
    for (const BlockIndex first : {0, 2}) REQUIRE(ring.write(inode, first, filled(kRecordSize, 'x')).ok());
  ring.world.run_for(10s);
  wipe(ring, 1);
  for (const Slot slot : {0, 1}) ring.process(slot).disk().record_operations(true);
  ring.start(1, false);
  REQUIRE(ring.until_complete(1));

  std::vector<std::pair<std::string, std::size_t>> records;
  std::size_t read_count = 0;
  std::size_t read_size = 0;
  for (const std::string& operation : ring.process(0).disk().take_operations()) {
    std::string kind;
    std::string name;
    std::size_t offset = 0;
    std::size_t size = 0;
    std::istringstream(operation) >> kind >> name >> offset >> size;
    if (kind != "read") continue;
    ++read_count;
    read_size += size;
    if (size >= kRecordSize) records.emplace_back(name, offset);
  }
  CHECK(records.size() == kRecords);
  CHECK(std::ranges::is_sorted(records));
  // The listing reads the head of each record, also of the others.
  CHECK(read_count <= 3 * kRecords + 8);
  CHECK(read_size <= kRecords * kRecordSize * 17 / 10);
  const std::vector<std::string> written = ring.process(1).disk().take_operations();
  CHECK(std::ranges::count_if(written, [](const auto& line) { return line.starts_with("sync segments"); }) <= 4);
}

TEST_CASE("an emptied dataserver takes over holes of any length and number", "[rebuild]") {
  constexpr std::uint32_t kLong = 1u << 17;
  constexpr InodeNumber kFiles = 300;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  punch(ring, 5, 0, kLong);
  for (InodeNumber inode = 10; inode < 10 + kFiles; ++inode) punch(ring, inode, 0, 1000);
  wipe(ring, 1);
  ring.start(1, false);
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  const auto state = [&](InodeNumber inode, BlockIndex block) { return ring.read(1, inode, block)->state; };
  for (const BlockIndex index : {0u, kLong / 2, kLong - 1}) CHECK(state(5, 3 * index) == BlockState::Hole);
  CHECK(state(5, 3 * kLong) == BlockState::Absent);
  for (InodeNumber inode = 10; inode < 10 + kFiles; ++inode) CHECK(state(inode, 3 * 999) == BlockState::Hole);
}

TEST_CASE("an emptied dataserver takes nothing from others before the metaserver knows of it", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring, false);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 12);
  wipe(ring, 1);
  ring.start(1, false);
  ring.world.run_for(20s);
  CHECK(ring.read(1, 10, 1)->state == BlockState::Unknown);
  CHECK(rebuild_job_of(ring, 1).waits_for == "the metaserver has not heard of this start yet");
  CHECK(rebuild_job_of(ring, 1).waited_seconds >= 10);
  rebuild_of(ring, 1).set_start_known();
  REQUIRE(ring.until_complete(1));
  check_files(ring, 1, 1, 12);
  ring.world.run_for(2s);
  CHECK(rebuild_job_of(ring, 1).waits_for.empty());
}

TEST_CASE("while it is rebuilt a dataserver does not know, and takes writes", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 6);
  wipe(ring, 1);
  // It can shake hands with everybody, but its source of range 0 hangs before it can stream.
  ring.attach = nullptr;
  ring.start(1, false);
  REQUIRE(ring.become_ready());
  CHECK(ring.read(1, 10, 0)->state == BlockState::Unknown);
  CHECK(ring.read(1, 10, 1)->state == BlockState::Unknown);
  // Block 1 is its own: part of it is merged with the bytes of the other holder.
  REQUIRE(ring.write(10, 1, "new", 0).ok());
  const std::string expected = "new" + content(10, 1).substr(3);
  CHECK(ring.read(2, 10, 1)->bytes == expected);
  // Block 0 belongs to slot 0, which forwards it.
  REQUIRE(ring.write(10, 0, "new", 0).ok());
  CHECK(ring.read(0, 10, 0)->bytes == "new" + content(10, 0).substr(3));
}

TEST_CASE("a part of a block whose only copy is damaged is not merged with nothing during a rebuild", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 6);
  wipe(ring, 1);
  ring.attach = nullptr;
  ring.start(1, false);
  REQUIRE(ring.become_ready());
  // Block 1 is its own; the other copy is on slot 2.
  REQUIRE(sim::run(ring.world, ring.server(2).store->damage(10, test_run(1, 1), store::DamageMode::Flip, 1)).ok());
  CHECK(ring.write(10, 1, "new", 0).code() == ErrorCode::Io);
  REQUIRE(ring.write(10, 1, content(10, 100)).ok());
  CHECK(ring.read(2, 10, 1)->bytes == content(10, 100));
}

TEST_CASE("a rebuild that is killed again and again ends complete", "[rebuild]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Ring ring(3, seed);
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    write_files(ring, 8, 12);
    wipe(ring, 1);
    ring.start(1, false);
    for (int kill = 0; kill < 4; ++kill) {
      ring.world.run_for(Duration(ring.world.random().below(20'000'000)));
      const Slot victim = kill % 2 == 0 ? 1 : 0;
      ring.kill(victim);
      ring.start(victim, victim != 1);
    }
    REQUIRE(ring.until_complete(1));
    REQUIRE(ring.become_ready());
    check_files(ring, 1, 8, 12);
  }
}

TEST_CASE("writes during a rebuild are all there afterwards", "[rebuild]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Ring ring(3, seed);
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    write_files(ring, 4, 9);
    wipe(ring, 1);
    ring.start(1, false);
    REQUIRE(ring.become_ready());
    for (BlockIndex block = 0; block < 9; block += 2) REQUIRE(ring.write(11, block, content(11, block + 100)).ok());
    REQUIRE(ring.until_complete(1));
    for (BlockIndex block = 0; block < 9; block += 2)
      for (Slot slot : ring.lists.find(Range{static_cast<std::uint32_t>(block % 3)})->slots())
        CHECK(ring.read(slot, 11, block)->bytes == content(11, block + 100));
  }
}

TEST_CASE("what the only source cannot verify is lost after a rebuild, and nothing else", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 12);
  // Range 0: slots 0 and 1.
  REQUIRE(sim::run(ring.world, ring.server(0).store->damage(10, test_run(3, 1), store::DamageMode::Flip, 1)).ok());
  wipe(ring, 1);
  ring.start(1, false);
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  CHECK(ring.read(1, 10, 3)->state == BlockState::Lost);
  CHECK(ring.read(1, 10, 0)->bytes == content(10, 0));
  CHECK(ring.read(1, 10, 6)->bytes == content(10, 6));
}

TEST_CASE("two neighbours wiped together lose their common range, visibly", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 2, 6);
  wipe(ring, 0);
  wipe(ring, 1);
  ring.start(0, false);
  ring.start(1, false);
  // Range 0 is on slots 0 and 1 only; 2 and 1 have their other holder on slot 2.
  REQUIRE(ring.world.run_until([&] {
    return ring.server(0).replica && ring.server(1).replica &&
           ring.server(0).replica->node().completeness(Range{0}) == Completeness::NoSource &&
           ring.server(1).replica->node().completeness(Range{0}) == Completeness::NoSource &&
           ring.server(1).replica->node().is_complete(Range{1}) && ring.server(0).replica->node().is_complete(Range{2});
  }));
  REQUIRE(ring.world.run_until([&] { return ring.channel(0).is_up() && ring.channel(1).is_up(); }));
  CHECK(ring.read(0, 10, 0)->state == BlockState::Lost);
  CHECK(ring.read(1, 10, 0)->state == BlockState::Lost);
  CHECK(ring.write(10, 0, content(10, 0)).code() == ErrorCode::Unavailable);

  HeartbeatRequest declared;
  declared.lost.push_back({Range{0}, 50});
  declared.lost_now.push_back(Range{0});
  for (Slot slot : {0u, 1u}) {
    HeartbeatRequest request = declared;
    REQUIRE(sim::run(ring.world, rebuild_of(ring, slot).handle_heartbeat(std::move(request))).ok());
  }
  REQUIRE(ring.until_complete(0));
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.become_ready());
  CHECK(ring.read(0, 10, 0)->state == BlockState::Lost);
  // Files made since are complete by birth.
  CHECK(ring.read(0, 51, 0)->state == BlockState::Absent);
  CHECK(ring.write(10, 0, "part", 3).code() == ErrorCode::Io);
  REQUIRE(ring.write(10, 0, content(10, 7)).ok());
  CHECK(ring.read(1, 10, 0)->bytes == content(10, 7));
}

TEST_CASE("a machine that lost power catches up and then knows again", "[rebuild]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Ring ring(3, seed);
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    write_files(ring, 3, 9);
    const Slot victim = static_cast<Slot>(seed % 3);
    ring.cut_power(victim);
    ring.start(victim);
    REQUIRE(ring.until_complete(victim));
    REQUIRE(ring.become_ready());
    check_files(ring, victim, 3, 9);
  }
}

TEST_CASE("after a power cut of all machines both copies agree and what was synced is there", "[rebuild]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Ring ring(3, seed);
    attach_rebuild(ring);
    REQUIRE(ring.become_ready());
    write_files(ring, 2, 9);
    ring.world.run_for(6s);
    REQUIRE(ring.write(30, 0, content(30, 0)).ok());
    for (Slot slot = 0; slot < 3; ++slot) ring.cut_power(slot);
    for (Slot slot = 0; slot < 3; ++slot) ring.start(slot);
    for (Slot slot = 0; slot < 3; ++slot) REQUIRE(ring.until_complete(slot));
    REQUIRE(ring.become_ready());
    for (Slot slot = 0; slot < 3; ++slot) check_files(ring, slot, 2, 9);
    CHECK(ring.read(0, 30, 0)->version == ring.read(1, 30, 0)->version);
  }
}

TEST_CASE("a server killed without a reboot serves at once, with all others gone", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 3);
  for (Slot slot = 0; slot < 3; ++slot) ring.kill(slot);
  REQUIRE(ring.world.run_until([&] { return !ring.channel(0).is_up(); }));
  ring.start(0);
  REQUIRE(ring.world.run_until([&] { return ring.channel(0).is_up(); }));
  CHECK(ring.read(0, 10, 0)->bytes == content(10, 0));
  CHECK(ring.read(0, 77, 0)->state == BlockState::Absent);
}

TEST_CASE("an old copy of a store is complete for nothing, and is brought up to date", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 6);
  HeartbeatRequest request;
  request.confirmed_term = 1000;
  REQUIRE(sim::run(ring.world, rebuild_of(ring, 1).handle_heartbeat(std::move(request))).ok());
  CHECK(ring.read(1, 10, 0)->state == BlockState::Unknown);
  // The store stays incomplete where it is the primary, because only another primary can replace its last writes.
  ring.world.run_for(2s);
  CHECK_FALSE(ring.server(1).replica->node().is_complete(Range{1}));

  // The leader chooses another primary and grants the store a new term. In a Ring, a new term takes a restart.
  ring.kill(1);
  REQUIRE(ring.world.run_until([&] { return !ring.channel(1).is_up(); }));
  ring.change(Range{1}, {2, 1}, kCopyCountDefault);
  ring.tell_all();
  ring.start(1);
  REQUIRE(ring.until_complete(1));
  REQUIRE(ring.world.run_until([&] { return ring.channel(1).is_up(); }));
  check_files(ring, 1, 1, 6);
}

TEST_CASE("a store is no source until the metaserver has seen that it is no old copy", "[rebuild]") {
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  write_files(ring, 1, 6);
  for (const Slot slot : {0u, 2u}) ring.server(slot).replica->grant_writes_until(Time::min());
  wipe(ring, 1);
  ring.start(1, false);
  ring.world.run_for(10s);
  CHECK(ring.read(1, 77, 0)->state == BlockState::Unknown);
  for (const Slot slot : {0u, 2u}) ring.server(slot).replica->grant_writes_until(ring.world.now() + 24h);
  REQUIRE(ring.until_complete(1));
  check_files(ring, 1, 1, 6);
}

TEST_CASE("servers that all lost power say what they had kept of it", "[rebuild]") {
  const TwoCopies two_copies;
  Ring ring;
  attach_rebuild(ring);
  REQUIRE(ring.become_ready());
  const Result<WriteReply> old_write = ring.write(5, 0, filled(test_block_size(), 'a'));
  REQUIRE(old_write.ok());
  ring.world.run_for(timing::kDataSyncEvery);
  const Result<WriteReply> new_write = ring.write(5, 3, filled(test_block_size(), 'b'));
  REQUIRE(new_write.ok());
  for (Slot slot : {0u, 1u}) ring.cut_power(slot);
  for (Slot slot : {0u, 1u}) ring.start(slot);
  REQUIRE(ring.until_complete(0));
  REQUIRE(ring.until_complete(1));
  for (std::size_t i = 0; i < 2; ++i) {
    const HolderPosition& position = old_write->holders.at(i);
    SyncRequest request;
    request.position = position.position;
    const Result<Answer<SyncRequest>> synced =
        sim::run(ring.world, ring.channel(position.slot).call(std::move(request), std::vector<Buffer>(), ring.soon()));
    REQUIRE(synced.ok());
    CHECK(synced->reply.durable.boot != position.boot);
    REQUIRE(synced->reply.earlier.size() == 1);
    CHECK(synced->reply.earlier.front().boot == position.boot);
    CHECK(synced->reply.earlier.front().kept_until >= position.position);
  }
}

}  // namespace
}  // namespace mendfs::test
