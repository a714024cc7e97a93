// Holders that change while blocks are written (docs/decisions/0025-lists-of-holders.md).
#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test::lists_test {
namespace {

constexpr InodeNumber kFile = 5;
constexpr Range kRange{0};
std::string old_block() { return filled(test_block_size(), 'o'); }
std::string new_block() { return filled(test_block_size(), 'n'); }

void check_copy(Ring& ring, Slot slot, const std::string& bytes, BlockIndex block = 0) {
  const Result<BlockRead> read = ring.read(slot, kFile, block);
  REQUIRE(read.ok());
  CAPTURE(slot, block);
  CHECK(read->state == BlockState::Data);
  CHECK(read->bytes == bytes);
}

/// A copy that a server appended as primary before it was taken off, and that nobody else got.
Run unacknowledged(const Layout& layout, Version version) {
  Run run;
  run.header.inode = kFile;
  run.header.layout = layout;
  run.header.blocks = run_in(layout, 0, 1);
  run.header.version = version;
  run.header.writer = {{9, 9}, 1};
  run.header.last_size = test_block_size();
  run.data = Buffer::copy_of(bytes_of(new_block()));
  run.digests = digests_of(run.data, test_block_size());
  return run;
}

}  // namespace

TEST_CASE("writes go on without a holder that has left the list", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  ring.kill(1);
  const WriteRequest request = ring.write_request(ring.file(kFile), 0, new_block());
  const SentWrite waiting(ring, request, new_block());
  ring.world.run_for(3s);
  CHECK_FALSE(waiting.answer.has_value());
  ring.change(kRange, {0});
  ring.tell_all();
  REQUIRE(ring.world.run_until([&] { return waiting.answer.has_value(); }));
  CHECK(waiting.answer->code() == ErrorCode::Unavailable);
  WriteRequest again = request;
  again.retry = true;
  const Result<WriteReply> written = ring.write_until_done(again, new_block());
  REQUIRE(written.ok());
  CHECK(written->holders.size() == 1);
  check_copy(ring, 0, new_block());
  // It was stored under the list before, and is not written again.
  CHECK(written->version < Version{ring.lists.find(kRange)->number, 0});
  CHECK(ring.write(kFile, 0, old_block())->version > Version{ring.lists.find(kRange)->number, 0});
}

TEST_CASE("another holder goes on as the primary, with all that was written", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  ring.kill(0);
  ring.change(kRange, {1});
  ring.tell_all();
  check_copy(ring, 1, old_block());
  const Result<WriteReply> written = ring.write_until_done(ring.write_request(ring.file(kFile), 0, "x", 7), "x");
  REQUIRE(written.ok());
  check_copy(ring, 1, filled(7, 'o') + "x" + filled(test_block_size() - 8, 'o'));
  CHECK(ring.server(1).replica->status().takes_writes);
}

TEST_CASE("a primary that has not heard that it is none any more acknowledges nothing", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  const WriteRequest late = ring.write_request(ring.file(kFile), 0, new_block());
  SECTION("the other holder has heard of its list") {
    ring.change(kRange, {1});
    ring.tell(1);
  }
  SECTION("the other holder knows only its term") {
    ring.change(kRange, {1, 0});
    ring.tell(1);
    // It takes no write before it has shaken hands, and the old primary does not answer that before it has heard.
    WriteRequest early = ring.write_request(ring.file(kFile), 0, old_block());
    CHECK(sim::run(ring.world, ring.send(early, old_block(), ring.soon())).code() == ErrorCode::Unavailable);
  }
  std::optional<Result<Answer<WriteRequest>>> answer;
  Scope scope;
  std::vector<Buffer> data;
  data.push_back(Buffer::copy_of(bytes_of(new_block())));
  scope.spawn(sim::detail::keep_result(ring.channel(0).call(late, std::move(data), ring.soon()), &answer));
  ring.world.run_for(5s);
  CHECK_FALSE(answer.has_value());
  check_copy(ring, 1, old_block());
  ring.tell_all();
  REQUIRE(ring.world.run_until([&] { return answer.has_value(); }));
  CHECK(answer->code() == ErrorCode::Unavailable);
}

TEST_CASE("writes go on as soon as the other holder has heard of a new list", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  ring.change(kRange, {0, 1});
  ring.tell(0);
  ring.world.run_for(300ms);
  ring.tell(1);
  const Time told = ring.world.now();
  const std::uint64_t saves = ring.server(1).store->superblock().save_number;
  REQUIRE(ring.become_ready());
  CHECK(ring.world.now() - told < 30ms);
  // The disk may be busy, and knows the list already.
  CHECK(ring.server(1).store->superblock().save_number == saves);
}

