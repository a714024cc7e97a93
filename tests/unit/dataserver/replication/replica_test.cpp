#include "dataserver/replication/replica.h"

#include <catch2/catch.hpp>
#include <deque>

#include "block/checksum.h"
#include "block/copy_sum.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test {

TEST_CASE("a mount or dataserver of an earlier release is refused with a true sentence", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  HelloRequest hello;
  hello.role = GENERATE(Role::Client, Role::Dataserver);
  hello.cluster = kCluster;
  hello.ring = 1;
  REQUIRE(ring.server(0).replica->on_hello(hello).ok());
  hello.known_level = kPromisedLevel - 1;
  const Result<HelloReply> refused = ring.server(0).replica->on_hello(hello);
  REQUIRE(refused.code() == ErrorCode::Refused);
  CHECK_THAT(refused.error().message, Catch::Contains("install the newer version of mendfs"));

  // The dataserver knows nothing about the level of another filesystem.
  ++hello.cluster.low;
  const Result<HelloReply> foreign = ring.server(0).replica->on_hello(hello);
  REQUIRE(foreign.code() == ErrorCode::Refused);
  CHECK_THAT(foreign.error().message, Catch::Contains("another cluster"));
}

TEST_CASE("a write is on both copies when it is answered", "[replica]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  const std::string bytes = filled(3 * test_block_size(), 'a');
  Result<WriteReply> written = ring.write(100, 0, bytes);
  REQUIRE(written.ok());
  CHECK(written->holders.size() == 2);
  for (Slot slot : {0u, 1u}) {
    Result<BlockRead> read = ring.read(slot, 100, 3);
    REQUIRE(read.ok());
    CHECK(read->state == BlockState::Data);
    CHECK(read->version == written->version);
    CHECK(read->bytes == filled(test_block_size(), 'a'));
    CHECK(read->verified);
  }
  Result<BlockRead> never_written = ring.read(0, 100, 9);
  REQUIRE(never_written.ok());
  CHECK(never_written->state == BlockState::Absent);
  CHECK(ring.read(2, 100, 0).code() == ErrorCode::Unavailable);
}

TEST_CASE("a ring may keep three copies", "[replica]") {
  Ring ring(4, 1, 3);
  REQUIRE(ring.become_ready());
  const Result<WriteReply> written = ring.write(100, 0, filled(test_block_size(), 'a'));
  REQUIRE(written.ok());
  CHECK(written->holders.size() == 3);
  for (Slot slot : {0u, 1u, 2u}) CHECK(ring.read(slot, 100, 0)->bytes == filled(test_block_size(), 'a'));
  CHECK(ring.read(3, 100, 0).code() == ErrorCode::Unavailable);

  ring.kill(2);
  ring.start(2);
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(100, 0, filled(100, 'b'), 50).ok());
  CHECK(ring.read(2, 100, 0)->bytes == filled(50, 'a') + filled(100, 'b') + filled(test_block_size() - 150, 'a'));
}

TEST_CASE("a watermark stays below a write that is still to be passed on", "[replica]") {
  Ring ring(4, 1, 4);
  REQUIRE(ring.become_ready());
  const auto part = [&](Slot a, Slot b) {
    ring.world.network().block_both_ways(ring.process(a).id(), ring.process(b).id());
  };
  // The first write reaches 0 and 1, and the second one only 0.
  ring.kill(2);
  ring.kill(3);
  REQUIRE_FALSE(ring.write(100, 0, filled(test_block_size(), 'a')).ok());
  part(0, 1);
  REQUIRE_FALSE(ring.write(101, 0, filled(test_block_size(), 'b')).ok());
  const Version second = ring.server(0).store->newest(Range{0});
  ring.change(Range{0}, {2, 3, 1, 0});
  ring.tell_all();
  part(0, 2);
  ring.start(2);
  ring.start(3);
  ring.world.run_for(10s);
  store::BlockStore& last = *ring.server(3).store;
  REQUIRE(sim::run(ring.world, last.sync()));
  REQUIRE((!last.newest(Range{0}).is_zero() && last.newest(Range{0}) < second));
  CHECK(last.watermark(Range{0}) < second);
}

