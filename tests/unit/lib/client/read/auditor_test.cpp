// When the copies that reads did not give out are checked.
#include "client/read/auditor.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <optional>
#include <utility>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kPage = 4096;
constexpr std::uint32_t kPages = 256;

/// The read audit belongs to the original layout.
struct Audited : private OriginalLayout, Mounted {
  explicit Audited(Options options = {}) : Mounted(4, std::move(options)) {
    file = create("a");
    write(file.handle, 0, pattern(kPages * kPage, 3));
    flush(file.handle);
  }
  void read_page(std::uint32_t i) { REQUIRE(read(file.handle, i * 101 % kPages * kPage, kPage).size() == kPage); }
  std::uint32_t repairs() const {
    std::uint32_t count = 0;
    for (const FakeStore& store : cluster.stores) count += store.repairs;
    return count;
  }
  std::uint32_t messages() const {
    std::uint32_t count = 0;
    for (const FakeStore& store : cluster.stores) count += store.audits;
    return count;
  }
  std::uint64_t audited() const { return filesystem->counters().blocks_audited; }
  void run_for(Duration time) { cluster.world.run_for(time); }

  Opened file;
};

}  // namespace

TEST_CASE("while reads follow one another other copies wait, and are then checked in few messages", "[client]") {
  Audited mount;
  for (std::uint32_t i = 0; i < 100; ++i) {
    mount.read_page(i);
    mount.run_for(1ms);
  }
  CHECK(mount.messages() == 0);
  mount.run_for(100ms);
  CHECK(mount.audited() == 100 * kPage / 512);
  CHECK(mount.messages() == 2);  // every second server gave the data
}

TEST_CASE("other copies of two MiB are one question to a server", "[client]") {
  Audited mount;
  for (int i = 0; i < 4; ++i) REQUIRE(mount.read(mount.file.handle, 0, kPages * kPage).size() == kPages * kPage);
  mount.run_for(1s);
  CHECK(mount.audited() == 4 * kPages * kPage / 512);
  CHECK(mount.messages() == 2);  // every second server gave the data
}

TEST_CASE("other copies wait as long as a read is under way", "[client]") {
  Audited mount;
  mount.read_page(0);
  for (FakeStore& store : mount.cluster.stores) store.read_delay = 4 * timing::kAuditQuiet;
  const Time begin = mount.cluster.world.now();
  mount.read_page(1);
  REQUIRE(mount.cluster.world.now() - begin >= 4 * timing::kAuditQuiet);
  CHECK(mount.messages() == 0);
  mount.run_for(timing::kAuditWaitMax);
  CHECK(mount.audited() == 2 * kPage / 512);
}

TEST_CASE("reads that never end put checks off by half a second at most", "[client]") {
  Audited mount;
  const Time begin = mount.cluster.world.now();
  for (std::uint32_t i = 0; mount.cluster.world.now() < begin + timing::kAuditWaitMax + 50ms; ++i) {
    mount.read_page(i);
    mount.run_for(1ms);
  }
  CHECK(mount.audited() > 0);
}

TEST_CASE("of large reads that never end only those half a second old are checked", "[client]") {
  Audited mount;
  const Time begin = mount.cluster.world.now();
  std::uint64_t count = 0;
  for (; mount.cluster.world.now() < begin + timing::kAuditWaitMax + 20ms; ++count) {
    REQUIRE(mount.read(mount.file.handle, 0, kPages * kPage).size() == kPages * kPage);
    mount.run_for(2ms);
  }
  CHECK(mount.audited() > 0);
  CHECK(mount.audited() < count * kPages * kPage / 512 / 4);
  mount.run_for(100ms);
  CHECK(mount.audited() == count * kPages * kPage / 512);
}

TEST_CASE("what was read just before an unmount is checked", "[client]") {
  Audited mount;
  mount.read_page(7);
  CHECK(mount.audited() == 0);
  const Time deadline = mount.cluster.world.now() + 5s;
  mount.cluster.run(mount.filesystem->unmount(deadline));
  CHECK(mount.audited() == kPage / 512);
  CHECK(mount.cluster.world.now() < deadline);
}

TEST_CASE("an unmount waits for the repairs that its reads have begun", "[client]") {
  Audited mount;
  FakeStore& damaged = mount.cluster.stores[GENERATE(0, 1)];
  for (auto& [key, block] : damaged.blocks) block.is_damaged = true;
  for (FakeStore& store : mount.cluster.stores) store.read_delay = 500ms;
  mount.read_page(7);
  mount.cluster.run(mount.filesystem->unmount(mount.cluster.world.now() + 5s));
  CHECK(mount.filesystem->counters().blocks_mended == kPage / 512 / 2);
}

