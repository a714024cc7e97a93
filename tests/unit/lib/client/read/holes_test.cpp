#include <algorithm>

#include "client/state/data_map.h"
#include "protocol/meta/mode.h"
#include "tests/unit/lib/client/mounted.h"

namespace mendfs::client {
namespace {

constexpr std::uint64_t kMiB = 1u << 20;
constexpr std::uint64_t kNone = UINT64_MAX;

struct Sparse : Mounted {
  std::uint64_t seek(HandleId handle, std::uint64_t offset, SeekTo what) {
    const auto found = cluster.run(filesystem->seek(handle, offset, what));
    REQUIRE(found);
    return found->value_or(kNone);
  }
  std::uint64_t used(InodeNumber inode) {
    const auto attributes = cluster.run(filesystem->get_attributes(inode));
    REQUIRE(attributes);
    return cluster.run(filesystem->used_size(*attributes));
  }
  void release(const Opened& file) {
    flush(file.handle);
    filesystem->release(file.handle);
    cluster.world.run_for(std::chrono::milliseconds(100));
  }
  Opened open(InodeNumber inode, OpenFlags flags = {}) {
    const auto opened = cluster.run(filesystem->open(inode, flags));
    REQUIRE(opened);
    return *opened;
  }
  std::uint32_t maps_asked() const {
    std::uint32_t sum = 0;
    for (const FakeStore& store : cluster.stores) sum += store.maps;
    return sum;
  }
};

TEST_CASE("holes are found, and use no space", "[holes]") {
  Sparse mount;
  const Opened file = mount.create("f");
  const InodeNumber inode = file.attributes.inode;
  mount.write(file.handle, kMiB, pattern(10'000, 1));
  mount.write(file.handle, 5 * kMiB + 100, pattern(1, 2));
  const std::uint64_t size = 5 * kMiB + 101;
  for (const bool is_closed : {false, true}) {
    INFO("closed: " << is_closed);
    if (is_closed) mount.release(file);
    const Opened reader = is_closed ? mount.open(inode) : file;
    CHECK(mount.seek(reader.handle, 0, SeekTo::Hole) == 0);
    CHECK(mount.seek(reader.handle, 0, SeekTo::Data) == kMiB);
    CHECK(mount.seek(reader.handle, kMiB + 7, SeekTo::Data) == kMiB + 7);
    CHECK(mount.seek(reader.handle, kMiB, SeekTo::Hole) == kMiB + 12'288);
    CHECK(mount.seek(reader.handle, kMiB + 12'288, SeekTo::Data) == 5 * kMiB);
    CHECK(mount.seek(reader.handle, 5 * kMiB, SeekTo::Hole) == size);
    CHECK(mount.seek(reader.handle, size, SeekTo::Data) == kNone);
    CHECK(mount.seek(reader.handle, size, SeekTo::Hole) == kNone);
    CHECK(mount.used(inode) == 12'288 + 101);
  }
}

TEST_CASE("a file without holes costs no question", "[holes]") {
  Sparse mount;
  const Opened file = mount.create("f");
  // Out of order, as linkers write, and with a gap smaller than a page.
  mount.write(file.handle, 20'000, pattern(10'000, 1));
  mount.write(file.handle, 30'600, pattern(10'000, 1));
  mount.write(file.handle, 0, pattern(20'000, 1));
  mount.release(file);
  const Opened reader = mount.open(file.attributes.inode);
  CHECK(mount.used(file.attributes.inode) == 40'600);
  CHECK(mount.seek(reader.handle, 5, SeekTo::Data) == 5);
  CHECK(mount.seek(reader.handle, 5, SeekTo::Hole) == 40'600);
  CHECK(mount.maps_asked() == 0);
}

TEST_CASE("what a file uses is asked for again only when it has changed", "[holes]") {
  Sparse mount;
  const Opened file = mount.create("f");
  mount.write(file.handle, kMiB, pattern(4096, 1));
  mount.release(file);
  CHECK(mount.used(file.attributes.inode) == 4096);
  const std::uint32_t asked = mount.maps_asked();
  CHECK(mount.used(file.attributes.inode) == 4096);
  CHECK(mount.maps_asked() == asked);
  const Opened again = mount.open(file.attributes.inode, kReadWrite);
  mount.write(again.handle, 0, pattern(4096, 1));
  CHECK(mount.used(file.attributes.inode) == 8192);
}

TEST_CASE("data that is queued for a server that is away is no hole", "[holes]") {
  const OriginalLayout original_layout;
  Sparse mount;
  const Opened file = mount.create("f");
  mount.write(file.handle, kMiB, pattern(1, 1));
  mount.flush(file.handle);
  mount.cluster.server(0).kill();
  mount.cluster.world.run_for(std::chrono::seconds(3));
  std::optional<Result<std::uint32_t>> written;
  Scope scope;
  scope.spawn(sim::detail::keep_result(mount.write_task(file.handle, 8192, pattern(4096, 1)), &written));
  mount.cluster.world.run_for(std::chrono::milliseconds(100));
  CHECK_FALSE(written);
  // The other copies know the rest.
  CHECK(mount.seek(file.handle, 0, SeekTo::Data) == 8192);
  CHECK(mount.seek(file.handle, 8192, SeekTo::Hole) == 12'288);
  CHECK(mount.used(file.attributes.inode) == 4096 + 1);
  // Nobody does now.
  mount.cluster.server(1).kill();
  mount.cluster.world.run_for(std::chrono::seconds(3));
  CHECK(mount.seek(file.handle, 0, SeekTo::Data) == 0);
  CHECK(mount.seek(file.handle, 0, SeekTo::Hole) == kMiB + 1);
  CHECK(mount.used(file.attributes.inode) == kMiB + 1);
}

TEST_CASE("a record that vanished from one server leaves no hole", "[holes]") {
  Sparse mount;
  const Opened file = mount.create("f");
  mount.write(file.handle, kMiB, pattern(4096, 1));
  mount.flush(file.handle);
  for (FakeStore& store : mount.cluster.stores) {
    const auto blocks = store.blocks;
    store.blocks.clear();
    CHECK(mount.seek(mount.open(file.attributes.inode).handle, 0, SeekTo::Data) == kMiB);
    store.blocks = blocks;
  }
}

TEST_CASE("a file in which only a mapping has written is not one without data", "[holes]") {
  Sparse mount;
  const Opened file = mount.create("f");
  protocol::SetAttributesRequest longer;
  longer.inode = file.attributes.inode;
  longer.size = kMiB;
  REQUIRE(mount.cluster.run(mount.filesystem->set_attributes(longer)));
  CHECK(mount.used(file.attributes.inode) > 0);
  mount.release(file);
  CHECK(mount.used(file.attributes.inode) == 0);
}

TEST_CASE("more stretches than fit into one answer are found", "[holes]") {
  Sparse mount;
  for (FakeStore& store : mount.cluster.stores) store.map_runs_max = 10;
  const Opened file = mount.create("f");
  for (std::uint64_t i = 0; i < 40; ++i) mount.write(file.handle, i * 16'384, pattern(4096, 1));
  mount.flush(file.handle);
  std::uint64_t offset = 0;
  for (std::uint64_t i = 0; i < 40; ++i) {
    INFO(i);
    REQUIRE(mount.seek(file.handle, offset, SeekTo::Data) == i * 16'384);
    offset = mount.seek(file.handle, i * 16'384, SeekTo::Hole);
    REQUIRE(offset == i * 16'384 + 4096);
  }
  CHECK(mount.seek(file.handle, 0, SeekTo::Data) == 0);
  CHECK(mount.used(file.attributes.inode) == 40 * 4096);
}

TEST_CASE("without an answer for some range all is data", "[holes]") {
  const Layout layout{.ring = 1, .slot_count = 2};
  protocol::RangeMap known;
  known.known_until = protocol::RangeMap::kAll;
  const protocol::MapReply one{{known}};
  CHECK_FALSE(join_maps({&one, 1}, layout, 16).is_sure);
  CHECK(join_maps({&one, 1}, layout, 16).data.first_not_in(8192) == UINT64_MAX);
  known.range = Range{1};
  const std::vector<protocol::MapReply> both{one, {{known}}};
  CHECK(join_maps(both, layout, 16).is_sure);
  CHECK(join_maps(both, layout, 16).data.empty());
}

}  // namespace
}  // namespace mendfs::client
