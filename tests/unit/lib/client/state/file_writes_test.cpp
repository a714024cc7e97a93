#include "client/state/file_writes.h"

#include <catch2/catch.hpp>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

const Layout kLayout{.ring = 1, .slot_count = 2};

/// Takes zeros over [begin, end) of the file, as one write.
Ticket take(FileWrites& writes, std::uint64_t begin, std::uint64_t end) {
  const Ticket ticket = writes.new_ticket();
  writes.record_change();
  writes.extend(ticket, writes.end(), end);
  for (const ShareBytes& share : split_by_range(begin, end - begin, kLayout))
    writes.add(share.range, {share.begin, share.end, RunKind::Hole, {}, {}, ticket});
  return ticket;
}

/// A message with what waits for the primary of this block, committed up to `end`.
void commit(FileWrites& writes, BlockIndex block, std::uint64_t end) {
  WriteQueue& queue = writes.queue(range_of(block, kLayout));
  queue.finish(queue.take(4096)->number);
  writes.commit(end);
  writes.settle();
}

TEST_CASE("others see all of a write that makes the file longer, or nothing of it", "[client]") {
  FileWrites writes(kLayout);
  const Ticket first = take(writes, 0, 700);
  CHECK(writes.end() == 700);
  CHECK(writes.committed_end() == 0);
  CHECK_FALSE(writes.is_done(first));
  // Its second block is committed first.
  commit(writes, 1, 700);
  CHECK(writes.committed_end() == 0);
  commit(writes, 0, 512);
  CHECK(writes.is_done(first));
  CHECK(writes.committed_end() == 700);
  // The second of these is whole before the first.
  take(writes, 700, 1100);
  take(writes, 1100, 1300);
  commit(writes, 2, 1300);
  CHECK(writes.committed_end() == 700);
  commit(writes, 1, 1024);
  CHECK(writes.committed_end() == 1300);
}

TEST_CASE("bytes that another mount has cut off after they were stored make the file no longer", "[client]") {
  FileWrites writes(kLayout);
  take(writes, 0, 1024);
  // What is still to come may count: nobody knows yet whether it was stored before the cut.
  writes.cut_by_other(100);
  CHECK(writes.end() == 1024);
  CHECK(writes.committed_end() == 0);
  commit(writes, 0, 100);
  commit(writes, 1, 100);
  CHECK(writes.end() == 100);
  CHECK(writes.committed_end() == 100);
}

TEST_CASE("a file ends before the first byte that was given up, and one caller cuts off the rest", "[client]") {
  FileWrites writes(kLayout);
  take(writes, 0, 2048);
  WriteQueue& queue = writes.queue(range_of(1, kLayout));
  const WriteMessage message = *queue.take(4096);
  const std::uint64_t visible_end = queue.finish(message.number);
  writes.commit(2048);
  writes.record_unsure(range_of(1, kLayout), message.pieces);
  writes.give_up(range_of(1, kLayout), message.pieces, visible_end, 0);
  CHECK(writes.end() == 512);
  CHECK(writes.committed_end() == 0);
  CHECK(writes.kept_end(0) == 512);
  CHECK(writes.has_strays(0));
  CHECK(writes.begin_cutting_off());
  CHECK_FALSE(writes.begin_cutting_off());
  writes.end_cutting_off(0);
  CHECK_FALSE(writes.has_given_up());
  commit(writes, 0, 512);
  CHECK(writes.committed_end() == 512);
}

TEST_CASE("bytes that may be stored are remembered beyond a later cut, and beyond a migration", "[client]") {
  FileWrites writes(kLayout);
  const auto refuse = [&](Range range) {
    const WriteMessage message = *writes.queue(range).take(4096);
    writes.give_up(range, message.pieces, writes.queue(range).finish(message.number), 0);
  };
  take(writes, 0, 1024);
  const Range first = range_of(0, kLayout);
  const WriteMessage message = *writes.queue(first).take(4096);
  SECTION("cut") {
    writes.record_unsure(first, message.pieces);
    writes.queue(first).take_back(message.number);
    refuse(range_of(1, kLayout));
    writes.end_cutting_off(0);
    refuse(first);
  }
  SECTION("migration") {
    writes.move_to(kLayout);
    take(writes, 0, 512);
    refuse(first);
  }
  CHECK(writes.has_strays(0));
}

TEST_CASE("an fsync is expected after a write once each write had one", "[client]") {
  FileWrites writes(kLayout);
  writes.record_change();
  CHECK_FALSE(writes.expects_fsync());
  writes.record_fsync();
  writes.record_change();
  CHECK(writes.expects_fsync());
  writes.record_change();
  CHECK_FALSE(writes.expects_fsync());
  writes.record_fsync();
  writes.record_change();
  CHECK_FALSE(writes.expects_fsync());
}

TEST_CASE("a promised version is used once, and soon", "[client]") {
  FileWrites writes(kLayout);
  const protocol::PromisedVersion promise{{1, 2}, {}};
  writes.keep_promise(Range{1}, promise, Time{});
  CHECK_FALSE(writes.take_promise(Range{0}, Time{}));
  REQUIRE(writes.take_promise(Range{1}, Time{}));
  CHECK_FALSE(writes.take_promise(Range{1}, Time{}));
  writes.keep_promise(Range{1}, promise, Time{});
  CHECK_FALSE(writes.take_promise(Range{1}, Time{} + timing::kPromiseUsed));
}

TEST_CASE("what is queued follows a file to blocks of another size, in its order", "[client]") {
  FileWrites writes(kLayout);
  const auto write = [&writes](std::uint64_t offset, std::string_view text) {
    const Ticket ticket = writes.new_ticket();
    writes.extend(ticket, writes.end(), offset + text.size());
    const Buffer bytes = Buffer::copy_of(std::as_bytes(std::span(text)));
    const Layout layout = writes.queued_pieces(0, 1).layout;
    for (const ShareBytes& share : split_by_range(offset, text.size(), layout))
      writes.add(share.range,
                 {share.begin, share.end, RunKind::Data, gather(bytes, offset, share, layout), {}, ticket});
    return ticket;
  };
  const Ticket first = write(500, std::string(2000, 'a'));
  for (const Range range : all_ranges(kLayout)) REQUIRE(writes.queue(range).take(4096).has_value());
  const Ticket second = write(1000, std::string(100, 'b'));
  writes.move_to({.ring = 2, .slot_count = 3, .start = 1, .block_size = 4096});
  CHECK(writes.move_count() == 1);
  CHECK(writes.end() == 2500);
  CHECK_FALSE(writes.is_done(first));
  CHECK_FALSE(writes.has_in_flight());
  const QueuedPieces queued = writes.queued_pieces(0, 10'000);
  std::vector<std::byte> bytes(2500);
  for (const auto& [range, piece] : queued.pieces)
    scatter(piece.data, {range, piece.begin, piece.end}, 0, bytes, queued.layout);
  const std::string expected =
      std::string(500, '\0') + std::string(500, 'a') + std::string(100, 'b') + std::string(1400, 'a');
  CHECK(std::memcmp(bytes.data(), expected.data(), expected.size()) == 0);
  WriteQueue& queue = writes.queue(range_of(0, queued.layout));
  queue.finish(queue.take(1u << 20)->number);
  CHECK(writes.is_done(second));
}

}  // namespace
}  // namespace mendfs::client
