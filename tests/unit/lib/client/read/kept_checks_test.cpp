// Files that the kernel reads from its own pages: what is asked of the servers then.
#include "client/read/kept_checks.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client::kept_checks_test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kSize = 40'000;

Options keeping_pages(bool audit = true) {
  Options options;
  options.keep_pages = true;
  options.audit = audit;
  return options;
}

/// A file whose pages the kernel has.
struct Kept : Mounted {
  explicit Kept(Options options = keeping_pages()) : Mounted(3, options) {
    file = create("a");
    write(file.handle, 0, pattern(kSize, 3));
    flush(file.handle);
    filesystem->release(file.handle);
    const Opened first = open();
    REQUIRE_FALSE(first.keep_cache);
    REQUIRE(read(first.handle, 0, kSize).size() == kSize);
    filesystem->release(first.handle);
    cluster.world.run_for(1s);
  }
  Opened open() {
    const Result<Opened> opened = cluster.run(filesystem->open(file.attributes.inode, OpenFlags{}));
    REQUIRE(opened);
    return *opened;
  }
  /// As a program does it whose reads the kernel answers.
  void open_and_close() {
    const Opened opened = open();
    REQUIRE(opened.keep_cache);
    filesystem->release(opened.handle);
  }
  std::uint32_t repairs() const {
    std::uint32_t count = 0;
    for (const FakeStore& store : cluster.stores) count += store.repairs;
    return count;
  }
  std::uint64_t damaged() const {
    std::uint64_t count = 0;
    for (const FakeStore& store : cluster.stores)
      for (const auto& [key, block] : store.blocks) count += block.is_damaged ? 1 : 0;
    return count;
  }

  Opened file;
};

}  // namespace

TEST_CASE("a copy that is damaged behind the kernel's pages is mended after an open, whichever it is", "[client]") {
  const ReadAudit read_audit;
  Kept mount;
  const std::uint32_t copy = GENERATE(0u, 1u);
  const Slot holder = mount.cluster.holders(7, mount.file.attributes.layout)[copy];
  mount.cluster.stores[holder].blocks.at({mount.file.attributes.inode, 7}).is_damaged = true;
  mount.open_and_close();
  mount.cluster.world.run_for(900ms);
  CHECK(mount.damaged() == 0);
  CHECK(mount.filesystem->counters().blocks_mended == 1);
}

TEST_CASE("a copy that is gone behind the kernel's pages is fetched again after an open", "[client]") {
  const ReadAudit read_audit;
  Kept mount;
  const std::uint32_t copy = GENERATE(0u, 1u);
  const Slot holder = mount.cluster.holders(7, mount.file.attributes.layout)[copy];
  auto& blocks = mount.cluster.stores[holder].blocks;
  blocks.erase({mount.file.attributes.inode, 7});
  mount.open_and_close();
  mount.cluster.world.run_for(900ms);
  CHECK(blocks.contains({mount.file.attributes.inode, 7}));
}

TEST_CASE("copies that agree are left alone, and opens that follow one another share a check", "[client]") {
  const OriginalLayout original_layout;
  Kept mount;
  const auto audits = [&mount] {
    std::uint32_t count = 0;
    for (const FakeStore& store : mount.cluster.stores) count += store.audits;
    return count;
  };
  const std::uint32_t before = audits();
  for (int i = 0; i < 100; ++i) mount.open_and_close();
  mount.cluster.world.run_for(1s);
  CHECK(mount.repairs() == 0);
  // One of its first copies and one of the others, of each server, and the same for opens during the first check.
  CHECK(audits() - before >= 6);
  CHECK(audits() - before <= 12);
}

TEST_CASE("with noaudit nobody asks for copies behind the kernel's pages", "[client]") {
  Kept mount(keeping_pages(false));
  mount.open_and_close();
  mount.cluster.world.run_for(1s);
  for (const FakeStore& store : mount.cluster.stores) CHECK(store.audits == 0);
}

TEST_CASE("parts of a file are joined, and never many", "[client]") {
  Stretches parts;
  parts.add({10, 20});
  parts.add({30, 40});
  CHECK(parts.all() == std::vector<Stretch>{{10, 20}, {30, 40}});
  parts.add({20, 25});
  CHECK(parts.all() == std::vector<Stretch>{{10, 25}, {30, 40}});
  parts.add({5, 35});
  CHECK(parts.all() == std::vector<Stretch>{{5, 40}});
  for (std::uint64_t i = 1; i <= Stretches::kCountMax; ++i) parts.add({i * i * 100, i * i * 100 + 1});
  REQUIRE(parts.all().size() == Stretches::kCountMax);
  CHECK(parts.all().front() == Stretch{5, 101});  // the smallest gap
}

}  // namespace mendfs::client::kept_checks_test