TEST_CASE("a new list has nobody send what the others have, though it was not synced yet", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  const store::Position before = ring.server(1).store->position();
  REQUIRE(ring.server(1).store->durable() < before);
  ring.change(kRange, {0, 1});
  ring.tell_all();
  REQUIRE(ring.become_ready());
  CHECK(ring.server(1).store->position() == before);
  REQUIRE(ring.write(kFile, 0, new_block()).ok());
  check_copy(ring, 1, new_block());
}

TEST_CASE("whoever does not know the sender's lists may have been taken off one, and says nothing", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  ring.change(kRange, {0});
  CHECK(ring.read(1, kFile, 0).code() == ErrorCode::Unavailable);
  CHECK(ring.write(kFile, 0, new_block()).code() == ErrorCode::Unavailable);
  const std::uint64_t lists = ring.lists.newest();
  Caller primary;
  primary.role = Role::Dataserver;
  replication::Replica& replica = *ring.server(1).replica;
  const auto ask = [&](auto request) {
    request.lists = lists;
    request.range = kRange;
    return sim::run(ring.world, replica.serve(std::move(request), Buffer(), primary)).code();
  };
  CHECK(ask(ForwardRequest()) == ErrorCode::Unavailable);
  CHECK(ask(FetchRequest()) == ErrorCode::Unavailable);
  CHECK(ask(ListRequest()) == ErrorCode::Unavailable);
  CHECK(ask(HandshakeRequest()) == ErrorCode::Unavailable);
  CHECK(ask(AskWriteRequest()) == ErrorCode::Unavailable);
  CHECK(ask(WriteAnewRequest()) == ErrorCode::Unavailable);
}

TEST_CASE("a direct write counts only if its client knows the present holders", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  const auto durable = [&](const std::string& bytes) {
    WriteRequest request = ring.write_request(ring.file(kFile), 0, bytes);
    request.durable = true;
    return sim::run(ring.world, ring.send(std::move(request), bytes, ring.soon()));
  };
  const FileRef before = ring.file(kFile);
  ring.change(kRange, {0, 1});
  ring.tell_all();
  REQUIRE(ring.become_ready());
  REQUIRE(durable(old_block()).ok());
  const PromisedVersion promise = durable(old_block())->reply.next;
  REQUIRE_FALSE(promise.version.is_zero());
  for (const FileRef& file : {before, ring.file(kFile)}) {
    const WriteRequest write = ring.write_request(file, 0, new_block());
    DirectWriteRequest request;
    request.id = write.id;
    request.file = file;
    request.ranges.push_back({kRange, promise, write.parts});
    for (const Slot slot : {0u, 1u}) {
      std::vector<Buffer> data;
      data.push_back(Buffer::copy_of(bytes_of(new_block())));
      const auto answer = sim::run(ring.world, ring.channel(slot).call(request, std::move(data), ring.soon()));
      REQUIRE(answer.ok());
      CHECK(answer->reply.stored.size() == (file.lists == before.lists ? 0 : 1));
    }
  }
  for (const Slot slot : {0u, 1u}) check_copy(ring, slot, new_block());
}

TEST_CASE("where writes go on without a holder, clients read only while the metaserver is heard of", "[lists]") {
  const TwoCopies two_copies;
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  const auto heard_before = [&](Duration ago) {
    for (const Slot slot : {0u, 1u})
      ring.server(slot).replica->grant_writes_until(ring.world.now() - ago + timing::kWriteGrant);
  };
  heard_before(timing::kReadGrant);
  check_copy(ring, 0, old_block());
  // It may have been taken off the list while it was away.
  ring.server(1).replica->grant_writes_until(Time::min());
  CHECK(ring.read(1, kFile, 0)->state == BlockState::Unknown);
  ring.change(kRange, {0, 1}, 1);
  ring.tell_all();
  for (const Slot slot : {0u, 1u}) CHECK(ring.read(slot, kFile, 0)->state == BlockState::Unknown);
  heard_before(timing::kReadGrant - 1s);
  for (const Slot slot : {0u, 1u}) check_copy(ring, slot, old_block());
}