TEST_CASE("partial writes of one block never undo each other", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  std::deque<SentWrite> writes;
  std::string expected(test_block_size(), '\0');
  for (std::uint32_t i = 0; i < 8; ++i) {
    const std::string piece = filled(50, static_cast<char>('a' + i));
    expected.replace(i * 60, 50, piece);
    writes.emplace_back(ring, ring.write_request(ring.file(5), 1, piece, i * 60), piece);
  }
  REQUIRE(ring.world.run_until([&] {
    return std::all_of(writes.begin(), writes.end(), [](const SentWrite& write) { return write.answer.has_value(); });
  }));
  for (const SentWrite& write : writes) CHECK(write.answer->ok());
  for (Slot slot : {1u, 2u}) {
    Result<BlockRead> read = ring.read(slot, 5, 1);
    REQUIRE(read.ok());
    CHECK(read->bytes == expected);
  }
}

TEST_CASE("a write over part of its first and last block keeps the rest of both", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(3 * test_block_size(), 'x')).ok());
  REQUIRE(ring.write(5, 0, filled(2 * test_block_size(), 'y'), 100).ok());
  const std::string first = filled(100, 'x') + filled(test_block_size() - 100, 'y');
  const std::string last = filled(100, 'y') + filled(test_block_size() - 100, 'x');
  for (Slot slot : {0u, 1u}) {
    CHECK(ring.read(slot, 5, 0)->bytes == first);
    CHECK(ring.read(slot, 5, 3)->bytes == filled(test_block_size(), 'y'));
    CHECK(ring.read(slot, 5, 6)->bytes == last);
  }
}

TEST_CASE("a short block reads as filled up with zeros", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size() + 7, 'x')).ok());
  CHECK(ring.read(1, 5, 3)->bytes == filled(7, 'x') + std::string(test_block_size() - 7, '\0'));
  REQUIRE(ring.write(5, 3, filled(3, 'z'), 20).ok());
  CHECK(ring.read(1, 5, 3)->bytes ==
        filled(7, 'x') + std::string(13, '\0') + filled(3, 'z') + std::string(test_block_size() - 23, '\0'));
}

TEST_CASE("a write waits for a holder that is down, and is answered when it is back", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  ring.kill(1);
  const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
  ring.world.run_for(12s);
  CHECK_FALSE(write.answer.has_value());
  const replication::ReplicaStatus status = ring.server(0).replica->status();
  CHECK(status.writes_blocked == 1);
  CHECK(status.blocked_on == 1);
  CHECK(status.blocked_ms > 10'000);
  ring.start(1);
  REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
  REQUIRE(write.answer->ok());
  REQUIRE(ring.become_ready());
  CHECK(ring.read(1, 5, 0)->bytes == filled(test_block_size(), 'b'));
  CHECK(ring.server(0).replica->status().writes_blocked == 0);
}

TEST_CASE("a write that arrives twice is applied once", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  const std::string bytes = filled(test_block_size(), 'a');
  WriteRequest request = ring.write_request(ring.file(5), 0, bytes);
  WriteRequest again = request;
  again.retry = true;
  Result<Answer<WriteRequest>> first = sim::run(ring.world, ring.send(request, bytes, ring.soon()));
  REQUIRE(first.ok());

  SECTION("to the same process") {
    REQUIRE(ring.write(5, 0, filled(test_block_size(), 'z')).ok());
    Result<Answer<WriteRequest>> second = sim::run(ring.world, ring.send(again, bytes, ring.soon()));
    REQUIRE(second.ok());
    CHECK(second->reply.version == first->reply.version);
    CHECK(ring.read(0, 5, 0)->bytes == filled(test_block_size(), 'z'));
  }
  SECTION("after the primary was killed") {
    REQUIRE(ring.write(5, 0, filled(test_block_size(), 'z')).ok());
    ring.kill(0);
    ring.start(0);
    REQUIRE(ring.become_ready());
    Result<Answer<WriteRequest>> second = sim::run(ring.world, ring.send(again, bytes, ring.soon()));
    REQUIRE(second.ok());
    CHECK(second->reply.version == first->reply.version);
    CHECK(ring.read(0, 5, 0)->bytes == filled(test_block_size(), 'z'));
  }
}

TEST_CASE("a write in flight when its primary is killed ends up on both copies or on none", "[replica]") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Ring ring(3, seed);
    REQUIRE(ring.become_ready());
    REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
    const std::string bytes = filled(test_block_size(), 'b');
    WriteRequest request = ring.write_request(ring.file(5), 0, bytes);
    WriteRequest again = request;
    again.retry = true;
    {
      const SentWrite write(ring, std::move(request), bytes);
      ring.world.run_for(Duration(ring.world.random().below(2'000'000)));
      ring.kill(0);
    }
    ring.start(0);
    REQUIRE(ring.become_ready());
    Result<BlockRead> primary = ring.read(0, 5, 0);
    Result<BlockRead> copy = ring.read(1, 5, 0);
    REQUIRE(primary.ok());
    REQUIRE(copy.ok());
    CHECK(primary->version == copy->version);
    CHECK(primary->bytes == copy->bytes);
    // The retry is applied if the write was not, and answered from memory if it was.
    Result<Answer<WriteRequest>> retried = sim::run(ring.world, ring.send(again, bytes, ring.soon()));
    REQUIRE(retried.ok());
    if (primary->bytes == bytes) CHECK(retried->reply.version == primary->version);
    CHECK(ring.read(1, 5, 0)->bytes == bytes);
  }
}

