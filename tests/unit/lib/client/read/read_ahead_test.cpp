// Reading in order: what is fetched before it is asked for, and when that does not count.
#include <algorithm>
#include <array>
#include <catch2/catch.hpp>

#include "client/state/ahead_pieces.h"
#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kStep = 128u << 10;
constexpr std::uint32_t kFileSize = 6u << 20;

struct Reading : Mounted {
  Reading() : Mounted(4), bytes(pattern(kFileSize, 3)) {
    file = create("a");
    write(file.handle, 0, bytes);
    flush(file.handle);
  }
  std::vector<std::byte> expected(std::uint64_t offset, std::uint32_t size) const {
    const std::size_t end = std::min<std::size_t>(offset + size, bytes.size());
    return {bytes.begin() + static_cast<std::ptrdiff_t>(offset), bytes.begin() + static_cast<std::ptrdiff_t>(end)};
  }
  std::uint32_t data_reads() const {
    std::uint32_t count = 0;
    for (const FakeStore& store : cluster.stores) count += store.data_reads;
    return count;
  }
  /// No read of these tests crosses the end of a stripe of the installed size.
  std::uint32_t ranges_per_read() const { return cluster.settings.is_installed ? 1 : 4; }
  /// Reads the first steps of the file, so that more of it is fetched ahead.
  void begin_in_order(int steps = 4) {
    for (int i = 0; i < steps; ++i) CHECK((read(file.handle, i * kStep, kStep) == expected(i * kStep, kStep)));
  }

  HandleId open() {
    const auto opened = cluster.run(filesystem->open(file.attributes.inode, OpenFlags{}));
    REQUIRE(opened);
    return opened->handle;
  }

  std::vector<std::byte> bytes;
  Opened file;
};

struct BesideOthers : Reading {
  /// Reads while two others read 4 KiB each; gives how many bytes came from the servers for it.
  std::uint64_t fetched_by_reading(HandleId handle, std::uint64_t offset, std::uint32_t size = kStep) {
    const std::uint64_t before = filesystem->counters().blocks_verified;
    std::array<std::optional<Result<Buffer>>, 2> read_there;
    std::optional<Result<Buffer>> next;
    Scope scope;
    for (std::size_t i = 0; i < others.size(); ++i)
      scope.spawn(sim::detail::keep_result(filesystem->read(others[i], 5u << 20, 4096), &read_there[i]));
    scope.spawn(sim::detail::keep_result(filesystem->read(handle, offset, size), &next));
    REQUIRE(cluster.world.run_until([&] { return next && read_there[0] && read_there[1]; }));
    REQUIRE(next->ok());
    const ByteView got = next->value();
    CHECK((std::vector<std::byte>(got.begin(), got.end()) == expected(offset, size)));
    return (filesystem->counters().blocks_verified - before) * test_block_size() - others.size() * 4096;
  }

  /// Returns the size of the largest piece that begins at `offset`. With stripes, a piece ends where its stripe does.
  std::uint64_t largest_piece_at(std::uint64_t offset) const {
    const std::uint64_t stripe = std::uint64_t{cluster.settings.stripe_blocks} * cluster.settings.block_size;
    return cluster.settings.is_installed ? stripe - offset % stripe : timing::kReadAheadPerHandleMax;
  }

  std::array<HandleId, 2> others = {open(), open()};
};

}  // namespace

TEST_CASE("a file read in order is fetched in large pieces, before it is asked for", "[client]") {
  const ReadAudit read_audit;
  Reading mount;
  for (std::uint64_t offset = 0; offset < kFileSize; offset += kStep)
    REQUIRE((mount.read(mount.file.handle, offset, kStep) == mount.expected(offset, kStep)));
  CHECK(mount.read(mount.file.handle, kFileSize, kStep).empty());
  // Two reads before it is known to be in order, then pieces up to 1, 2, 4 and 6 MiB.
  CHECK(mount.data_reads() == mount.ranges_per_read() * (2 + 4));
  // All of it was checked twice.
  mount.cluster.world.run_for(1s);
  CHECK(mount.filesystem->counters().blocks_audited >= kFileSize / test_block_size());
}

TEST_CASE("reads here and there fetch nothing ahead", "[client]") {
  const ReadAudit read_audit;
  Reading mount;
  for (const std::uint64_t offset : {5u << 20, 1u << 20, 3u << 20, 2u << 20, 4u << 20})
    CHECK((mount.read(mount.file.handle, offset, 4096) == mount.expected(offset, 4096)));
  CHECK(mount.data_reads() == 5 * mount.ranges_per_read());
  // Their other copies are checked together, and none is forgotten.
  mount.cluster.world.run_for(1s);
  CHECK(mount.filesystem->counters().blocks_audited ==
        5 * test_blocks_in(4096) * (mount.cluster.settings.copy_count - 1));
}

