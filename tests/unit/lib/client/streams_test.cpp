// Files with large stripes that are written and read in order: what the dataservers are asked for.
#include <algorithm>
#include <catch2/catch.hpp>
#include <set>

#include "client/state/write_stream.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client::streams_test {

using namespace std::chrono_literals;

constexpr std::uint32_t kBlock = 64U << 10;
constexpr std::uint64_t kMiB = 1U << 20;
constexpr std::uint64_t kStep = 256U << 10;

struct StripedMount : Mounted {
  explicit StripedMount(std::uint32_t stripe_blocks = 4 * kMiB / kBlock) : Mounted(4) {
    cluster.names.block_size = kBlock;
    cluster.names.stripe_blocks = stripe_blocks;
    file = create("a");
    cluster.world.run_for(1s);
  }

  /// The servers keep up, so only the mount can gather.
  void stream(std::uint64_t size, std::uint64_t step = kStep) {
    for (std::uint64_t done = 0; done < size; done += step) {
      const std::vector<std::byte> bytes = pattern(step, static_cast<unsigned>(written.size() / step));
      write(file.handle, written.size(), bytes);
      written.insert(written.end(), bytes.begin(), bytes.end());
      cluster.world.run_for(5ms);
    }
  }
  /// Returns the sizes of the messages that began at `offset` or later.
  std::multiset<std::uint64_t> sent_from(std::uint64_t offset) {
    std::multiset<std::uint64_t> sizes;
    for (const FakeStore& store : cluster.stores)
      for (const protocol::WriteRequest& request : store.writes)
        if (request.parts.front().blocks.first * kBlock >= offset)
          sizes.insert(request.parts.front().byte_count(kBlock));
    return sizes;
  }
  std::uint64_t queued() { return filesystem->counters().bytes_queued; }
  bool reads_back() {
    std::vector<std::byte> bytes;
    while (bytes.size() < written.size()) {
      const std::vector<std::byte> more = read(file.handle, bytes.size(), kMiB);
      REQUIRE_FALSE(more.empty());
      bytes.insert(bytes.end(), more.begin(), more.end());
    }
    return bytes == written;
  }

  Opened file;
  std::vector<std::byte> written;
};

TEST_CASE("a long stream goes to the servers in halves of a stripe, however its writes are cut", "[streams]") {
  StripedMount mount;
  const std::uint64_t step = GENERATE(256U << 10, 768U << 10, 100'000U);
  mount.stream(12 * kMiB + kStep, step);
  CHECK(mount.sent_from(6 * kMiB) == std::multiset{2 * kMiB, 2 * kMiB, 2 * kMiB});
  CHECK(mount.queued() > 0);
  CHECK(mount.reads_back());
  mount.flush(mount.file.handle);
  CHECK(mount.reads_back());
}

TEST_CASE("a short file is not held back, nor one without stripes", "[streams]") {
  const bool has_stripes = GENERATE(true, false);
  StripedMount mount(has_stripes ? 4 * kMiB / kBlock : 1);
  mount.stream((has_stripes ? 3 : 7) * kMiB);
  CHECK(mount.queued() == 0);
}

TEST_CASE("what a stream holds is sent when its writer pauses, closes or writes elsewhere", "[streams]") {
  StripedMount mount;
  mount.stream(5 * kMiB);
  REQUIRE(mount.queued() >= kMiB);
  const Time began = mount.cluster.world.now();
  SECTION("a pause") { mount.cluster.world.run_for(WriteStream::kHoldMax); }
  SECTION("a close") {
    mount.flush(mount.file.handle);
    CHECK(mount.cluster.world.now() - began < WriteStream::kHoldMax / 4);
  }
  SECTION("another place") {
    mount.write(mount.file.handle, 0, {mount.written.begin(), mount.written.begin() + 10});
    mount.cluster.world.run_for(10ms);
  }
  CHECK(mount.queued() == 0);
  CHECK(mount.reads_back());
}

TEST_CASE("a stream that trickles does not hold its first bytes for longer", "[streams]") {
  StripedMount mount;
  mount.stream(5 * kMiB);
  mount.stream(std::uint64_t{100} * (WriteStream::kHoldMax / 5ms), 100);
  CHECK(mount.queued() == 0);
}

}  // namespace mendfs::client::streams_test