TEST_CASE("a fenced session's writes are refused, another's are taken", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  ring.server(0).replica->fence(kSession);
  CHECK(ring.write(5, 0, filled(test_block_size(), 'a')).code() == ErrorCode::Refused);
  CHECK(ring.write(5, 1, filled(test_block_size(), 'a')).ok());
}

TEST_CASE("without a grant no write is taken and reads go on", "[replica]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  ring.server(0).replica->grant_writes_until(ring.process(0).loop().now());
  CHECK(ring.write(5, 0, filled(test_block_size(), 'b')).code() == ErrorCode::Unavailable);
  CHECK(ring.read(0, 5, 0)->bytes == filled(test_block_size(), 'a'));
}

TEST_CASE("the loop does not wait for the disk to find out where a block lies", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'x')).ok());
  REQUIRE(sim::run(ring.world, ring.server(1).store->flush_index()).ok());
  ring.kill(1);
  ring.start(1);
  REQUIRE(ring.become_ready());
  const std::uint64_t before = ring.process(1).kv().loads();
  CHECK(ring.read(1, 5, 0)->bytes == filled(test_block_size(), 'x'));
  const std::uint64_t after = ring.process(1).kv().loads();
  CHECK(after > before);
  CHECK(ring.read(1, 5, 0)->bytes == filled(test_block_size(), 'x'));
  CHECK(ring.process(1).kv().loads() == after);
}

TEST_CASE("cuts decide which writes are taken and what is read", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  FileRef cut_file = ring.file(5);
  cut_file.cuts.add({1, 10});
  const std::string bytes = filled(5, 'b');
  WriteRequest request = ring.write_request(cut_file, 0, bytes, 20);
  REQUIRE(sim::run(ring.world, ring.send(std::move(request), bytes, ring.soon())).ok());
  // What was cut off before does not come back between the old end and the new bytes.
  const std::string expected = filled(10, 'a') + std::string(10, '\0') + bytes;
  for (Slot slot : {0u, 1u}) {
    ReadRequest read;
    read.file = cut_file;
    read.parts.push_back({ReadMode::Data, test_run(0, 1)});
    auto answer = sim::run(ring.world, ring.channel(slot).call(std::move(read), std::vector<Buffer>(), ring.soon()));
    REQUIRE(answer.ok());
    CHECK(text_of(answer->data).substr(0, expected.size()) == expected);
  }
  CHECK(ring.write(5, 0, filled(test_block_size(), 'c')).code() == ErrorCode::Stale);
  CutRecord deletion;
  deletion.inode = 5;
  deletion.deleted = true;
  std::vector<CutRecord> records;
  records.push_back(deletion);
  REQUIRE(sim::run(ring.world, ring.server(0).replica->record_cuts(std::move(records))).ok());
  // The metaserver forgets a deletion that is acknowledged.
  CHECK(ring.server(0).store->durable() == ring.server(0).store->position());
  WriteRequest late = ring.write_request(cut_file, 0, bytes);
  CHECK(sim::run(ring.world, ring.send(std::move(late), bytes, ring.soon())).code() == ErrorCode::StaleHandle);
}

TEST_CASE("an audit that is refused is not answered like one of a deleted file", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  AuditRequest request;
  request.files.push_back({ring.file(5), {test_run(0, 17)}});
  request.files[0].file.layout.block_size = kBlockSizeMax;
  const auto answer = sim::run(ring.world, ring.channel(0).call(request, std::vector<Buffer>(), ring.soon()));
  CHECK(answer.code() == ErrorCode::Malformed);
}