TEST_CASE("while others read too, what comes next is fetched with what is asked for, and not before", "[client]") {
  BesideOthers mount;
  const HandleId handle = mount.open();
  CHECK(mount.fetched_by_reading(handle, 0) == kStep);
  constexpr std::uint64_t kFirstEnd = 1u << 20;
  CHECK(mount.fetched_by_reading(handle, kStep) == kFirstEnd - kStep);
  for (std::uint64_t offset = 2 * kStep; offset < kFirstEnd; offset += kStep)
    CHECK(mount.fetched_by_reading(handle, offset) == 0);
  CHECK(mount.fetched_by_reading(handle, kFirstEnd) == mount.largest_piece_at(kFirstEnd));
}

TEST_CASE("while others read too, nothing is fetched that would not answer all of the read", "[client]") {
  BesideOthers mount;
  const HandleId handle = mount.open();
  mount.fetched_by_reading(handle, 0);
  CHECK(mount.fetched_by_reading(handle, kStep, 1u << 20) == 1u << 20);
}

TEST_CASE("while others read too, a read across the end of what is here has only the rest fetched", "[client]") {
  BesideOthers mount;
  const HandleId handle = mount.open();
  mount.fetched_by_reading(handle, 0);
  mount.fetched_by_reading(handle, kStep);
  CHECK(mount.fetched_by_reading(handle, (1u << 20) - kStep / 2) == 1u << 20);
}

TEST_CASE("with many readers four pieces are on their way at once, and the others wait, but not for long", "[client]") {
  BesideOthers mount;
  std::vector<HandleId> handles;
  for (int i = 0; i < 6; ++i) {
    handles.push_back(mount.open());
    mount.fetched_by_reading(handles.back(), 0);
  }
  const auto [delay, last] = GENERATE(std::pair{20ms, 40ms}, std::pair{180ms, 280ms});
  for (FakeStore& store : mount.cluster.stores) store.read_delay = delay;
  std::vector<std::optional<Result<Buffer>>> read(handles.size() + 2);
  Scope scope;
  for (std::size_t i = 0; i < 2; ++i)
    scope.spawn(sim::detail::keep_result(mount.filesystem->read(mount.others[i], 5u << 20, 4096), &read[i]));
  for (std::size_t i = 0; i < handles.size(); ++i)
    scope.spawn(sim::detail::keep_result(mount.filesystem->read(handles[i], kStep, kStep), &read[i + 2]));
  const auto count = [&] {
    return std::count_if(read.begin(), read.end(), [](const auto& r) { return r.has_value(); });
  };
  mount.cluster.world.run_for(last - 5ms);
  CHECK(count() == 2 + 4);
  mount.cluster.world.run_for(15ms);
  CHECK(count() == 2 + 6);
}

TEST_CASE("after a piece that took long no more than 1 MiB is fetched at once", "[client]") {
  BesideOthers mount;
  const HandleId handle = mount.open();
  mount.fetched_by_reading(handle, 0);
  for (FakeStore& store : mount.cluster.stores) store.read_delay = 300ms;
  mount.fetched_by_reading(handle, kStep);
  for (FakeStore& store : mount.cluster.stores) store.read_delay = {};
  for (std::uint64_t step = 2; step < 8; ++step) CHECK(mount.fetched_by_reading(handle, step * kStep) == 0);
  CHECK(mount.fetched_by_reading(handle, 8 * kStep) == 1u << 20);
}

TEST_CASE("a read that comes a little late does not end reading in order", "[client]") {
  Reading mount;
  AheadPieces ahead;
  const auto held = std::make_shared<std::uint64_t>(0);
  ahead.record_read(8 * kStep, kStep, {});
  ahead.pieces.push_back(
      std::make_shared<AheadPiece>(mount.cluster.client().loop(), held, 8 * kStep, std::uint64_t{16 * kStep}));
  ahead.record_read(7 * kStep, kStep, {});
  CHECK(ahead.pieces.size() == 1);
  CHECK(ahead.expected == 9 * kStep);
}

TEST_CASE("while others read too, a handle holds no more than what it is reading", "[client]") {
  BesideOthers mount;
  for (std::uint64_t i = 0; i < timing::kReadAheadBytesMax / timing::kReadAheadPerHandleMax; ++i) {
    const HandleId handle = mount.open();
    for (std::uint64_t step = 0; step < 8; ++step) mount.fetched_by_reading(handle, step * kStep);
    CHECK(mount.fetched_by_reading(handle, 8 * kStep) == mount.largest_piece_at(8 * kStep));
  }
}

TEST_CASE("pieces that reading has left behind are let go", "[client]") {
  Reading mount;
  AheadPieces ahead;
  const auto held = std::make_shared<std::uint64_t>(0);
  ahead.pieces.push_back(std::make_shared<AheadPiece>(mount.cluster.client().loop(), held, 0, kStep));
  ahead.record_read(0, kStep, {});
  ahead.record_read(kStep, kStep, {});
  CHECK(ahead.pieces.size() == 1);
  ahead.record_read(2 * kStep, kStep, {});
  CHECK(ahead.pieces.empty());
  CHECK(*held == 0);
}