TEST_CASE("what waits for a server whose disk hangs is dropped, and it is asked again for what is read later",
          "[client]") {
  Audited mount;
  const auto read_much = [&mount] {
    for (int i = 0; i < 16; ++i) REQUIRE(mount.read(mount.file.handle, 0, kPages * kPage).size() == kPages * kPage);
  };
  for (FakeStore& store : mount.cluster.stores) store.audits_hang = true;
  read_much();
  mount.run_for(timing::kAuditTimeout + 1s);
  const std::uint32_t asked = mount.messages();
  CHECK(asked <= 4);
  mount.run_for(4 * timing::kAuditTimeout);
  CHECK(mount.messages() == asked);
  // Little waits for it until it answers.
  read_much();
  const Time before = mount.cluster.world.now();
  REQUIRE(mount.cluster.world.run_until([&] { return mount.messages() > asked; }, 1s));
  for (FakeStore& store : mount.cluster.stores) store.audits_hang = false;
  mount.run_for(1s);
  CHECK(mount.audited() > 0);
  CHECK(mount.audited() <= 4 * 2 * 1024);
  const std::uint64_t audited = mount.audited();
  read_much();
  mount.run_for(1s);
  CHECK(mount.audited() == audited + 16 * kPages * kPage / 512);
  CHECK(mount.cluster.world.now() - before < timing::kAuditTimeout);
}

TEST_CASE("a server whose answer was cut short is not taken for slow, and its copies are checked", "[client]") {
  Audited mount;
  FakeCluster& cluster = mount.cluster;
  const auto read_all = [&mount] {
    REQUIRE(mount.read(mount.file.handle, 0, kPages * kPage).size() == kPages * kPage);
  };
  for (FakeStore& store : cluster.stores) store.read_delay = 100ms;
  cluster.world.after(50ms, [&cluster] {
    for (const Slot slot : {0, 1})
      cluster.world.network().break_connections(cluster.client().id(), cluster.server(slot).id());
  });
  read_all();
  mount.run_for(500ms);
  const std::uint64_t audited = mount.audited();
  read_all();
  mount.run_for(1s);
  CHECK(mount.audited() == audited + kPages * kPage / 512);
}

TEST_CASE("small reads show that a server is slow, and then less waits for it", "[client]") {
  Audited mount;
  for (FakeStore& store : mount.cluster.stores) store.audits_hang = true;
  for (std::uint32_t i = 0; i < 256; ++i) mount.read_page(i);
  mount.run_for(2s);
  for (FakeStore& store : mount.cluster.stores) store.audits_hang = false;
  mount.run_for(1s);
  REQUIRE(mount.audited() == 256 * kPage / 512);
  const std::uint32_t asked = mount.messages();
  const Time begin = mount.cluster.world.now();
  for (int i = 0; i < 40; ++i) REQUIRE(mount.read(mount.file.handle, 0, kPages * kPage).size() == kPages * kPage);
  mount.run_for(timing::kAuditQuiet);
  REQUIRE(mount.cluster.world.now() - begin < timing::kAuditWaitMax);
  CHECK(mount.messages() > asked);
}

TEST_CASE("a copy that a write reaches only after the read is not damaged", "[client]") {
  for (Slot slot = 0; slot < 4; ++slot) {
    Audited mount;
    FakeStore& store = mount.cluster.stores[slot];
    auto on_its_way = std::exchange(store.blocks, {});
    CHECK(mount.read(mount.file.handle, 0, kPages * kPage) == pattern(kPages * kPage, 3));
    store.blocks = std::move(on_its_way);
    mount.run_for(1s);
    CHECK(mount.repairs() == 0);
  }
}

TEST_CASE("a copy that is missing for good is mended, without audits too if a read has seen it", "[client]") {
  for (const bool audit : {true, false}) {
    std::uint32_t mended = 0;
    for (Slot slot = 0; slot < 4; ++slot) {
      Options options;
      options.audit = audit;
      Audited mount(options);
      const auto blocks = std::exchange(mount.cluster.stores[slot].blocks, {});
      CHECK(mount.read(mount.file.handle, 0, kPages * kPage) == pattern(kPages * kPage, 3));
      mount.run_for(1s);
      if (mount.cluster.stores[slot].blocks.size() == blocks.size()) ++mended;
    }
    CHECK(mended == (audit ? 4 : 2));  // every second server is asked for data
  }
}

TEST_CASE("what this mount writes after a read is not taken for a copy that is old", "[client]") {
  Audited mount;
  mount.read_page(0);
  mount.write(mount.file.handle, 0, pattern(kPage, 5));
  mount.flush(mount.file.handle);
  mount.run_for(1s);
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.repairs == 0);
}

TEST_CASE("what this mount writes while it reads is not taken for a copy that is old", "[client]") {
  Audited mount;
  std::optional<Result<Buffer>> read;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.filesystem->read(mount.file.handle, 0, kPages * kPage), &read));
  const auto is_answered = [](const FakeStore& store) { return store.data_reads > 0; };
  const auto& stores = mount.cluster.stores;
  REQUIRE(mount.cluster.world.run_until([&] { return std::any_of(stores.begin(), stores.end(), is_answered); }));
  REQUIRE_FALSE(read);
  mount.write(mount.file.handle, 0, pattern(kPage, 5));
  mount.flush(mount.file.handle);
  mount.run_for(1s);
  REQUIRE(read);
  CHECK(mount.audited() > 0);
  for (const FakeStore& store : stores) CHECK(store.repairs == 0);
}

}  // namespace mendfs::client
