// Synced writes under promised versions, which their client sends to all holders.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/dataserver/replication/ring_fixture.h"

namespace mendfs::test::direct_write_test {
namespace {

constexpr InodeNumber kFile = 5;
const SessionId kOther{8, 8};

/// Writes to block 0, which servers 0 (its primary) and 1 hold.
struct Writes {
  explicit Writes(Ring& of) : ring(of) { REQUIRE(ring.become_ready()); }

  WriteReply write(char with, const SessionId& session = kSession, std::uint32_t size = test_block_size(),
                   bool retry = false, std::uint64_t sequence = 0) {
    const std::string bytes = filled(size, with);
    WriteRequest request = ring.write_request(ring.file(kFile), 0, bytes);
    request.id.session = session;
    if (sequence != 0) request.id.sequence = sequence;
    request.durable = true;
    request.retry = request.was_direct = retry;
    const auto answer = sim::run(ring.world, ring.send(std::move(request), bytes, ring.soon()));
    REQUIRE(answer.ok());
    return answer->reply;
  }
  /// 'a' is written, by a session that syncs often.
  PromisedVersion promise() {
    write('a');
    const PromisedVersion next = write('a').next;
    REQUIRE_FALSE(next.version.is_zero());
    return next;
  }
  DirectWriteRequest direct(char with, const PromisedVersion& promise, std::uint32_t size = test_block_size()) {
    WriteRequest write = ring.write_request(ring.file(kFile), 0, filled(size, with));
    DirectWriteRequest request;
    request.id = write.id;
    request.file = write.file;
    request.ranges.push_back({Range{0}, promise, write.parts});
    return request;
  }
  /// Whether the server has taken it.
  std::optional<DirectWriteReply> send(Slot to, DirectWriteRequest request, char with,
                                       std::uint32_t size = test_block_size()) {
    std::vector<Buffer> data;
    data.push_back(Buffer::copy_of(bytes_of(filled(size, with))));
    auto answer = sim::run(ring.world, ring.channel(to).call(std::move(request), std::move(data), ring.soon()));
    REQUIRE(answer.ok());
    if (answer->reply.stored.empty()) return std::nullopt;
    REQUIRE(answer->reply.stored.size() == 1);
    CHECK(answer->reply.stored.front().range == Range{0});
    CHECK(answer->reply.position.position == ring.server(to).store->durable());
    return answer->reply;
  }
  void check(char with) {
    for (const Slot slot : {0u, 1u}) {
      const Result<BlockRead> read = ring.read(slot, kFile, 0);
      REQUIRE(read.ok());
      CAPTURE(slot);
      CHECK(read->bytes == filled(test_block_size(), with));
    }
    CHECK(ring.read(0, kFile, 0)->version == ring.read(1, kFile, 0)->version);
  }
  bool is_committed(Version version, Duration limit = 20s) {
    // It is remembered with the next thing that is written.
    ring.world.run_for(limit);
    REQUIRE(ring.write(kFile + 1, 0, filled(test_block_size(), 'x')).ok());
    return ring.world.run_until([&] { return ring.server(0).store->watermark(Range{0}) >= version; }, limit);
  }