TEST_CASE("who reads slowly has nothing fetched ahead that would be too old by then", "[client]") {
  Reading mount;
  const std::uint64_t before = mount.filesystem->counters().blocks_verified;
  for (std::uint64_t offset = 0; offset < kFileSize; offset += kStep) {
    REQUIRE((mount.read(mount.file.handle, offset, kStep) == mount.expected(offset, kStep)));
    mount.cluster.world.run_for(100ms);
  }
  CHECK(mount.filesystem->counters().blocks_verified - before == kFileSize / test_block_size());
}

TEST_CASE("what was fetched ahead does not hide what this mount writes", "[client]") {
  Reading mount;
  mount.begin_in_order();
  mount.cluster.world.run_for(100ms);
  const auto newer = pattern(kStep, 9);
  const Opened other = mount.create("b");
  const auto again = mount.cluster.run(mount.filesystem->open(mount.file.attributes.inode, kReadWrite));
  REQUIRE(again);
  mount.write(again->handle, 5 * kStep, newer);
  CHECK((mount.read(mount.file.handle, 4 * kStep, kStep) == mount.expected(4 * kStep, kStep)));
  CHECK((mount.read(mount.file.handle, 5 * kStep, kStep) == newer));
  CHECK((mount.read(mount.file.handle, 6 * kStep, kStep) == mount.expected(6 * kStep, kStep)));
}

TEST_CASE("what was fetched ahead does not outlive a shrink", "[client]") {
  Reading mount;
  mount.begin_in_order();
  mount.cluster.world.run_for(100ms);
  protocol::SetAttributesRequest cut;
  cut.inode = mount.file.attributes.inode;
  cut.size = 4 * kStep + 100;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(cut)));
  CHECK((mount.read(mount.file.handle, 4 * kStep, kStep) == mount.expected(4 * kStep, 100)));
  cut.size = 5 * kStep;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(cut)));
  auto expected = mount.expected(4 * kStep, kStep);
  std::fill(expected.begin() + 100, expected.end(), std::byte{0});
  CHECK((mount.read(mount.file.handle, 4 * kStep, kStep) == expected));
}

TEST_CASE("what was fetched ahead counts for a second, and not for a new open", "[client]") {
  Reading mount;
  mount.begin_in_order();
  mount.cluster.world.run_for(100ms);
  for (FakeStore& store : mount.cluster.stores)
    for (auto& [place, block] : store.blocks) {
      // Another mount writes; this one is not told.
      block.bytes.assign(block.bytes.size(), std::byte{7});
      block.version.count += 1000;
    }
  const auto again = mount.cluster.run(mount.filesystem->open(mount.file.attributes.inode, OpenFlags{}));
  REQUIRE(again);
  const std::vector<std::byte> written(kStep, std::byte{7});
  CHECK((mount.read(again->handle, 4 * kStep, kStep) == written));
  mount.cluster.world.run_for(timing::kReadAheadKeep);
  CHECK((mount.read(mount.file.handle, 4 * kStep, kStep) == written));
}

TEST_CASE("many files read in order have no more fetched ahead than a mount may hold", "[client]") {
  constexpr std::uint64_t kRead = 1u << 20;
  constexpr std::uint64_t kReaders = timing::kReadAheadBytesMax / timing::kReadAheadPerHandleMax + 4;
  Reading mount;
  std::vector<HandleId> readers;
  for (std::uint64_t i = 0; i < kReaders; ++i) readers.push_back(mount.open());
  const std::uint64_t before = mount.filesystem->counters().blocks_verified;
  for (std::uint64_t offset = 0; offset < kRead; offset += kStep)
    for (const HandleId reader : readers) REQUIRE(mount.read(reader, offset, kStep).size() == kStep);
  mount.cluster.world.run_for(100ms);
  const std::uint64_t fetched = (mount.filesystem->counters().blocks_verified - before) * test_block_size();
  CHECK(fetched >= timing::kReadAheadBytesMax);
  CHECK(fetched <= kReaders * kRead + timing::kReadAheadBytesMax);
}

TEST_CASE("descriptors that are open and idle leave room to fetch ahead for others", "[client]") {
  Reading mount;
  for (std::size_t held = 0; held <= timing::kReadAheadBytesMax; held += timing::kReadAheadPerHandleMax) {
    const HandleId idle = mount.open();
    for (std::uint64_t i = 0; i < 4; ++i) REQUIRE(mount.read(idle, i * kStep, kStep).size() == kStep);
  }
  mount.cluster.world.run_for(3s);
  const std::uint32_t before = mount.data_reads();
  const HandleId reading = mount.open();
  for (std::uint64_t offset = 0; offset < kFileSize; offset += kStep)
    REQUIRE(mount.read(reading, offset, kStep).size() == kStep);
  CHECK(mount.data_reads() - before == mount.ranges_per_read() * (2 + 4));
}

TEST_CASE("reading in order goes on while a server is away, and waits only for what it needs", "[client]") {
  Reading mount;
  mount.begin_in_order(2);
  mount.cluster.server(1).kill();
  for (std::uint64_t offset = 2 * kStep; offset < kFileSize; offset += kStep)
    REQUIRE((mount.read(mount.file.handle, offset, kStep) == mount.expected(offset, kStep)));
}

}  // namespace mendfs::client
