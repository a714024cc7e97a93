#include <catch2/catch.hpp>
#include <functional>
#include <string>
#include <vector>

#include "metaserver/namespace/commands/frozen_copies.h"
#include "metaserver/namespace/tables/inodes.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

class LayersFixture : public NamespaceFixture {
 public:
  using Counts = std::vector<std::uint64_t>;

  LayersFixture() : source(file(kRootInode, "source")) { expect_ok(settle_size(source, 0, 5000)); }

  /// As a part of some command.
  void in_a_command(const std::function<void(Context&)>& work) {
    State state(*kv);
    DirectoryPaths paths;
    WorkQueues queues;
    Context context{state, paths, queues, names->applied_index(), now, epoch, names->level()};
    work(context);
    state.accept();
    REQUIRE(state.commit().ok());
    reopen();
  }
  InodeNumber take_copy(InodeNumber inode) {
    InodeNumber taken = 0;
    in_a_command([&](Context& context) {
      InodeRecord record = *load_inode(context.state, inode);
      const Result<InodeRecord> copy = take_frozen_copy(context, record);
      REQUIRE(copy.ok());
      store_inode(context.state, record);
      taken = copy->inode();
    });
    return taken;
  }
  void give_back(InodeNumber copy) {
    in_a_command([&](Context& context) { give_back_frozen_copy(context, copy); });
    REQUIRE(*names->orphans(0, 10) == std::vector<InodeNumber>{copy});
    REQUIRE(apply(DeleteInode{copy}).code == ErrorCode::Ok);
  }
  /// As if all dataservers had recorded them.
  void forget_deletions() {
    const std::vector<PendingCuts> all = *names->deletions(0, 100);
    for (const PendingCuts& each : all) REQUIRE(apply(ForgetInode{each.inode}).code == ErrorCode::Ok);
  }
  TidyLayer next_step() { return names->untidy_layers(0, 10, now + kSecond)->at(0); }
  /// It is written and closed, and rests.
  void write(InodeNumber inode) {
    REQUIRE(apply(ThawFile{inode}).code == ErrorCode::Ok);
    expect_ok(open_for_write(inode));
    expect_ok(protocol::UnmarkRequest{{}, {inode}});
    now += 60 * kSecond;
  }

  const InodeNumber source;
};

TEST_CASE_METHOD(LayersFixture, "frozen copies of a file at rest share one layer, and nobody is told", "[namespace]") {
  expect_ok(protocol::SetXattrRequest{{}, source, "user.a", "value", false, false});
  const Attributes before = attributes(source);
  const InodeNumber first = take_copy(source);
  const InodeNumber second = take_copy(source);
  CHECK(*names->layer_references(source) == Counts{3});
  CHECK(names->unacknowledged_cuts(0, 10)->empty());
  CHECK(names->deletions(0, 10)->empty());
  CHECK(*names->is_settled(first));
  CHECK(attributes(first).below == std::vector<Layer>{{source, {}, 5000}});
  CHECK(attributes(first).mtime == before.mtime);
  CHECK(*names->xattr(first, "user.a") == "value");
  CHECK(attributes(source).content_change == before.content_change);
  CHECK(code(open_for_write(source)) == ErrorCode::Unavailable);

  give_back(first);
  CHECK(*names->layer_references(source) == Counts{3});  // until the dataservers know
  give_back(second);
  forget_deletions();
  REQUIRE(next_step().step == LayerStep::Collapse);
  REQUIRE(apply(next_step()).code == ErrorCode::Ok);
  const Attributes after = attributes(source);
  CHECK(after.below.empty());
  CHECK(after.data() == source);
  CHECK_FALSE(after.is_truncated_since(before.cuts.number()));
  expect_ok(open_for_write(source));
}

TEST_CASE_METHOD(LayersFixture, "a file that is open for writing gets a new top with its frozen copy", "[namespace]") {
  expect_ok(open_for_write(source), kOtherSession);
  const InodeNumber copy = take_copy(source);
  const Attributes live = attributes(source);
  REQUIRE(live.below.size() == 1);
  CHECK(live.data() != source);
  CHECK(live.below[0].cuts.is_sealed());
  CHECK(live.below[0].limit == kEndless);
  CHECK(live.below[0].cuts.limit_for(0) == kEndless);
  CHECK(*names->writers(source) == std::vector<SessionId>{kOtherSession});
  // Its writer reports as before.
  expect_ok(settle_size(source, 0, 9000), kOtherSession);
  CHECK(names->deletions(0, 10)->at(0).before.back().newest->inode == live.data());

  CHECK_FALSE(*names->is_settled(copy));
  CHECK(code(protocol::CloneRequest{{}, file(kRootInode, "target"), copy}) == ErrorCode::Busy);
  REQUIRE(apply(SettleCopy{copy, 7000}).code == ErrorCode::Ok);
  CHECK(*names->is_settled(copy));
  CHECK(attributes(copy).size == 7000);
  CHECK(attributes(copy).below[0].limit == 7000);
  CHECK(expect_ok(protocol::CloneRequest{{}, inode_of(kRootInode, "target"), copy}).attributes.size == 7000);
}