  Ring& ring;
};

}  // namespace

TEST_CASE("a write under a promised version is stored by each holder for itself", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  const DirectWriteRequest request = writes.direct('b', promise);
  const auto first = writes.send(0, request, 'b');
  REQUIRE(first);
  CHECK(ring.read(1, kFile, 0)->bytes == filled(test_block_size(), 'a'));
  CHECK(writes.send(1, request, 'b'));
  writes.check('b');
  CHECK(ring.read(0, kFile, 0)->version == promise.version);

  SECTION("the next one follows at once, and says that this one is on all copies") {
    REQUIRE(first->stored.front().next.version > promise.version);
    DirectWriteRequest next = writes.direct('c', first->stored.front().next);
    next.on_all_copies.push_back({request.id.sequence, Range{0}, 0});
    for (const Slot slot : {0u, 1u}) CHECK(writes.send(slot, next, 'c'));
    writes.check('c');
  }
  SECTION("both may be killed") {
    for (const Slot slot : {0u, 1u}) ring.kill(slot);
    for (const Slot slot : {0u, 1u}) ring.start(slot);
    REQUIRE(ring.become_ready());
    writes.check('b');
  }
}

TEST_CASE("a promise ends with any other write, and the copies agree on that one", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  const DirectWriteRequest request = writes.direct('b', promise);
  // The other holder has it first, and its primary orders another session's write before it.
  REQUIRE(writes.send(1, request, 'b'));
  writes.write('c', kOther, 100);
  CHECK_FALSE(writes.send(0, request, 'b'));
  CHECK(ring.read(1, kFile, 0)->bytes == filled(100, 'c') + filled(test_block_size() - 100, 'a'));

  SECTION("sent as an ordinary write it comes after the other one") {
    writes.write('b', kSession, test_block_size(), false, request.id.sequence);
    writes.check('b');
  }
  SECTION("a primary that has lost its memory does not take the copy for the write") {
    ring.kill(0);
    ring.start(0);
    REQUIRE(ring.become_ready());
    writes.write('b', kSession, test_block_size(), true, request.id.sequence);
    writes.check('b');
  }
}

TEST_CASE("what only the primary has is forwarded", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  const DirectWriteRequest request = writes.direct('b', promise);
  REQUIRE(writes.send(0, request, 'b'));
  SECTION("when the client says no more") {}
  SECTION("when the client asks for it") {
    const WriteReply reply = writes.write('b', kSession, test_block_size(), true, request.id.sequence);
    CHECK(reply.version == promise.version);
    CHECK(reply.holders.size() == ring.settings.copy_count);
    writes.check('b');
  }
  CHECK(writes.is_committed(promise.version));
  writes.check('b');
}

TEST_CASE("what only another holder has is fetched, also when its client is heard of no more", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  const DirectWriteRequest request = writes.direct('b', promise);
  SECTION("and it may restart before") {
    REQUIRE(writes.send(1, request, 'b'));
    ring.kill(1);
    ring.world.run_for(20s);
    ring.start(1);
    REQUIRE(ring.become_ready());
  }
  SECTION("and it may restart later") {
    REQUIRE(writes.send(1, request, 'b'));
    ring.world.run_for(timing::kPromiseKept + 2 * timing::kPromisesClose);
  }
  CHECK(writes.is_committed(promise.version));
  writes.check('b');
  // What still comes under this version comes too late.
  for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('c', promise), 'c'));
  writes.check('b');
}

TEST_CASE("what the primary has no room for is the same on both copies in the end", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  sim::SimDisk& disk = ring.process(0).disk();
  const Result<DiskSpace> space = disk.space();
  REQUIRE(space.ok());
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(space->total_bytes - space->free_bytes + store::StoreOptions().reserve_size + (1u << 20));
  const std::string large = filled(256u << 10, 'x');
  while (disk.space()->free_bytes > store::StoreOptions().reserve_size + large.size())
    REQUIRE(ring.write(kFile + 1, 0, large).ok());
  const PromisedVersion promise = writes.promise();
  for (const std::string& next : {large, filled(test_block_size(), 'x')})
    while (ring.write(kFile + 1, 0, next).ok()) continue;
  const DirectWriteRequest request = writes.direct('b', promise);
  CHECK_FALSE(writes.send(0, request, 'b'));
  REQUIRE(writes.send(1, request, 'b'));
  disk.set_capacity(capacity);
  ring.world.run_for(20s);
  writes.check('b');
}

TEST_CASE("what comes late under a version taken back is fetched too, whoever restarts", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  const std::string other = filled(test_block_size(), 'o');
  REQUIRE(ring.write(kFile, 3, other).ok());
  ring.world.run_for(timing::kPromiseUsed);
  ring.kill(1);
  ring.start(1);
  REQUIRE(ring.become_ready());
  const DirectWriteRequest request = writes.direct('b', promise);
  CHECK_FALSE(writes.send(0, request, 'b'));
  REQUIRE(writes.send(1, request, 'b'));
  ring.world.run_for(20s);
  writes.check('b');
}

TEST_CASE("a primary that is being rebuilt promises nothing", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  writes.write('a');
  ring.kill(0);
  ring.process(0).wipe();
  ring.start(0, false);
  REQUIRE(ring.become_ready());
  for (int i = 0; i < 3; ++i) CHECK(writes.write('b').next.version.is_zero());
}

TEST_CASE("only the primary takes back what it has promised", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  const PromisedVersion promise = writes.promise();
  ListRequest request;
  request.range = Range{0};
  request.withdrawn = promise.version;
  REQUIRE(sim::run(ring.world, ring.channel(1).call(std::move(request), std::vector<Buffer>(), ring.soon())).ok());
  for (const Slot slot : {0u, 1u}) CHECK(writes.send(slot, writes.direct('b', promise), 'b'));
}

