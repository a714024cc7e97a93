#include "client/write/direct_write.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client::direct_write_test {
namespace {

/// A file whose writes are each followed by an fsync.
struct SyncedFile {
  explicit SyncedFile(Mounted& in) : mount(in), file(in.create("a")) {}

  void write_and_sync(std::uint64_t offset, std::size_t size) {
    for (FakeStore& store : mount.cluster.stores) {
      store.writes.clear();
      store.direct_writes.clear();
    }
    const std::vector<std::byte> bytes = pattern(size, seed++);
    mount.write(file.handle, offset, bytes);
    REQUIRE(mount.cluster.run(mount.filesystem->fsync(file.handle, false)));
    expected.resize(std::max(expected.size(), offset + size));
    std::copy(bytes.begin(), bytes.end(), expected.begin() + static_cast<std::ptrdiff_t>(offset));
    CHECK((mount.cluster.stored(file.attributes.inode) == expected));
  }
  std::size_t ordinary() const {
    std::size_t count = 0;
    for (const FakeStore& store : mount.cluster.stores) count += store.writes.size();
    return count;
  }
  std::size_t direct() const {
    std::size_t count = 0;
    for (const FakeStore& store : mount.cluster.stores) count += store.direct_writes.size();
    return count;
  }

  Mounted& mount;
  Opened file;
  std::vector<std::byte> expected;
  std::uint32_t seed = 1;
};

}  // namespace

TEST_CASE("synced writes go to all holders at once when their versions are promised", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount(4);
  SyncedFile file(mount);
  for (int i = 0; i < 2; ++i) {
    file.write_and_sync(0, 4096);
    CHECK(file.ordinary() == 4);
    CHECK(file.direct() == 0);
  }
  for (int i = 0; i < 3; ++i) {
    file.write_and_sync(0, 4096);
    CHECK(file.ordinary() == 0);
    CHECK(file.direct() == 4);
    for (const FakeStore& store : mount.cluster.stores) {
      const protocol::DirectWriteRequest& request = store.direct_writes.front();
      CHECK(request.ranges.size() == 2);
      CHECK(request.on_all_copies.size() == (i == 0 ? 0 : 1));
      CHECK(store.synced == store.position);
    }
  }
  // One block: its two holders. Part of a block, or much: as ever.
  file.write_and_sync(512, 512);
  CHECK(file.direct() == 2);
  file.write_and_sync(512, 100);
  CHECK(file.direct() == 0);
  CHECK(file.ordinary() == 1);
  file.write_and_sync(0, 1u << 20);
  CHECK(file.direct() == 0);
}

TEST_CASE("what a holder does not take directly is written in the ordinary way", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount(3);
  SyncedFile file(mount);
  for (int i = 0; i < 3; ++i) file.write_and_sync(0, 1536);
  CHECK(file.direct() == 3);
  mount.cluster.stores[1].takes_direct_writes = false;
  file.write_and_sync(0, 1536);
  // Server 1 is the primary of one block, and holds a copy of one of server 0.
  CHECK(file.ordinary() == 2);
  REQUIRE(mount.cluster.stores[0].writes.size() == 1);
  CHECK(mount.cluster.stores[0].writes.front().retry);
  CHECK(mount.cluster.stores[0].writes.front().id == mount.cluster.stores[0].direct_writes.front().id);
  REQUIRE(mount.cluster.stores[1].writes.size() == 1);
  CHECK_FALSE(mount.cluster.stores[1].writes.front().retry);
}

namespace {

/// Makes files and writes each once.
struct NewFiles {
  explicit NewFiles(Mounted& in) : mount(in) {
    for (FakeStore& store : mount.cluster.stores) store.promises_first_writes = true;
  }
  void write(const Opened& file, std::size_t size) {
    for (FakeStore& store : mount.cluster.stores) {
      store.writes.clear();
      store.direct_writes.clear();
    }
    const std::vector<std::byte> bytes = pattern(size, static_cast<unsigned>(size));
    mount.write(file.handle, 0, bytes);
    mount.flush(file.handle);
    CHECK((mount.cluster.stored(file.attributes.inode) == bytes));
  }
  void make(std::size_t size) { write(mount.create("file" + std::to_string(count++)), size); }
  std::pair<std::size_t, std::size_t> ordinary_and_direct() const {
    std::pair<std::size_t, std::size_t> sent;
    for (const FakeStore& store : mount.cluster.stores) {
      sent.first += store.writes.size();
      sent.second += store.direct_writes.size();
    }
    return sent;
  }

  Mounted& mount;
  int count = 0;
};
using Sent = std::pair<std::size_t, std::size_t>;

}  // namespace

TEST_CASE("the first write to a new file goes to all holders at once when versions are promised for it", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount(4);
  NewFiles files(mount);
  files.make(4096);
  CHECK(files.ordinary_and_direct() == Sent{4, 0});
  for (const std::size_t size : {4096, 5000, 3000}) {
    files.make(size);
    CHECK(files.ordinary_and_direct() == Sent{0, 4});
    for (const FakeStore& store : mount.cluster.stores) CHECK(store.synced < store.position);
  }
  // Large files go as ever, and so do later writes to any.
  files.make(1u << 20);
  CHECK(files.ordinary_and_direct().second == 0);
  const Opened file = mount.create("a");
  files.write(file, 4096);
  CHECK(files.ordinary_and_direct() == Sent{0, 4});
  files.write(file, 4096);
  CHECK(files.ordinary_and_direct() == Sent{4, 0});
}

TEST_CASE("a version that was promised after a file was made is not used for it", "[client]") {
  const OriginalLayout original_layout;
  Mounted mount(4);
  NewFiles files(mount);
  const Opened early = mount.create("early");
  files.make(4096);
  files.write(early, 4096);
  CHECK(files.ordinary_and_direct() == Sent{4, 0});
  files.make(4096);
  CHECK(files.ordinary_and_direct() == Sent{0, 4});
}

}  // namespace mendfs::client::direct_write_test