TEST_CASE("what a holder has that was away, and nobody was told of, is never seen", "[lists]") {
  Ring ring(3, 1, 3);
  REQUIRE(ring.become_ready());
  bool is_written = false;
  SECTION("of a block that was written") { is_written = ring.write(kFile, 0, old_block()).ok(); }
  SECTION("of a block that never was") {}
  const Run stray = unacknowledged(ring.file(kFile).layout, {ring.server(0).store->superblock().term_confirmed, 99});
  REQUIRE(ring.server(0).store->append(std::span(&stray, 1), store::SpaceUse::Normal).ok());
  ring.change(kRange, {1, 2});
  ring.tell_all();
  ring.change(kRange, {1, 2, 0});
  ring.tell_all();
  REQUIRE(ring.become_ready());
  // Not by a handshake, not by a repair.
  RepairRequest repair;
  repair.file = ring.file(kFile);
  repair.blocks.push_back(test_run(0, 1));
  REQUIRE(sim::run(ring.world, ring.channel(1).call(repair, std::vector<Buffer>(), ring.soon())).ok());
  const auto check = [&](Slot slot) {
    const Result<BlockRead> read = ring.read(slot, kFile, 0);
    REQUIRE(read.ok());
    if (is_written) CHECK(read->bytes == old_block());
    if (!is_written) CHECK((read->state == BlockState::Absent || read->state == BlockState::Hole));
  };
  for (const Slot slot : {1u, 2u}) check(slot);
  CHECK(ring.read(0, kFile, 0)->state == BlockState::Unknown);

  WriteAnewRequest request;
  request.lists = ring.lists.newest();
  request.range = kRange;
  request.runs.push_back({stray.header, {}});
  Caller holder;
  holder.role = Role::Dataserver;
  for (int i = 0; i < 2; ++i)
    REQUIRE(sim::run(ring.world, ring.server(1).replica->serve(request, Buffer(), holder)).ok());
  store::RangeState* state = ring.server(0).store->superblock().range_state(kRange);
  state->behind = state->returned = false;
  for (const Slot slot : {0u, 1u, 2u}) check(slot);
  CHECK(ring.read(0, kFile, 0)->version == ring.read(1, kFile, 0)->version);
  CHECK(ring.read(0, kFile, 0)->version > stray.header.version);
}

TEST_CASE("what a new primary finds at one holder, and nobody was told of, comes to all", "[lists]") {
  const Slot has_it = GENERATE(1u, 2u);
  Ring ring(3, 1, 3);
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  const Run stray = unacknowledged(ring.file(kFile).layout, {ring.server(0).store->superblock().term_confirmed, 99});
  REQUIRE(ring.server(has_it).store->append(std::span(&stray, 1), store::SpaceUse::Copies).ok());
  // It hears of the list last: the primary is done with the other one by then.
  ring.change(kRange, {0, 1, 2});
  for (const Slot slot : {0u, 3 - has_it}) ring.tell(slot);
  ring.world.run_for(100ms);
  ring.tell(has_it);
  REQUIRE(ring.become_ready());
  ring.world.run_for(100ms);
  for (const Slot slot : {0u, 1u, 2u}) CHECK(ring.read(slot, kFile, 0)->version == stray.header.version);
}

TEST_CASE("a listing says of its server what was true when it began", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  // Behind, and with nothing in memory: the listing waits for the disk.
  REQUIRE(sim::run(ring.world, ring.server(1).store->sync()).ok());
  ring.cut_power(1);
  ring.start(1);
  REQUIRE(ring.world.run_until([&] { return ring.server(1).replica != nullptr; }));
  store::BlockStore& store = *ring.server(1).store;
  for (std::uint32_t i = 0; i < 100; ++i) {
    const Run run = unacknowledged(ring.file(kFile).layout, {1, 50 + i});
    REQUIRE(store.append(std::span(&run, 1), store::SpaceUse::Copies).ok());
  }
  const Version before = store.watermark(kRange);
  store.set_committed(kRange, {1, 200});
  Scope scope;
  std::optional<Result<store::Position>> synced;
  scope.spawn(sim::detail::keep_result(store.sync(), &synced));
  std::vector<std::optional<Result<Served<ListRequest>>>> answers(1000);
  std::vector<Version> watermarks;
  // One of them is under way when the watermark rises.
  for (auto answer = answers.begin(); answer != answers.end() && !synced; ++answer) {
    watermarks.push_back(store.watermark(kRange));
    scope.spawn(sim::detail::keep_result(ring.server(1).replica->serve(ListRequest(), Buffer(), Caller()), &*answer));
    ring.world.run_for(10us);
  }
  store.superblock().range_state(kRange)->behind = false;
  ring.world.run_for(1s);
  REQUIRE(store.watermark(kRange) > before);
  for (std::size_t i = 0; i < watermarks.size(); ++i) {
    REQUIRE((answers[i] && answers[i]->ok()));
    CHECK((*answers[i])->reply.watermark == watermarks[i]);
    CHECK_FALSE((*answers[i])->reply.complete);
  }
}

