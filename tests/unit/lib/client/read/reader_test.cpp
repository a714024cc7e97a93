// Reads from servers whose copies are damaged, missing, or away.
#include <catch2/catch.hpp>

#include "block/placement.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;
using protocol::Attributes;

/// A file of 20,000 bytes, pattern 1; the first copy of each block is damaged.
Opened make_damaged(Mounted& mount) {
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(20'000, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores)
    for (auto& [key, block] : store.blocks)
      block.is_damaged = mount.cluster.primary(key.second, file.attributes.layout) == store.slot;
  return file;
}

TEST_CASE("a damaged copy is never read, and is mended within the second", "[client]") {
  const ReadAudit read_audit;
  Mounted mount;
  const Opened file = make_damaged(mount);
  CHECK((mount.read(file.handle, 0, 20'000) == pattern(20'000, 1)));
  mount.cluster.world.run_for(900ms);
  for (const FakeStore& store : mount.cluster.stores)
    for (const auto& [key, block] : store.blocks) CHECK_FALSE(block.is_damaged);
  CHECK(mount.filesystem->counters().blocks_mended > 0);
}

TEST_CASE("a missing copy is mended by a read", "[client]") {
  const ReadAudit read_audit;
  Mounted mount(2);
  const Opened file = mount.create("a");
  const std::uint32_t size = 10 * test_block_size() - 120;
  const auto bytes = pattern(size, 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  auto& blocks = mount.cluster.stores[0].blocks;
  blocks.erase({file.attributes.inode, 3});
  // From server 0 the block may come as zeros this once: it says that it was never written.
  (void)mount.cluster.run(mount.filesystem->read(file.handle, 0, size));
  mount.cluster.world.run_for(900ms);
  CHECK(blocks.count({file.attributes.inode, 3}) == 1);
  CHECK((mount.read(file.handle, 0, size) == bytes));
}

TEST_CASE("a block without a good copy is EIO, and its neighbours are not", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  const auto bytes = pattern(10 * test_block_size(), 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) {
    const auto found = store.blocks.find({file.attributes.inode, 4});
    if (found != store.blocks.end()) found->second.is_damaged = true;
  }
  CHECK(mount.cluster.run(mount.filesystem->read(file.handle, 4 * test_block_size(), test_block_size())).code() ==
        ErrorCode::Io);
  // Its servers hear of the damage at once, and record it.
  mount.cluster.world.run_for(100ms);
  std::uint32_t repairs = 0;
  for (const FakeStore& store : mount.cluster.stores) repairs += store.repairs;
  CHECK(repairs == mount.cluster.settings.copy_count);
  CHECK((mount.read(file.handle, 0, 4 * test_block_size()) ==
         std::vector<std::byte>(bytes.begin(), bytes.begin() + 4 * test_block_size())));
  CHECK(mount.read(file.handle, 5 * test_block_size(), test_block_size()) ==
        std::vector<std::byte>(bytes.begin() + 5 * test_block_size(), bytes.begin() + 6 * test_block_size()));
}

TEST_CASE("others get their turn while a long answer is verified", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  const auto bytes = pattern(1 << 20, 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  const Time begin = mount.cluster.world.now();
  CHECK((mount.read(file.handle, 0, 1 << 20) == bytes));
  // Each turn of a simulated loop that is given to others takes 200 us.
  CHECK(mount.cluster.world.now() - begin >= 4 * 200us);
}

/// Jobs run when the test says so.
class HeldVerifiers final : public Threads {
 public:
  void run(std::function<void()> job, std::function<void()> done) override {
    held.emplace_back(std::move(job), std::move(done));
  }
  void run_last_first() {
    for (; !held.empty(); held.pop_back()) {
      held.back().first();
      held.back().second();
    }
  }

  std::vector<std::pair<std::function<void()>, std::function<void()>>> held;
};

/// A read of 1 MiB whose two answers wait for the verifiers. Each 101st block is damaged on its primary.
struct ReadAside {
  ReadAside() {
    mount.write(file.handle, 0, bytes);
    mount.flush(file.handle);
    for (FakeStore& store : mount.cluster.stores)
      for (auto& [key, block] : store.blocks)
        block.is_damaged =
            key.second % 101 == 0 && mount.cluster.primary(key.second, file.attributes.layout) == store.slot;
    scope.spawn(sim::detail::keep_result(mount.filesystem->read(file.handle, 0, 1 << 20), &read));
    mount.cluster.world.run_for(100ms);
    REQUIRE(verifiers.held.size() == 2);
    REQUIRE_FALSE(read);
  }
  Options options() {
    Options with_verifiers;
    with_verifiers.verifiers = &verifiers;
    return with_verifiers;
  }

  HeldVerifiers verifiers;
  Mounted mount{4, options()};
  const Opened file = mount.create("a");
  const std::vector<std::byte> bytes = pattern(1 << 20, 1);
  std::optional<Result<Buffer>> read;
  Scope scope;
};

TEST_CASE_METHOD(InOriginalLayout<ReadAside>, "other threads verify a large read, and find its damage", "[client]") {
  // A small read neither needs them nor waits for them.
  CHECK((mount.read(file.handle, 512, 512) == std::vector<std::byte>(bytes.begin() + 512, bytes.begin() + 1024)));
  verifiers.run_last_first();
  mount.cluster.world.run_for(900ms);
  REQUIRE((read && read->ok()));
  CHECK((to_vector(**read) == bytes));
  for (const FakeStore& store : mount.cluster.stores)
    for (const auto& [key, block] : store.blocks) REQUIRE_FALSE(block.is_damaged);
  CHECK(mount.filesystem->counters().blocks_mended == 21);
}

TEST_CASE_METHOD(InOriginalLayout<ReadAside>, "a read and its mount may end before their verifiers", "[client]") {
  scope.cancel_all();
  mount.filesystem.reset();
  verifiers.run_last_first();
  mount.cluster.world.run_for(100ms);
  CHECK_FALSE(read);
}

TEST_CASE("reads go on while one server is away", "[client]") {
  Mounted mount(4);
  const Opened file = mount.create("a");
  const auto bytes = pattern(50'000, 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  for (Slot slot = 0; slot < 4; ++slot) {
    mount.cluster.server(slot).kill();
    const Time before = mount.cluster.world.now();
    CHECK((mount.read(file.handle, 0, 50'000) == bytes));
    CHECK(mount.cluster.world.now() - before < 2s);
    mount.cluster.start_server(slot);
    mount.cluster.world.run_for(2s);
  }
}

TEST_CASE("a server that hangs delays a read by less than two seconds, once", "[client]") {
  Mounted mount(3);
  const Opened file = mount.create("a");
  const auto bytes = pattern(50'000, 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  mount.cluster.server(1).loop().set_paused(true);
  Time before = mount.cluster.world.now();
  CHECK((mount.read(file.handle, 0, 50'000) == bytes));
  CHECK(mount.cluster.world.now() - before < 2s);
  before = mount.cluster.world.now();
  CHECK((mount.read(file.handle, 0, 50'000) == bytes));
  CHECK(mount.cluster.world.now() - before < 100ms);
  mount.cluster.server(1).loop().set_paused(false);
}

TEST_CASE("only a read that waits for a server keeps the kernel's pages over an open", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(3000, 1));
  mount.flush(file.handle);
  const auto open_keeps_pages = [&] {
    const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(file.attributes.inode, OpenFlags{}));
    REQUIRE(opened);
    return opened->keep_cache;
  };
  for (Slot slot = 0; slot < 2; ++slot) mount.cluster.server(slot).loop().set_paused(true);
  std::optional<Result<Buffer>> read;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->read(file.handle, 0, 3000), &read));
  mount.cluster.world.run_for(10ms);
  CHECK_FALSE(open_keeps_pages());
  mount.cluster.world.run_for(3s);
  CHECK(open_keeps_pages());
  for (Slot slot = 0; slot < 2; ++slot) mount.cluster.server(slot).loop().set_paused(false);
  REQUIRE(mount.cluster.world.run_until([&] { return read.has_value(); }, 10s));
  CHECK_FALSE(open_keeps_pages());
}

TEST_CASE("a read that only an incomplete server could answer waits until it is complete", "[client]") {
  Mounted mount(2);
  const Opened file = mount.create("a");
  const auto bytes = pattern(3000, 1);
  mount.write(file.handle, 0, bytes);
  mount.flush(file.handle);
  mount.cluster.server(0).kill();
  mount.cluster.stores[1].is_complete = false;
  std::optional<Result<Buffer>> read;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->read(file.handle, 0, 3000), &read));
  mount.cluster.world.run_for(5s);
  CHECK_FALSE(read.has_value());
  mount.cluster.stores[1].is_complete = true;
  REQUIRE(mount.cluster.world.run_until([&] { return read.has_value(); }, 2s));
  REQUIRE(*read);
  CHECK((to_vector(**read) == bytes));
}

TEST_CASE("without audit a read mends nothing but what it has seen to be damaged", "[client]") {
  const OriginalLayout original_layout;
  Options options;
  options.audit = false;
  Mounted mount(3, options);
  const Opened file = make_damaged(mount);
  CHECK((mount.read(file.handle, 0, 20'000) == pattern(20'000, 1)));
  mount.cluster.world.run_for(2s);
  CHECK(mount.filesystem->counters().blocks_audited == 0);
  std::size_t damaged = 0;
  for (const FakeStore& store : mount.cluster.stores)
    for (const auto& [key, block] : store.blocks) damaged += block.is_damaged ? 1 : 0;
  // Of three servers one gives both copies' worth of neighbouring ranges: some damage was met, some was not.
  CHECK(damaged + mount.filesystem->counters().blocks_mended == 40);
  CHECK(damaged > 0);
}

TEST_CASE("a mount may keep the kernel's pages over opens while nobody else can have written", "[client]") {
  Options options;
  options.keep_pages = true;
  Mounted mount(2, options);
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(3000, 1));
  mount.flush(file.handle);
  mount.filesystem->release(file.handle);
  const auto open_keeps_pages = [&](bool is_answered = true) {
    const Result<Opened> opened = mount.cluster.run(mount.filesystem->open(file.attributes.inode, OpenFlags{}));
    REQUIRE(opened);
    if (is_answered) mount.read(opened->handle, 0, 3000);
    mount.filesystem->release(opened->handle);
    return opened->keep_cache;
  };
  CHECK_FALSE(open_keeps_pages(false));
  CHECK_FALSE(open_keeps_pages());  // nothing says that the kernel heard of the first
  CHECK(open_keeps_pages());

  const std::unique_ptr<Filesystem> other = mount.cluster.mount({});
  const Result<Opened> writing = mount.cluster.run(other->open(file.attributes.inode, kReadWrite));
  REQUIRE(writing);
  REQUIRE(mount.cluster.run(other->write(writing->handle, prepare_write(5, Buffer::copy_of(pattern(7, 2)), 512))));
  REQUIRE(mount.cluster.run(other->fsync(writing->handle, false)));
  mount.cluster.world.run_for(1s);  // its time is told
  CHECK_FALSE(open_keeps_pages());
  CHECK_FALSE(open_keeps_pages());  // whoever writes may go on doing so
  other->release(writing->handle);
  mount.cluster.world.run_for(1s);
  CHECK_FALSE(open_keeps_pages());
  CHECK(open_keeps_pages());

  const Result<Opened> own = mount.cluster.run(mount.filesystem->open(file.attributes.inode, kReadWrite));
  REQUIRE(own);
  CHECK(own->keep_cache);
  mount.write(own->handle, 5, pattern(7, 2));
  CHECK_FALSE(open_keeps_pages());
}

}  // namespace
}  // namespace mendfs::client
