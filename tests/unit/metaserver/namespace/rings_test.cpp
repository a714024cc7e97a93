#include "metaserver/namespace/tables/rings.h"

#include <cstdint>

#include "block/placement.h"
#include "block/types.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

class RingsFixture : public NamespaceFixture {
 public:
  HolderList list(std::uint32_t range) { return *names->lists()->get()->find(Range{range}); }
  ErrorCode set_holders(std::uint32_t range, std::vector<Slot> holders, std::optional<std::uint64_t> seen = {}) {
    SetHolders command;
    command.changes.push_back({Range{range}, seen.value_or(list(range).number), std::move(holders)});
    return apply(command).code;
  }
  Slot add_server(const std::string& address) {
    const Outcome outcome = apply(AddServer{{address, {9, 99}}});
    REQUIRE(outcome.code == ErrorCode::Ok);
    return unpack<SlotReply>(outcome.body)->slot;
  }
  Layout layout_of_new(InodeNumber directory, const std::string& name) {
    return attributes(file(directory, name)).layout;
  }
};

std::vector<Slot> slots(std::initializer_list<Slot> list) { return list; }

TEST_CASE_METHOD(InOriginalLayout<RingsFixture>, "a filesystem begins with the holders that it always had",
                 "[namespace]") {
  CHECK(names->lists()->get()->lists().size() == 5);
  CHECK(list(1).slots() == slots({1, 2}));
  CHECK(list(4).slots() == slots({4, 0}));
  CHECK(list(4).number == 0);
  CHECK(list(4).write_min == 2);
}

