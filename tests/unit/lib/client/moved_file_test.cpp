// A file that is open here while the metaserver has its bytes moved to another data number and another layout
// (docs/decisions/0026-data-numbers.md).
#include <catch2/catch.hpp>
#include <limits>
#include <utility>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kSize = 30'000;  // ends within a block, whatever its size

/// An open file that nobody is writing: the mount has told the metaserver all, and has no write mark.
struct Idle : Mounted {
  explicit Idle(std::uint32_t block_size, Options options = {}) : Mounted(3, std::move(options)) {
    cluster.names.block_size = block_size;
    file = create("a");
    inode = file.attributes.inode;
    expected = pattern(kSize, 1);
    write(file.handle, 0, expected);
    rest();
  }
  /// A chmod is told together with the end of the writing.
  void rest() {
    protocol::SetAttributesRequest request;
    request.inode = inode;
    request.mode = mode ^= 0111;
    REQUIRE(cluster.run(filesystem->set_attributes(request)));
    REQUIRE(cluster.names.marks.empty());
  }
  void move(std::uint32_t block_size, ErrorCode answer = ErrorCode::Stale) {
    cluster.forget_data(cluster.move_data(inode, block_size), answer);
  }
  /// The file gets a new top, which is answered. The dataservers have sealed the old one.
  InodeNumber freeze() {
    protocol::Attributes& known = cluster.names.inodes.at(inode);
    CutList sealed = known.cuts;
    sealed.add({sealed.number() + 1, kEndless});
    for (FakeStore& store : cluster.stores) store.gone[known.data()] = ErrorCode::Stale;
    known.below.insert(known.below.begin(), {known.data(), sealed, kEndless});
    ++known.change;
    return known.moved_data = cluster.names.next_inode++;
  }
  /// The next bytes of the file as it should be.
  void overwrite(std::uint64_t offset, std::size_t size, unsigned seed, WriteFlags flags = {}) {
    const std::vector<std::byte> bytes = pattern(size, seed);
    expected.resize(std::max(expected.size(), offset + size));
    std::copy(bytes.begin(), bytes.end(), expected.begin() + static_cast<std::ptrdiff_t>(offset));
    PreparedWrite prepared = prepare_write(offset, Buffer::copy_of(bytes), block_size_of(file.handle));
    REQUIRE(cluster.run(filesystem->write(file.handle, std::move(prepared), flags)));
  }
  void check() {
    CHECK((read(file.handle, 0, 1u << 20) == expected));
    flush(file.handle);
    CHECK((cluster.stored(inode) == expected));
  }

  Opened file;
  InodeNumber inode = 0;
  std::uint32_t mode = 0644;
  std::vector<std::byte> expected;
};

}  // namespace

TEST_CASE("a read goes on at the new place when the old one is gone", "[client]") {
  const auto [from, to] = GENERATE(std::pair(512u, 4096u), std::pair(4096u, 512u), std::pair(512u, 512u));
  const ErrorCode answer = GENERATE(ErrorCode::Stale, ErrorCode::StaleHandle);
  Idle mount(from);
  const InodeNumber before = mount.cluster.move_data(mount.inode, to);
  SECTION("before it begins") { mount.cluster.forget_data(before, answer); }
  SECTION("while it is under way") {
    for (FakeStore& store : mount.cluster.stores) store.read_delay = 50ms;
    std::optional<Result<Buffer>> bytes;
    Scope scope;
    scope.spawn(sim::detail::keep_result(mount.filesystem->read(mount.file.handle, 700, 9000), &bytes));
    mount.cluster.world.run_for(20ms);
    REQUIRE_FALSE(bytes);
    mount.cluster.forget_data(before, answer);
    mount.cluster.world.run_until([&] { return bytes.has_value(); }, 10s);
    REQUIRE(bytes);
    REQUIRE(*bytes);
    CHECK((to_vector(**bytes) == std::vector(mount.expected.begin() + 700, mount.expected.begin() + 9700)));
  }
  mount.check();
}

TEST_CASE("the old bytes are read for as long as they are there", "[client]") {
  Idle mount(512);
  const std::uint32_t calls = mount.cluster.names.calls;
  mount.cluster.move_data(mount.inode, 4096);
  CHECK((mount.read(mount.file.handle, 0, kSize) == mount.expected));
  CHECK(mount.cluster.names.calls == calls);
}

TEST_CASE("a file that is deleted is not read any more", "[client]") {
  Idle mount(512);
  mount.cluster.forget_data(mount.inode, ErrorCode::StaleHandle);
  SECTION("says the metaserver, too") { mount.cluster.names.inodes.erase(mount.inode); }
  SECTION("say the dataservers alone") {}
  CHECK(mount.cluster.run(mount.filesystem->read(mount.file.handle, 0, 100)).code() == ErrorCode::StaleHandle);
}

TEST_CASE("a handle from before a move writes to the new place", "[client]") {
  Idle mount(512);
  for (const std::uint32_t block_size : {4096u, 512u, 65536u, 512u}) {
    CAPTURE(block_size);
    mount.move(block_size);
    mount.overwrite(1000, 9000, block_size + 1);
    mount.overwrite(3, 5, block_size + 2);
    // What was changed through a mapping comes in whole pages, and whoever appends knows the end.
    mount.overwrite(8192, 4096, block_size + 3, {.from_page_cache = true});
    mount.overwrite(mount.expected.size(), 700, block_size + 4, {.append = true});
    mount.check();
    mount.rest();
  }
}