TEST_CASE("an audit sums up what a read of the same blocks would give", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  // Two records, each with a last block that is short, and a block never written.
  REQUIRE(ring.write(5, 0, filled(2 * test_block_size() + 100, 'a')).ok());
  REQUIRE(ring.write(5, 9, filled(test_block_size() + 7, 'b')).ok());
  const CopySum sum(42);
  AuditRequest request;
  request.seed = sum.seed();
  request.files.push_back({ring.file(5), {test_run(0, 6)}});
  const auto audited = [&](Slot slot) {
    auto answer = sim::run(ring.world, ring.channel(slot).call(request, std::vector<Buffer>(), ring.soon()));
    REQUIRE(answer.ok());
    REQUIRE(answer->reply.files.size() == 1);
    REQUIRE(answer->reply.files[0].is_known);
    return answer->reply.files[0].runs;
  };
  std::vector<std::uint64_t> expected;
  for (const BlockIndex block : {0, 3, 6, 9, 12}) {
    std::string bytes = ring.read(0, 5, block)->bytes;
    REQUIRE(bytes.size() == test_block_size());
    expected.push_back(sum.of(bytes_of(bytes), sha256(bytes_of(bytes))));
  }
  for (Slot slot : {0u, 1u}) {
    std::vector<std::uint64_t> sums;
    const std::vector<AuditRun> runs = audited(slot);
    for (const AuditRun& run : runs) sums.insert(sums.end(), run.sums.begin(), run.sums.end());
    CHECK(sums == expected);
    CHECK(runs.back().state == BlockState::Absent);
  }
  REQUIRE(sim::run(ring.world, ring.server(1).store->damage(5, test_run(9, 1), store::DamageMode::Flip, 1)).ok());
  std::vector<std::uint64_t> damaged;
  for (const AuditRun& run : audited(1)) damaged.insert(damaged.end(), run.sums.begin(), run.sums.end());
  REQUIRE(damaged.size() == expected.size());
  for (std::size_t i = 0; i < damaged.size(); ++i) CHECK((damaged[i] == expected[i]) == (i != 3));
}

TEST_CASE("impossible writes are refused and change nothing", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  const std::string bytes = filled(test_block_size(), 'b');
  WriteRequest request = ring.write_request(ring.file(5), 0, bytes);
  SECTION("fewer bytes than named") {
    CHECK(sim::run(ring.world, ring.send(request, bytes.substr(1), ring.soon())).code() == ErrorCode::Malformed);
  }
  SECTION("a block twice") {
    request.parts.push_back(request.parts[0]);
    CHECK(sim::run(ring.world, ring.send(request, bytes + bytes, ring.soon())).code() == ErrorCode::Malformed);
  }
  SECTION("blocks beyond the end of any file") {
    request.parts[0].blocks.first = 3 * (UINT64_MAX / 4);
    CHECK_FALSE(sim::run(ring.world, ring.send(request, bytes, ring.soon())).ok());
  }
  SECTION("another ring") {
    request.file.layout.ring = 9;
    CHECK(sim::run(ring.world, ring.send(request, bytes, ring.soon())).code() == ErrorCode::Refused);
  }
  CHECK(ring.read(0, 5, 0)->bytes == filled(test_block_size(), 'a'));
}

TEST_CASE("a durable write survives a power cut of both holders", "[replica]") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Ring ring(3, seed);
    REQUIRE(ring.become_ready());
    const std::string bytes = filled(4 * test_block_size(), 'd');
    WriteRequest request = ring.write_request(ring.file(5), 0, bytes);
    request.durable = true;
    REQUIRE(sim::run(ring.world, ring.send(std::move(request), bytes, ring.soon())).ok());
    for (Slot slot : {0u, 1u}) {
      Result<std::vector<store::Piece>> found = ring.server(slot).store->find(5, test_run(0, 4));
      REQUIRE(found.ok());
      CHECK(found->front().state == BlockState::Data);
      CHECK(ring.server(slot).store->durable() >= ring.server(slot).store->position());
    }
  }
}

TEST_CASE("a write is refused for the copy's full disk before anything is stored", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  const std::uint64_t capacity = ring.process(1).disk().capacity();
  Result<DiskSpace> space = ring.process(1).disk().space();
  REQUIRE(space.ok());
  // Half the reserve is left.
  const std::uint64_t used = space->total_bytes - space->free_bytes;
  ring.process(1).disk().set_capacity(used + store::StoreOptions().reserve_size / 2);
  ring.world.run_for(1s);
  // The primary learns of it with what it forwards: that one still goes into the reserve.
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'b')).ok());
  CHECK(ring.write(5, 3, filled(test_block_size(), 'c')).code() == ErrorCode::NoSpace);
  CHECK(ring.read(0, 5, 3)->state == BlockState::Absent);
  ring.process(1).disk().set_capacity(capacity);
  REQUIRE(ring.world.run_until([&] { return ring.write(5, 6, filled(test_block_size(), 'd')).ok(); }));
  CHECK(ring.read(1, 5, 6)->bytes == filled(test_block_size(), 'd'));
}

