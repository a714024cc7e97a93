#include "metaserver/namespace/tables/pools.h"

#include <map>

#include "block/placement.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

/// A filesystem as level 16 made it: one ring, no pool, nothing counted.
class PoolsFixture : public NamespaceFixture {
 public:
  RingNumber ring(std::size_t index) { return names->rings()->at(index).number; }
  /// New files go to a second ring, of two columns.
  void replace_first_ring() {
    REQUIRE(apply(SetPool{.setting = {}, .kept = {}, .added = {{{{0, 2}, {3, 0}}, 1}}}).code == ErrorCode::Ok);
  }
  void count_all() { REQUIRE(apply(CountInodes{1000}).code == ErrorCode::Ok); }
  RingUse use_of(std::size_t index) { return *names->ring_use(ring(index)); }
  void delete_file(const std::string& name) {
    const InodeNumber inode = inode_of(kRootInode, name);
    expect_ok(remove_request(kRootInode, name, false));
    REQUIRE(apply(DeleteInode{inode}).code == ErrorCode::Ok);
    REQUIRE(apply(ForgetInode{inode}).code == ErrorCode::Ok);
  }
};

TEST_CASE_METHOD(InOriginalLayout<PoolsFixture>, "new files follow the weights of their pool closely", "[namespace]") {
  const std::vector<NewRing> added{{{{0, 2}, {3, 0}, {4, 1}}, 3}, {{{1, 2}, {2, 1}}, 0}};
  REQUIRE(apply(SetPool{.setting = {}, .kept = {{ring(0), 1}}, .added = added}).code == ErrorCode::Ok);
  reopen();
  CHECK(names->lists()->get()->find(Range{257})->slots() == std::vector<Slot>{3, 0});
  std::map<std::uint32_t, int> by_width;
  for (int i = 0; i < 40; ++i) {
    const InodeNumber folder = directory(kRootInode, "d" + std::to_string(i));
    ++by_width[attributes(file(folder, "f")).layout.slot_count];
  }
  CHECK(by_width[2] == 0);
  CHECK(by_width[3] >= 28);
  CHECK(by_width[3] <= 32);
  CHECK(by_width[3] + by_width[5] == 40);
}

TEST_CASE_METHOD(PoolsFixture, "the copy of a file goes to the ring of the pool that is asked for", "[namespace]") {
  const InodeNumber inode = file(kRootInode, "f");
  const std::vector<NewRing> added{{{{0, 2}, {3, 0}}, 1000}};
  REQUIRE(apply(SetPool{.setting = {}, .kept = {{ring(0), 1}}, .added = added}).code == ErrorCode::Ok);
  for (const RingNumber wanted : {ring(0), ring(0), ring(1)})
    CHECK(unpack<Attributes>(apply(MakeCopy{inode, wanted}).body)->layout.ring == wanted);
}

TEST_CASE_METHOD(InOriginalLayout<PoolsFixture>, "a pool of rings that cannot be is refused", "[namespace]") {
  const auto code_of = [&](const Columns& columns) {
    return apply(SetPool{.setting = {}, .kept = {}, .added = {{columns, 1}}}).code;
  };
  CHECK(code_of({{0, 0}, {1, 2}}) == ErrorCode::InvalidArgument);
  CHECK(code_of({{0}, {1, 2}}) == ErrorCode::InvalidArgument);
  CHECK(code_of({{0, 9}, {1, 2}}) == ErrorCode::InvalidArgument);
  CHECK(code_of({{0, 1}}) == ErrorCode::InvalidArgument);
  CHECK(apply(SetPool{.setting = {.copy_count = 3}, .kept = {{ring(0), 1}}, .added = {}}).code == ErrorCode::Stale);
  CHECK(names->rings()->size() == 1);
  CHECK(names->pools()->empty());
}

TEST_CASE_METHOD(InOriginalLayout<PoolsFixture>, "inodes are counted right, whatever happens between the pages",
                 "[namespace]") {
  const InodeNumber early = file(kRootInode, "early");
  for (const char* name : {"a", "b", "c", "d"}) file(kRootInode, name);
  replace_first_ring();
  REQUIRE(apply(CountInodes{3}).code == ErrorCode::Ok);
  CHECK_FALSE(*names->are_inodes_counted());
  delete_file("a");
  delete_file("d");
  const InodeNumber copy = unpack<Attributes>(apply(MakeCopy{early, ring(0)}).body)->inode;
  REQUIRE(apply(MoveData{early, copy, attributes(early).change}).code == ErrorCode::Ok);
  directory(kRootInode, "folder");
  count_all();
  REQUIRE(*names->are_inodes_counted());
  CHECK(use_of(0).files == 3);  // b, c, and the old bytes of the one that was moved
  CHECK(use_of(0).directories == 2);
  CHECK(use_of(1).files == 1);
  REQUIRE(apply(ForgetInode{copy}).code == ErrorCode::Ok);
  REQUIRE(apply(SetRedundancy{inode_of(kRootInode, "folder"), 512, 3, 3, {0, 1, 2}}).code == ErrorCode::Ok);
  CHECK(use_of(0).files == 2);
  CHECK(use_of(0).directories == 1);
  CHECK(use_of(2).directories == 1);
}

TEST_CASE_METHOD(InOriginalLayout<PoolsFixture>,
                 "a ring ends only when no file is in it or can come, and its number stays taken", "[namespace]") {
  file(kRootInode, "f");
  replace_first_ring();
  const EndRings first{{ring(0)}};
  CHECK(apply(first).code == ErrorCode::Refused);
  count_all();
  CHECK(apply(first).code == ErrorCode::Refused);
  delete_file("f");
  CHECK(apply(EndRings{{ring(0), ring(1)}}).code == ErrorCode::Refused);
  const std::uint64_t newest = names->lists()->get()->newest();
  REQUIRE(apply(first).code == ErrorCode::Ok);
  reopen();
  const HolderTable lists = **names->lists();
  CHECK(lists.lists().size() == 2);
  CHECK(lists.has_ended(Range{4}));
  CHECK(lists.above(newest).size() == 5);
  CHECK(apply(SetPool{.setting = {}, .kept = {{ring(0), 1}}, .added = {}}).code == ErrorCode::Stale);
  // The root directory names it still, for its setting.
  CHECK(*names->setting_of(attributes(kRootInode).layout) == Redundancy{});
  CHECK(attributes(file(directory(kRootInode, "d"), "g")).layout.ring == ring(1));
  replace_first_ring();
  CHECK(ring_index(attributes(file(kRootInode, "h")).layout.ring) == 2);
}

TEST_CASE_METHOD(InOriginalLayout<PoolsFixture>, "older metadata makes no file in a ring that has ended since",
                 "[namespace]") {
  const bool had_pool = GENERATE(false, true);
  if (had_pool) REQUIRE(apply(SetPool{.setting = {}, .kept = {{ring(0), 1}}, .added = {}}).code == ErrorCode::Ok);
  TakeRing news;
  for (const std::uint32_t range : {0U, 1U, 2U, 3U, 4U, 256U, 257U}) news.lists.push_back({Range{range}, 77, 2, 2, {}});
  REQUIRE(apply(news).code == ErrorCode::Ok);
  CHECK(names->lists()->get()->lists().empty());
  CHECK(code(make_request(kRootInode, "f", S_IFREG)) == ErrorCode::Unavailable);
  replace_first_ring();
  CHECK(ring_index(attributes(file(kRootInode, "f")).layout.ring) == 2);
}

}  // namespace
}  // namespace mendfs::metaserver