TEST_CASE("a hole is made at the new place", "[client]") {
  Idle mount(512);
  mount.move(4096);
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(mount.file.handle, AllocateMode::PunchHole, 100, 20'000)));
  std::fill_n(mount.expected.begin() + 100, 20'000, std::byte{0});
  mount.check();
  const auto data = mount.cluster.run(mount.filesystem->seek(mount.file.handle, 4096, SeekTo::Data));
  REQUIRE(data);
  CHECK(*data == 16384);
}

TEST_CASE("an fsync after a move says whether a power cut took bytes before it", "[client]") {
  Idle mount(512);
  const bool is_lost = GENERATE(false, true);
  for (FakeStore& store : mount.cluster.stores) {
    if (!is_lost) break;
    store.boot = {9, 9};
    store.lost_below = std::numeric_limits<std::uint64_t>::max();
  }
  mount.move(4096);
  REQUIRE((mount.read(mount.file.handle, 0, kSize) == mount.expected));
  const Result<void> synced = mount.cluster.run(mount.filesystem->fsync(mount.file.handle, true));
  CHECK(synced.code() == (is_lost ? ErrorCode::Io : ErrorCode::Ok));
  CHECK(mount.cluster.run(mount.filesystem->fsync(mount.file.handle, true)));
}

// The numbers are those of the table in docs/decisions/0030-layers.md.
TEST_CASE("6: an fsync under a new top is also for the bytes of the old one", "[client]") {
  Idle mount(512);
  mount.freeze();
  mount.overwrite(0, 512, 2);
  mount.flush(mount.file.handle);
  for (const FakeStore& store : mount.cluster.stores) REQUIRE(store.synced < store.position);
  REQUIRE(mount.cluster.run(mount.filesystem->fsync(mount.file.handle, true)));
  // Also the one that has nothing of the new top.
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced == store.position);
}

TEST_CASE("7: a hole that is on its way when the file gets a new top is made there", "[client]") {
  Idle mount(512);
  mount.overwrite(0, 512, 2);
  mount.flush(mount.file.handle);
  const InodeNumber top = mount.freeze();
  REQUIRE(mount.cluster.run(mount.filesystem->allocate(mount.file.handle, AllocateMode::PunchHole, 4096, 4096)));
  mount.flush(mount.file.handle);
  for (BlockIndex block = 8; block < 16; ++block)
    for (const Slot slot : mount.cluster.holders(block, mount.file.attributes.layout))
      CHECK(mount.cluster.stores[slot].blocks.at({top, block}).is_hole);
}

TEST_CASE("a copy of a moved file has its bytes", "[client]") {
  Idle mount(4096);
  const Opened copy = mount.create("b");
  mount.move(512);
  const auto copied = mount.cluster.run(mount.filesystem->copy({mount.file.handle, 0}, {copy.handle, 5}, 1u << 20));
  REQUIRE(copied);
  CHECK(*copied == kSize);
  CHECK((mount.read(copy.handle, 5, kSize) == mount.expected));
}

TEST_CASE("the kernel drops its pages once after a move, and what it keeps then is checked at the new place",
          "[client]") {
  const ReadAudit read_audit;
  Options options;
  options.keep_pages = true;
  Idle mount(512, options);
  const auto open = [&mount] {
    const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(mount.inode, OpenFlags{}));
    REQUIRE(opened);
    CHECK((mount.read(opened->handle, 0, kSize) == mount.expected));
    mount.filesystem->release(opened->handle);
    return opened->keep_cache;
  };
  open();
  CHECK(open());
  mount.move(4096);
  CHECK_FALSE(open());
  const protocol::Attributes& now = mount.cluster.names.inodes[mount.inode];
  FakeStore& second = mount.cluster.stores[mount.cluster.holders(3, now.layout)[1]];
  mount.cluster.world.run_for(2s);
  second.blocks.at({now.data(), 3}).is_damaged = true;
  const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(mount.inode, OpenFlags{}));
  REQUIRE(opened);
  CHECK(opened->keep_cache);
  mount.cluster.world.run_for(2s);
  CHECK_FALSE(second.blocks.at({now.data(), 3}).is_damaged);
}

TEST_CASE("what was queued when the session was lost is delivered to the new place", "[client]") {
  Idle mount(512);
  for (FakeStore& store : mount.cluster.stores) store.write_refusal = Error{ErrorCode::Unavailable, "not now"};
  // Some of it is on its way, and some is written over that.
  mount.overwrite(1000, 9000, 2);
  mount.cluster.world.run_for(100ms);
  mount.overwrite(4000, 100, 3);
  mount.overwrite(kSize, 3000, 4);
  REQUIRE(mount.filesystem->counters().bytes_queued > 12'000);
  mount.cluster.fenced = mount.cluster.names.sessions;
  mount.cluster.names.sessions.clear();
  mount.cluster.names.marks.clear();
  const ErrorCode answer = GENERATE(ErrorCode::Stale, ErrorCode::StaleHandle);
  mount.move(4096, answer);
  SECTION("at once") {}
  SECTION("later") { mount.cluster.world.run_for(10s); }
  for (FakeStore& store : mount.cluster.stores) store.write_refusal.reset();
  mount.check();
  CHECK(mount.filesystem->counters().bytes_queued == 0);
}

}  // namespace mendfs::client