TEST_CASE("a write to a copy that turns out to be full is told of it, and gets there later", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  sim::SimDisk& disk = ring.process(1).disk();
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes);
  const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
  ring.world.run_for(500ms);
  CHECK_FALSE(write.answer.has_value());
  CHECK(ring.write(5, 3, filled(test_block_size(), 'c')).code() == ErrorCode::NoSpace);
  REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
  CHECK(write.answer->code() == ErrorCode::PartlyStored);
  disk.set_capacity(capacity);
  REQUIRE(ring.world.run_until([&] { return ring.write(5, 6, filled(test_block_size(), 'd')).ok(); }));
  CHECK(ring.read(1, 5, 0)->bytes == filled(test_block_size(), 'b'));
}

TEST_CASE("a write is refused while a copy has no room for what a restarted primary has", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  sim::SimDisk& disk = ring.process(1).disk();
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes);
  const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
  ring.world.run_for(500ms);
  ring.kill(0);
  ring.start(0);
  ring.world.run_for(5s);
  CHECK(ring.write(5, 3, filled(test_block_size(), 'c')).code() == ErrorCode::NoSpace);
  disk.set_capacity(capacity);
  REQUIRE(ring.world.run_until([&] { return ring.write(5, 6, filled(test_block_size(), 'd')).ok(); }));
  CHECK(ring.read(1, 5, 0)->bytes == filled(test_block_size(), 'b'));
}

TEST_CASE("writes go on when a full copy has room again while it catches up with another range", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  sim::SimDisk& disk = ring.process(1).disk();
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes + store::StoreOptions().reserve_size / 2);
  ring.world.run_for(1s);
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  REQUIRE(ring.write(5, 3, filled(test_block_size(), 'b')).code() == ErrorCode::NoSpace);
  const Range written = range_of(0, ring.file(5).layout);
  std::vector<store::RangeState>& states = ring.server(1).store->superblock().ranges;
  const auto other = std::ranges::find_if(states, [&](const store::RangeState& one) { return one.range != written; });
  REQUIRE(other != states.end());
  other->behind = true;
  disk.set_capacity(capacity);
  ring.world.run_for(5s);
  REQUIRE(other->behind);
  CHECK(ring.write(5, 3, filled(test_block_size(), 'c')).ok());
}

TEST_CASE("a write waits for a copy that went away while its disk was full", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  sim::SimDisk& disk = ring.process(1).disk();
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(disk.space()->total_bytes - disk.space()->free_bytes + store::StoreOptions().reserve_size / 2);
  ring.world.run_for(1s);
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  REQUIRE(ring.write(5, 3, filled(test_block_size(), 'b')).code() == ErrorCode::NoSpace);
  ring.kill(1);
  ring.world.run_for(1s);
  const SentWrite write(ring, 5, 3, filled(test_block_size(), 'c'));
  ring.world.run_for(1s);
  CHECK_FALSE(write.answer.has_value());
  disk.set_capacity(capacity);
  ring.start(1);
  REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
  CHECK(write.answer->ok());
}

TEST_CASE("a holder that comes back as an emptied store shakes hands before it is forwarded to", "[replica]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(5, 0, filled(test_block_size(), 'a')).ok());
  ring.kill(1);
  ring.process(1).wipe();
  const SentWrite write(ring, 5, 0, filled(test_block_size(), 'b'));
  ring.start(1, false);
  REQUIRE(ring.world.run_until([&] { return write.answer.has_value(); }));
  CHECK(write.answer->ok());
  const store::RangeState* state = ring.server(1).store->superblock().range_state(Range{0});
  REQUIRE(state != nullptr);
  CHECK(state->refused_below == ring.server(0).store->superblock().term_confirmed);
  ForwardRequest old_term;
  old_term.range = Range{0};
  old_term.term = state->refused_below - 1;
  Caller primary;
  primary.role = Role::Dataserver;
  CHECK(sim::run(ring.world, ring.server(1).replica->serve(old_term, Buffer(), primary)).code() == ErrorCode::Refused);
}

}  // namespace mendfs::test