TEST_CASE("a block that is lost stays so when it is written anew", "[lists]") {
  Ring ring(3, 1, 3);
  REQUIRE(ring.become_ready());
  REQUIRE(ring.write(kFile, 0, old_block()).ok());
  for (const Slot slot : {1u, 2u})
    REQUIRE(
        sim::run(ring.world, ring.server(slot).store->damage(kFile, test_run(0, 1), store::DamageMode::Flip, 1)).ok());
  const Run stray = unacknowledged(ring.file(kFile).layout, {ring.server(0).store->superblock().term_confirmed, 99});
  REQUIRE(ring.server(0).store->append(std::span(&stray, 1), store::SpaceUse::Normal).ok());
  ring.change(kRange, {1, 2});
  ring.tell_all();
  ring.change(kRange, {1, 2, 0});
  ring.tell_all();
  REQUIRE(ring.become_ready());
  WriteAnewRequest request;
  request.lists = ring.lists.newest();
  request.range = kRange;
  request.runs.push_back({stray.header, {}});
  Caller holder;
  holder.role = Role::Dataserver;
  REQUIRE(sim::run(ring.world, ring.server(1).replica->serve(request, Buffer(), holder)).ok());
  for (const Slot slot : {1u, 2u}) CHECK(ring.read(slot, kFile, 0, ReadMode::Digest)->state == BlockState::Lost);
  CHECK(ring.server(0).store->find(kFile, test_run(0, 1))->front().state == BlockState::Lost);
}

TEST_CASE("whatever becomes of the lists, no acknowledged write is lost or undone", "[lists]") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    const auto copies = static_cast<std::uint32_t>(1 + seed % 5);
    Ring ring(5, seed, copies);
    sim::SimRandom& random = ring.world.random();
    REQUIRE(ring.become_ready());
    std::vector<Slot> holders = ring.lists.find(kRange)->slots();
    std::string expected(test_block_size(), '\0');
    for (std::uint32_t i = 0; i < 40; ++i) {
      // The holders change places, or one of them restarts; each server hears of it in its own time.
      if (random.one_in(3)) {
        for (std::size_t j = holders.size(); j > 1; --j) std::swap(holders[j - 1], holders[random.below(j)]);
        ring.change(kRange, holders);
        for (Slot slot = 0; slot < 5; ++slot)
          ring.world.after(Duration(random.below(30'000'000)), [&ring, slot] { ring.tell(slot); });
      }
      if (random.one_in(10)) {
        const Slot slot = holders[random.below(holders.size())];
        ring.kill(slot);
        ring.start(slot);
      }
      // A part of a block, so that whoever merges with something old is found out.
      const std::string bytes = filled(random.between(1, 40), static_cast<char>('a' + i % 26));
      const auto begin = static_cast<std::uint32_t>(random.below(test_block_size() - bytes.size()));
      WriteRequest request = ring.write_request(ring.file(kFile), 0, bytes, begin);
      request.answered_below = request.id.sequence;
      // It may be sent twice, and the first one arrive late.
      std::optional<SentWrite> early;
      if (random.one_in(2)) {
        early.emplace(ring, request, bytes);
        ring.world.run_for(Duration(random.below(3'000'000)));
        request.retry = true;
      }
      const Result<WriteReply> written = ring.write_until_done(request, bytes);
      REQUIRE(written.ok());
      expected.replace(begin, bytes.size(), bytes);
      const Slot reader = ring.lists.find(kRange)->primary();
      REQUIRE(ring.world.run_until([&] { return ring.read(reader, kFile, 0).ok(); }));
      check_copy(ring, reader, expected);
    }
    ring.world.run_for(100ms);
    REQUIRE(ring.become_ready());
    for (const Slot slot : holders) check_copy(ring, slot, expected);
  }
}

TEST_CASE("a server that has left one list still answers for the other ranges of a read", "[lists]") {
  Ring ring;
  REQUIRE(ring.become_ready());
  for (const BlockIndex block : {0U, 1U}) REQUIRE(ring.write(kFile, block, old_block()).ok());
  ReadRequest request{ring.file(kFile), {{ReadMode::Data, test_run(0, 1)}, {ReadMode::Data, test_run(1, 1)}}};
  ring.change(kRange, {0});
  ring.tell_all();
  const auto answer =
      sim::run(ring.world, ring.channel(1).call(std::move(request), std::vector<Buffer>(), ring.world.now() + 5s));
  REQUIRE(answer.ok());
  CHECK(answer->reply.runs.at(0).state == BlockState::Unknown);
  CHECK(answer->reply.runs.at(1).state == BlockState::Data);
  CHECK(ring.read(1, kFile, 0).code() == ErrorCode::Unavailable);
}

}  // namespace mendfs::test::lists_test