TEST_CASE("a filesystem of an earlier version has the same holders, also after its root directory has changed",
          "[namespace]") {
  const OriginalLayout original_layout;
  RingsFixture old;
  KvBatch batch;
  batch.remove(keys::ring(0));
  REQUIRE(old.kv->apply(batch).ok());
  old.reopen();
  CHECK(old.list(4).slots() == slots({4, 0}));
  old.add_server("new:1");
  CHECK(old.names->lists()->get()->lists().size() == 5);
  REQUIRE(old.apply(SetRedundancy{kRootInode, 512, 3, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
  CHECK(old.list(4).slots() == slots({4, 0}));
  CHECK(old.list(256 + 4).slots() == slots({4, 0, 1}));
}

TEST_CASE_METHOD(RingsFixture, "lists change with a number above all terms, if they are as they were seen",
                 "[namespace]") {
  const auto term = [&](std::uint64_t start) { return unpack<TermReply>(apply(GrantTerm{0, {1, start}}).body)->term; };
  const std::uint64_t before = term(1);
  REQUIRE(set_holders(1, {2}) == ErrorCode::Ok);
  const std::uint64_t first = list(1).number;
  CHECK(first > before);
  CHECK(term(2) > first);
  CHECK(list(1).holders == std::vector<Holder>{{2, 0}});
  CHECK(set_holders(1, {2, 1}, 0) == ErrorCode::Stale);
  REQUIRE(set_holders(1, {2, 1}) == ErrorCode::Ok);
  CHECK(list(1).holders == std::vector<Holder>{{2, 0}, {1, list(1).number}});
  CHECK(list(1).number > first);
  CHECK(list(2).number == 0);
  reopen();
  CHECK(list(1).slots() == slots({2, 1}));
}

TEST_CASE_METHOD(RingsFixture, "the lists in memory are those of the store after each change", "[namespace]") {
  const auto packed = [&] { return pack(names->lists()->get()->all()); };
  for (const std::vector<Slot>& holders : {slots({2}), slots({2, 1}), slots({1})}) {
    (void)packed();
    REQUIRE(set_holders(1, holders) == ErrorCode::Ok);
    const std::string in_memory = packed();
    reopen();
    CHECK(packed() == in_memory);
  }
}

TEST_CASE_METHOD(RingsFixture, "a list keeps one of its holders, and names servers that there are", "[namespace]") {
  CHECK(set_holders(1, {}) == ErrorCode::InvalidArgument);
  CHECK(set_holders(1, {3, 4}) == ErrorCode::InvalidArgument);
  CHECK(set_holders(1, {1, 1}) == ErrorCode::InvalidArgument);
  CHECK(set_holders(1, {1, 5}) == ErrorCode::InvalidArgument);
  CHECK(apply(SetHolders{{{Range{77}, 0, {1}}}}).code == ErrorCode::InvalidArgument);
  // All or none.
  CHECK(apply(SetHolders{{{Range{0}, 0, {0}}, {Range{1}, 9, {1}}}}).code == ErrorCode::Stale);
  CHECK(list(0).slots() == slots({0, 1}));
}

TEST_CASE_METHOD(InOriginalLayout<RingsFixture>, "new files use a new server at once, and old ones stay where they are",
                 "[namespace]") {
  const InodeNumber directory = this->directory(kRootInode, "d");
  const Layout before = layout_of_new(directory, "old");
  CHECK(add_server("new:1") == 5);
  CHECK(apply(AddServer{{"new:1", {9, 98}}}).code == ErrorCode::Exists);
  CHECK(layout_of_new(directory, "same").ring == before.ring);
  REQUIRE(apply(RenewRings{{0, 1, 2, 3, 4, 5}}).code == ErrorCode::Ok);
  const Layout after = layout_of_new(directory, "new");
  CHECK(after.slot_count == 6);
  CHECK(ring_index(after.ring) == 1);
  CHECK(list(256 + 5).slots() == slots({5, 0}));
  CHECK(list(256 + 5).holders[0].since == list(256 + 5).number);
  CHECK(attributes(inode_of(directory, "old")).layout == before);
  REQUIRE(apply(RenewRings{{0, 1, 2, 3, 4, 5}}).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 2);
}

TEST_CASE_METHOD(InOriginalLayout<RingsFixture>, "a directory's redundancy is that of what is made in it",
                 "[namespace]") {
  const InodeNumber three = directory(kRootInode, "three");
  const InodeNumber also = directory(kRootInode, "also");
  const SetRedundancy wanted{three, 4096, 3, 2, {0, 1, 2, 3, 4}};
  REQUIRE(apply(wanted).code == ErrorCode::Ok);
  const Layout layout = layout_of_new(directory(three, "sub"), "f");
  CHECK(layout.copy_count == 3);
  CHECK(layout.block_size == 4096);
  CHECK(list(256).write_min == 2);
  CHECK(layout_of_new(kRootInode, "f").copy_count == 2);
  SetRedundancy again = wanted;
  again.directory = also;
  REQUIRE(apply(again).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 2);
  again.copy_count = 6;
  CHECK(apply(again).code == ErrorCode::InvalidArgument);
  again.copy_count = 2;
  again.write_min = 3;
  CHECK(apply(again).code == ErrorCode::InvalidArgument);
  CHECK(names->rings()->size() == 2);
}

TEST_CASE_METHOD(RingsFixture, "a ring that has too many copies does with fewer", "[namespace]") {
  const InodeNumber folder = directory(kRootInode, "folder");
  const std::size_t index = names->rings()->size();  // of the ring with four copies
  const auto first = static_cast<std::uint32_t>(index * kSlotCountMax);
  const SetRedundancy four{folder, 512, 4, 4, {0, 1, 2, 3, 4}};
  REQUIRE(apply(four).code == ErrorCode::Ok);
  REQUIRE(apply(SetRedundancy{folder, 512, 2, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
  const HolderList before = list(first);
  CHECK(apply(LimitCopies{0}).code == ErrorCode::InvalidArgument);
  SECTION("when a dataserver is to leave") { REQUIRE(apply(LimitCopies{3}).code == ErrorCode::Ok); }
  SECTION("when only the dataservers know of that, after the restore of a checkpoint") {
    TakeRing news;
    for (std::uint32_t range = first; range < first + 5; ++range)
      news.lists.push_back({Range{range}, before.number + range, 3, 3, list(range).holders});
    REQUIRE(apply(news).code == ErrorCode::Ok);
  }
  CHECK(names->rings()->at(index).copy_count == 3);
  CHECK(list(first).copy_count == 3);
  CHECK(list(first).write_min == 3);
  CHECK(list(first).holders == before.holders);
  CHECK(list(first).number > before.number);
  CHECK(list(0).number == 0);
  REQUIRE(apply(RenewRings{{0, 1, 2}}).code == ErrorCode::Ok);
  REQUIRE(apply(four).code == ErrorCode::Ok);
  const Layout layout = layout_of_new(folder, "f");
  CHECK(list(static_cast<std::uint32_t>(range_at(0, layout.ring))).copy_count == 4);
}

TEST_CASE_METHOD(RingsFixture, "only a server that holds nothing leaves, and its number is not given again",
                 "[namespace]") {
  const Slot slot = add_server("new:1");
  REQUIRE(apply(SetLeaving{slot, true, 3}).code == ErrorCode::Ok);
  CHECK(names->leaving()->at(slot).heir == 3);
  REQUIRE(set_holders(1, {1, slot}) == ErrorCode::Ok);
  CHECK(apply(RemoveServer{slot}).code == ErrorCode::Refused);
  REQUIRE(set_holders(1, {1, 2}) == ErrorCode::Ok);
  REQUIRE(apply(RemoveServer{slot}).code == ErrorCode::Ok);
  CHECK(names->leaving()->empty());
  CHECK(names->cluster()->value().addresses[slot].empty());
  CHECK(set_holders(1, {1, slot}) == ErrorCode::InvalidArgument);
  CHECK(apply(MoveSlot{slot, "new:2"}).code == ErrorCode::InvalidArgument);
  CHECK(add_server("new:1") == slot + 1);
}

/// A state of before, and what the dataservers were told since.
struct Since : RingsFixture {
  Since() {
    RingsFixture later;
    const Slot slot = later.add_server("new:1");
    REQUIRE(later.apply(RenewRings{{0, 1, 2, 3, 4, slot}}).code == ErrorCode::Ok);
    REQUIRE(later.apply(SetRedundancy{kRootInode, 4096, 3, 2, {0, 1, 2}}).code == ErrorCode::Ok);
    REQUIRE(later.set_holders(1, {2, slot}) == ErrorCode::Ok);
    news.addresses = later.names->cluster()->value().addresses;
    for (const auto& [range, list] : later.names->lists()->get()->lists())
      if (list.number > 0) news.lists.push_back(list);
    lists = *later.names->lists()->get();
    // A restore begins an epoch above all that any of them was told.
    epoch = 9;
    apply(StartEpoch{});
  }
  TakeRing news;
  HolderTable lists;
};

TEST_CASE_METHOD(Since, "older metadata takes over who holds what now", "[namespace]") {
  apply(SetLeaving{4, true, 3});
  news.addresses[4] = "";
  news.addresses[0] = "moved:1";
  news.stores.push_back({5, {9, 55}, 88});
  news.stores.push_back({1, {9, 1}, 99});
  news.lost.push_back({Range{1}, 44});
  REQUIRE(apply(news).code == ErrorCode::Ok);
  REQUIRE(apply(news).code == ErrorCode::Ok);
  reopen();
  CHECK(names->lists()->get()->lists() == lists.lists());
  const ClusterRecord cluster = names->cluster()->value();
  CHECK(cluster.addresses == news.addresses);
  REQUIRE(cluster.lost.size() == 1);
  CHECK(cluster.lost[0].inode_high == 44);
  CHECK(names->leaving()->empty());
  // Command lines may still say so.
  CHECK(names->former_addresses(0)->addresses == std::vector<std::string>{"127.0.0.1:2222"});
  CHECK(names->slot(5)->generation == Generation{9, 55});
  CHECK(names->slot(5)->confirmed_term == 88);
  CHECK(names->slot(1)->granted_term == 99);
  CHECK(names->slot(2)->confirmed_term == 0);
}

TEST_CASE_METHOD(InOriginalLayout<Since>,
                 "rings made since the checkpoint keep their numbers, and new files do not go there", "[namespace]") {
  REQUIRE(apply(news).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 3);
  CHECK(ring_index(layout_of_new(kRootInode, "a").ring) == 0);
  REQUIRE(apply(RenewRings{{0, 1, 2, 3, 4, 5}}).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 4);
  const Layout layout = layout_of_new(kRootInode, "b");
  CHECK(ring_index(layout.ring) == 3);
  CHECK(layout.slot_count == 6);
  CHECK(list(3 * 256).number > lists.newest());
  REQUIRE(apply(SetRedundancy{kRootInode, 512, 3, 2, {0, 1, 2}}).code == ErrorCode::Ok);
  CHECK(ring_index(layout_of_new(kRootInode, "c").ring) == 4);
}

TEST_CASE_METHOD(InOriginalLayout<Since>, "a ring of which no list is known leaves its number free", "[namespace]") {
  std::erase_if(news.lists, [](const HolderList& list) { return ring_index(list.range) == 1; });
  REQUIRE(apply(news).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 3);
  CHECK(ring_index(layout_of_new(kRootInode, "a").ring) == 0);
  CHECK(names->lists()->get()->find(Range{256}) == nullptr);
}

TEST_CASE_METHOD(InOriginalLayout<RingsFixture>, "a list of a ring far beyond all others is refused", "[namespace]") {
  const auto take = [&](std::uint32_t range) {
    TakeRing news;
    news.lists.push_back({Range{range}, 77, 2, 2, {}});
    return apply(news).code;
  };
  REQUIRE(take(4098 * kSlotCountMax) == ErrorCode::InvalidArgument);
  CHECK(take(UINT32_MAX) == ErrorCode::InvalidArgument);
  CHECK(names->rings()->size() == 1);
  CHECK(take(4097 * kSlotCountMax) == ErrorCode::Ok);
}

TEST_CASE_METHOD(RingsFixture, "any number of forgotten rings is taken if each has a list", "[namespace]") {
  TakeRing news;
  for (std::uint32_t index = 1; index < 5000; ++index)
    news.lists.push_back({Range{index * kSlotCountMax}, 77, 2, 2, {}});
  REQUIRE(apply(news).code == ErrorCode::Ok);
  CHECK(names->rings()->size() == 5000);
}

TEST_CASE_METHOD(InOriginalLayout<RingsFixture>, "a list with a count of copies that no ring can have is refused",
                 "[namespace]") {
  const auto take = [&](std::uint32_t copy_count) {
    TakeRing news;
    news.lists.push_back({Range{kSlotCountMax}, 77, copy_count, 1, {}});
    return apply(news).code;
  };
  for (const std::uint32_t wrong : {0U, kSlotCountMax + 1, UINT32_MAX})
    REQUIRE(take(wrong) == ErrorCode::InvalidArgument);
  CHECK(names->rings()->size() == 1);
  CHECK(take(kSlotCountMax) == ErrorCode::Ok);
}

TEST_CASE_METHOD(Since, "lists of dataservers that nobody knows are refused, and nothing changes", "[namespace]") {
  const std::size_t ring_count = names->rings()->size();
  news.addresses.clear();
  CHECK(apply(news).code == ErrorCode::InvalidArgument);
  CHECK(names->rings()->size() == ring_count);
  CHECK(list(1).slots() == slots({1, 2}));
  CHECK(apply(TakeRing{{}, {{77, {1, 1}, 5}}, {}, {}}).code == ErrorCode::InvalidArgument);
}

}  // namespace
}  // namespace mendfs::metaserver