TEST_CASE_METHOD(LayersFixture, "a clone of the beginning of a file sees nothing of the rest", "[namespace]") {
  const InodeNumber target = file(kRootInode, "target");
  CHECK(expect_ok(protocol::CloneRequest{{}, target, source, 1024}).attributes.size == 1024);
  CHECK(attributes(target).below.at(0).limit == 1024);
}

TEST_CASE_METHOD(LayersFixture, "a frozen copy that is deleted waits to be settled no more", "[namespace]") {
  expect_ok(open_for_write(source), kOtherSession);
  const InodeNumber copy = take_copy(source);
  // As a restore does that finds it deleted.
  if (GENERATE(false, true)) REQUIRE(apply(TakePlace{copy, {copy, attributes(copy).layout}}).code == ErrorCode::Ok);
  give_back(copy);
  forget_deletions();
  CHECK(names->unsettled_copies(0, 10)->empty());
}

TEST_CASE_METHOD(LayersFixture, "12: a merge that is begun again shuts the earlier one out", "[namespace]") {
  const InodeNumber copy = take_copy(source);
  write(source);
  give_back(copy);
  forget_deletions();
  REQUIRE(next_step().step == LayerStep::Merge);
  const EndMerge first = *unpack<EndMerge>(apply(next_step()).body);
  const std::uint64_t cut = attributes(first.lower).cuts.number();
  const EndMerge second = *unpack<EndMerge>(apply(next_step()).body);
  CHECK(attributes(second.lower).cuts.number() > cut);
  CHECK(code(open_for_write(first.lower)) == ErrorCode::StaleHandle);
  CHECK(apply(first).code == ErrorCode::StaleHandle);
  CHECK(apply(DeleteInode{second.lower}).code == ErrorCode::InvalidArgument);
  REQUIRE(apply(second).code == ErrorCode::Ok);
  REQUIRE(attributes(source).below.size() == 1);
  CHECK(attributes(source).below[0].number == source);
}

TEST_CASE_METHOD(WithNoTrash<LayersFixture>, "layers keep their ring in use until they are gone", "[namespace]") {
  REQUIRE(apply(CountInodes{1000}).code == ErrorCode::Ok);
  const RingNumber ring = attributes(source).layout.ring;
  const InodeNumber copy = take_copy(source);
  expect_ok(remove_request(kRootInode, "source", false));
  REQUIRE(apply(DeleteInode{source}).code == ErrorCode::Ok);
  give_back(copy);
  forget_deletions();
  CHECK(names->ring_use(ring)->files == 1);
  REQUIRE(next_step().step == LayerStep::Delete);
  REQUIRE(apply(next_step()).code == ErrorCode::Ok);
  CHECK(names->deletions(0, 10)->at(0).record.inode == source);
  forget_deletions();
  CHECK(names->ring_use(ring)->files == 0);
  CHECK(*names->inode_count() == 1);
}

TEST_CASE_METHOD(LayersFixture, "a clone counts against a quota, and is kept as its folder says", "[namespace]") {
  REQUIRE(apply(CountNames{1000}).code == ErrorCode::Ok);
  const InodeNumber folder = directory(kRootInode, "d");
  REQUIRE(apply(SetFolder{folder, {.quota_bytes = 6000}}).code == ErrorCode::Ok);
  CHECK(code(protocol::CloneRequest{{}, file(folder, "a"), source}) == ErrorCode::Ok);
  CHECK(code(protocol::CloneRequest{{}, file(folder, "b"), source}) == ErrorCode::OverQuota);
  CHECK(*names->layer_references(source) == Counts{2});

  const InodeNumber other = directory(kRootInode, "e");
  REQUIRE(apply(SetRedundancy{other, 4096, 3, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
  CHECK(code(protocol::CloneRequest{{}, file(other, "c"), source}) == ErrorCode::InvalidArgument);
  CHECK(code(protocol::CloneRequest{{}, file(kRootInode, "f"), folder}) == ErrorCode::InvalidArgument);
}

}  // namespace
}  // namespace mendfs::metaserver
