#include "client/ops/copier.h"

#include <algorithm>

#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client::copier_test {
namespace {

constexpr std::uint64_t kMiB = 1u << 20;

struct Copying : Mounted {
  std::uint64_t copy(const Opened& from, std::uint64_t offset, const Opened& to, std::uint64_t target,
                     std::uint64_t size) {
    const auto copied = cluster.run(filesystem->copy({from.handle, offset}, {to.handle, target}, size));
    REQUIRE(copied);
    return *copied;
  }
};

TEST_CASE("bytes are copied from any place to any other, up to the end", "[copier]") {
  Copying mount;
  const Opened from = mount.create("from");
  const Opened to = mount.create("to");
  const std::vector<std::byte> bytes = pattern(3'000'000, 1);
  mount.write(from.handle, 0, bytes);
  CHECK(mount.copy(from, 7, to, 1000, 2'000'000) == 2'000'000);
  const std::vector<std::byte> copied = mount.read(to.handle, 1000, 2'100'000);
  CHECK(std::equal(copied.begin(), copied.end(), bytes.begin() + 7, bytes.begin() + 2'000'007));
  CHECK(mount.copy(from, 2'999'990, to, 5, 1000) == 10);
  CHECK(mount.copy(from, 3'000'000, to, 0, 1000) == 0);
  CHECK(mount.copy(from, 4'000'000, to, 0, 1000) == 0);
}

TEST_CASE("a hole is copied as one, over data too", "[copier]") {
  Copying mount;
  const Opened from = mount.create("from");
  const Opened to = mount.create("to");
  mount.write(from.handle, 20 * kMiB, pattern(1000, 1));
  mount.write(to.handle, 0, pattern(kMiB, 2));
  const std::uint64_t size = 20 * kMiB + 1000;
  CHECK(mount.copy(from, 0, to, 0, UINT64_MAX) == size);
  mount.flush(to.handle);
  CHECK((mount.read(to.handle, 0, kMiB) == std::vector<std::byte>(kMiB)));
  CHECK((mount.read(to.handle, 20 * kMiB, 5000) == pattern(1000, 1)));
  const auto first = mount.cluster.run(mount.filesystem->seek(to.handle, 0, SeekTo::Data));
  REQUIRE(first);
  CHECK(*first == 20 * kMiB);
}

TEST_CASE("who copies very much is told how far it came", "[copier]") {
  Copying mount;
  const Opened from = mount.create("from");
  const Opened to = mount.create("to");
  mount.write(from.handle, 1000 * kMiB, pattern(1, 1));
  const std::uint64_t done = mount.copy(from, 0, to, 0, 1000 * kMiB);
  CHECK(done > 0);
  CHECK(done < 1000 * kMiB);
}

}  // namespace
}  // namespace mendfs::client::copier_test
