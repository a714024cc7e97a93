// Large writes that the kernel cuts within a block: their end is waited for, but not for long.
#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

using namespace std::chrono_literals;

TEST_CASE("large writes that the kernel cuts within a block go to the servers as they were made", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  constexpr std::size_t kSize = 256 << 10;
  const std::vector<std::byte> bytes = pattern(4 * kSize, 1);
  for (auto begin = bytes.begin(); begin != bytes.end(); begin += kSize) {
    const auto rest = begin + kSize - 16;
    mount.write(file.handle, static_cast<std::uint64_t>(begin - bytes.begin()), {begin, rest});
    mount.cluster.world.run_for(450us);  // what was sent before is delivered meanwhile
    mount.write(file.handle, static_cast<std::uint64_t>(rest - bytes.begin()), {rest, begin + kSize});
  }
  mount.flush(file.handle);
  for (const FakeStore& store : mount.cluster.stores) {
    for (const protocol::WriteRequest& request : store.writes) {
      REQUIRE(request.parts.size() == 1);
      const protocol::WritePart& part = request.parts.front();
      CHECK((part.first_begin == 0 && part.last_end == test_block_size()));
      CHECK(part.blocks.first * test_block_size() / kSize == part.blocks.last() * test_block_size() / kSize);
    }
  }
  CHECK((mount.read(file.handle, 0, 4 * kSize) == bytes));
}

TEST_CASE("the end of a large write is not waited for long", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(100'000, 1));
  mount.cluster.world.run_for(timing::kWriteGather + 1ms);
  CHECK(mount.filesystem->counters().bytes_queued == 0);
}

TEST_CASE("nothing waits for the end of a large write once another write has come", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.cluster.world.run_for(1s);  // until the dataservers are connected
  mount.write(file.handle, 1 << 20, pattern(100'000, 1));
  mount.write(file.handle, 0, pattern(timing::kWriteGatherSize, 2));
  mount.cluster.world.run_for(timing::kWriteGather - 100us);
  const auto is_written = [](const FakeStore& store) { return !store.writes.empty(); };
  CHECK(std::any_of(mount.cluster.stores.begin(), mount.cluster.stores.end(), is_written));
}

TEST_CASE("the end of a large write is not waited for longer because another one was before it", "[client]") {
  Mounted mount;
  const Opened file = mount.create("a");
  mount.write(file.handle, 0, pattern(100'000, 1));
  mount.cluster.world.run_for(100us);
  mount.write(file.handle, 200'000, pattern(100'000, 2));
  mount.cluster.world.run_for(timing::kWriteGather + 450us);
  std::size_t messages = 0;
  for (const FakeStore& store : mount.cluster.stores) messages += store.writes.size();
  // Each write goes to one primary, or with round robin to all three.
  CHECK(messages == 2 * (mount.cluster.settings.is_installed ? 1 : 3));
}

TEST_CASE("a large write may lie within one larger block", "[client]") {
  Mounted mount;
  mount.cluster.names.block_size = 1 << 20;
  const Opened file = mount.create("a");
  const std::vector<std::byte> bytes = pattern(64 << 10, 1);
  mount.write(file.handle, 512 << 10, bytes);
  mount.flush(file.handle);
  CHECK((mount.read(file.handle, 512 << 10, 64 << 10) == bytes));
}

}  // namespace
}  // namespace mendfs::client