namespace {

/// 100 bytes, the first to a file that was made after a promise. Servers 0 (its primary) and 1 hold its block 0.
struct FirstWrite {
  explicit FirstWrite(Writes& of) : writes(of) {
    // Whoever makes files is promised a version with each first write.
    const std::string bytes = filled(100, 'a');
    WriteRequest earlier = writes.ring.write_request(writes.ring.file(kFile - 1), 0, bytes);
    earlier.is_first = true;
    const auto answer = sim::run(writes.ring.world, writes.ring.send(std::move(earlier), bytes, writes.ring.soon()));
    REQUIRE(answer.ok());
    promise = answer->reply.next;
    REQUIRE_FALSE(promise.version.is_zero());
    request = writes.direct('b', promise, 100);
    request.is_first = true;
  }
  bool send(Slot to) {
    std::vector<Buffer> data;
    data.push_back(Buffer::copy_of(bytes_of(filled(100, 'b'))));
    DirectWriteRequest copy = request;
    auto answer =
        sim::run(writes.ring.world, writes.ring.channel(to).call(std::move(copy), std::move(data), writes.ring.soon()));
    REQUIRE(answer.ok());
    return !answer->reply.stored.empty();
  }
  /// As its client does when a holder has not taken it.
  void send_as_ordinary() {
    const std::string bytes = filled(100, 'b');
    WriteRequest write = writes.ring.write_request(writes.ring.file(kFile), 0, bytes);
    write.id = request.id;
    write.is_first = write.retry = write.was_direct = true;
    REQUIRE(sim::run(writes.ring.world, writes.ring.send(std::move(write), bytes, writes.ring.soon())).ok());
  }
  void check(const std::string& begin) {
    for (const Slot slot : {0u, 1u}) {
      const Result<BlockRead> read = writes.ring.read(slot, kFile, 0);
      REQUIRE(read.ok());
      CAPTURE(slot);
      CHECK(read->bytes == begin + std::string(test_block_size() - begin.size(), '\0'));
    }
    CHECK(writes.ring.read(0, kFile, 0)->version == writes.ring.read(1, kFile, 0)->version);
  }

  Writes& writes;
  PromisedVersion promise;
  DirectWriteRequest request;
};

}  // namespace

TEST_CASE("the first write to a file may end within a block", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  FirstWrite first(writes);
  for (const Slot slot : {0u, 1u}) CHECK(first.send(slot));
  first.check(filled(100, 'b'));
  SECTION("and waits for no disk") { CHECK(ring.server(1).store->durable() < ring.server(1).store->position()); }
  SECTION("and is merged with the next write") {
    writes.write('c', kOther, 50);
    first.check(filled(50, 'c') + filled(50, 'b'));
  }
  CHECK(writes.is_committed(first.promise.version));
}

TEST_CASE("a first write is older than all other writes to its file", "[direct_write]") {
  Ring ring;
  Writes writes(ring);
  FirstWrite first(writes);
  SECTION("its client dies before its primary has it") {
    SECTION("and another session has written before") {
      writes.write('c', kOther, 150);
      CHECK(first.send(1));
    }
    SECTION("and another session writes later") {
      CHECK(first.send(1));
      writes.write('c', kOther, 150);
    }
    ring.world.run_for(20s);
    first.check(filled(150, 'c'));
  }
  SECTION("the primary puts it in order if others have written there") {
    writes.write('c', kOther, 150);
    CHECK_FALSE(first.send(0));
    CHECK(first.send(1));
    first.send_as_ordinary();
    first.check(filled(100, 'b') + filled(50, 'c'));
  }
  SECTION("nobody else has written, and only the other holder has it") {
    CHECK(first.send(1));
    ring.world.run_for(20s);
    first.check(filled(100, 'b'));
  }
  CHECK(writes.is_committed(first.promise.version));
}

TEST_CASE("a holder refuses direct writes that its primary would have to order or to refuse", "[direct_write]") {
  const TwoCopies two_copies;
  Ring ring;
  Writes writes(ring);
  PromisedVersion promise = writes.promise();
  SECTION("part of a block") {
    for (const Slot slot : {0u, 1u})
      CHECK(sim::run(ring.world,
                     ring.channel(slot).call(writes.direct('b', promise, 100),
                                             std::vector<Buffer>{Buffer::copy_of(bytes_of("b"))}, ring.soon()))
                .code() == ErrorCode::Malformed);
    for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('b', promise, 100), 'b', 100));
  }
  SECTION("of a fenced session") {
    for (const Slot slot : {0u, 1u}) ring.server(slot).replica->fence(kSession);
    for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('b', promise), 'b'));
  }
  SECTION("without a grant") {
    for (const Slot slot : {0u, 1u}) ring.server(slot).replica->grant_writes_until(ring.world.now());
    for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('b', promise), 'b'));
  }
  SECTION("of an earlier term, or of a version that cannot have been promised") {
    promise.version.count += 1u << 30;
    for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('b', promise), 'b'));
    promise.version = {0, 7};
    for (const Slot slot : {0u, 1u}) CHECK_FALSE(writes.send(slot, writes.direct('b', promise), 'b'));
  }
  writes.check('a');
}

}  // namespace mendfs::test::direct_write_test
