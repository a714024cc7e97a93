#include "protocol/meta/mode.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

class MovedDataFixture : public NamespaceFixture {
 public:
  /// Files that are made there from now on have three copies and blocks of 4096 bytes.
  RingNumber set_anew(InodeNumber folder) {
    REQUIRE(apply(SetRedundancy{folder, 4096, 3, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
    return attributes(folder).layout.ring;
  }
  Attributes copy_of(InodeNumber inode, RingNumber ring) {
    const Outcome outcome = apply(MakeCopy{inode, ring});
    INFO(outcome.message);
    REQUIRE(outcome.code == ErrorCode::Ok);
    return *unpack<Attributes>(outcome.body);
  }
  /// As whoever has copied the bytes leaves it.
  Attributes filled_copy_of(InodeNumber inode, RingNumber ring) {
    const Attributes copy = copy_of(inode, ring);
    expect_ok(settle_size(copy.inode, 0, attributes(inode).size));
    return copy;
  }
  ErrorCode move(InodeNumber inode, InodeNumber copy, std::optional<std::uint64_t> change = {}) {
    return apply(MoveData{inode, copy, change.value_or(attributes(inode).change)}).code;
  }
  /// Nobody has it open.
  InodeNumber file_of(std::uint64_t size) {
    const InodeNumber inode = file(kRootInode, "f" + std::to_string(++file_count_));
    expect_ok(settle_size(inode, 0, size));
    return inode;
  }
  void close(InodeNumber inode) {
    protocol::SettleRequest request;
    request.inode = inode;
    request.close_write = true;
    expect_ok(std::move(request));
  }

 private:
  int file_count_ = 0;
};

TEST_CASE_METHOD(MovedDataFixture, "a file whose bytes are moved stays the same for its users", "[namespace]") {
  const InodeNumber inode = file_of(300);
  expect_ok(link_request(inode, kRootInode, "other name"));
  const Attributes before = attributes(inode);
  const std::uint64_t count = *names->inode_count();
  const Attributes copy = filled_copy_of(inode, set_anew(kRootInode));
  CHECK(copy.layout.copy_count == 3);
  CHECK(*names->orphans(0, 10) == std::vector<InodeNumber>{copy.inode});
  REQUIRE(move(inode, copy.inode) == ErrorCode::Ok);
  const Attributes after = attributes(inode);
  CHECK(after.data() == copy.inode);
  CHECK(after.layout == copy.layout);
  CHECK(after.change > before.change);
  Attributes expected = before;
  expected.moved_data = after.moved_data;
  expected.layout = after.layout;
  expected.change = after.change;
  CHECK(after == expected);
  CHECK(names->lookup(kRootInode, "other name")->inode == inode);
  CHECK(names->attributes(copy.inode).code() == ErrorCode::StaleHandle);
  CHECK(names->orphans(0, 10)->empty());
  CHECK(*names->inode_count() == count);
  reopen();
  CHECK(attributes(inode) == after);
}

TEST_CASE_METHOD(MovedDataFixture, "dataservers are told where the bytes are before anybody opens the file for writing",
                 "[namespace]") {
  const InodeNumber inode = file_of(300);
  const Attributes copy = filled_copy_of(inode, set_anew(kRootInode));
  CHECK(*names->untold_move(inode) == 0);
  REQUIRE(move(inode, copy.inode) == ErrorCode::Ok);
  CHECK(*names->untold_move(inode) != 0);
  const std::vector<PendingCuts> deletions = *names->deletions(0, 10);
  REQUIRE(deletions.size() == 1);
  CHECK(deletions[0].inode == copy.inode);
  CHECK(deletions[0].record.inode == inode);
  CHECK(deletions[0].record.deleted);
  CHECK(deletions[0].record.moved_to == DataPlace{copy.inode, copy.layout});
  REQUIRE(apply(ForgetInode{copy.inode}).code == ErrorCode::Ok);
  CHECK(*names->untold_move(inode) == 0);
  CHECK(names->deletions(0, 10)->empty());
}

TEST_CASE_METHOD(WithNoTrash<MovedDataFixture>, "a file is moved again, and then deleted where it is", "[namespace]") {
  const Level level = GENERATE(Level{17}, kLevel);
  begin_at(level);
  const InodeNumber inode = file_of(300);
  const RingNumber first = attributes(inode).layout.ring;
  const Attributes there = filled_copy_of(inode, set_anew(kRootInode));
  REQUIRE(move(inode, there.inode) == ErrorCode::Ok);
  const Attributes back = filled_copy_of(inode, first);
  REQUIRE(move(inode, back.inode) == ErrorCode::Ok);
  CHECK(attributes(inode).data() == back.inode);
  CHECK(attributes(inode).layout.ring == first);
  std::vector<PendingCuts> deletions = *names->deletions(0, 10);
  // From format version 18 on, the second move also leaves a note of the file's first number.
  REQUIRE(deletions.size() == (level < 18 ? 2 : 3));
  CHECK(deletions[1].record.inode == there.inode);
  CHECK(deletions[1].record.moved_to.number == back.inode);
  for (const PendingCuts& told : deletions) REQUIRE(apply(ForgetInode{told.inode}).code == ErrorCode::Ok);
  expect_ok(remove_request(kRootInode, "f1", false));
  REQUIRE(apply(DeleteInode{inode}).code == ErrorCode::Ok);
  deletions = *names->deletions(0, 10);
  REQUIRE(deletions.size() == 1);
  CHECK(deletions[0].inode == inode);
  CHECK(deletions[0].record.inode == back.inode);
  CHECK(deletions[0].record.moved_to == DataPlace{});
}

TEST_CASE_METHOD(MovedDataFixture, "a file that is written or was changed while it was copied is not moved",
                 "[namespace]") {
  const InodeNumber inode = file_of(300);
  const Attributes copy = filled_copy_of(inode, set_anew(kRootInode));
  const std::uint64_t change = attributes(inode).change;
  expect_ok(open_for_write(inode), kOtherSession);
  CHECK(move(inode, copy.inode) == ErrorCode::Stale);
  REQUIRE(apply(CloseSession{kOtherSession}).code == ErrorCode::Ok);
  CHECK(move(inode, copy.inode) == ErrorCode::Stale);  // its size is to be found first
  REQUIRE(apply(RecoverSize{inode, 0, 0, 300}).code == ErrorCode::Ok);
  CHECK(move(inode, copy.inode, change) == ErrorCode::Stale);
  expect_ok(set_size(inode, 200));
  const std::uint64_t truncated_at = names->applied_index();
  CHECK(move(inode, copy.inode) == ErrorCode::Stale);  // dataservers are to hear of the cut first
  REQUIRE(apply(AcknowledgeCuts{inode, 1, truncated_at}).code == ErrorCode::Ok);
  CHECK(move(inode, copy.inode) == ErrorCode::InvalidArgument);
  const Attributes second = filled_copy_of(inode, copy.layout.ring);
  REQUIRE(move(inode, second.inode) == ErrorCode::Ok);
  // Mounts see by it whether it was cut, and so does a restore.
  CHECK(attributes(inode).cuts.number() == 1);
  CHECK(attributes(inode).cuts.limit_for(0) == 200);
  CHECK(names->unacknowledged_cuts(0, 10)->at(0).record.inode == second.inode);
}

TEST_CASE_METHOD(MovedDataFixture, "only what is a whole copy takes a file's place", "[namespace]") {
  const InodeNumber inode = file_of(300);
  const RingNumber ring = set_anew(kRootInode);
  CHECK(apply(MakeCopy{kRootInode, ring}).code == ErrorCode::InvalidArgument);
  CHECK(apply(MakeCopy{inode + 1000, ring}).code == ErrorCode::StaleHandle);
  CHECK(apply(MakeCopy{inode, ring + 1000}).code == ErrorCode::InvalidArgument);
  const Attributes copy = copy_of(inode, ring);
  CHECK(move(inode, copy.inode) == ErrorCode::InvalidArgument);
  CHECK(move(inode, file_of(300)) == ErrorCode::InvalidArgument);  // it has a name
  CHECK(apply(MoveData{kRootInode, copy.inode, attributes(kRootInode).change}).code == ErrorCode::Stale);
  CHECK(move(inode, copy.inode + 1000) == ErrorCode::StaleHandle);
  REQUIRE(apply(DeleteInode{copy.inode}).code == ErrorCode::Ok);
  CHECK(move(inode, copy.inode) == ErrorCode::StaleHandle);
  CHECK(attributes(inode).data() == inode);
}

TEST_CASE_METHOD(MovedDataFixture, "a copy may end before a hole", "[namespace]") {
  const InodeNumber inode = file_of(300);
  protocol::ReportRequest report;
  report.inode = inode;
  report.has_holes = true;
  expect_ok(std::move(report));
  const Attributes copy = copy_of(inode, set_anew(kRootInode));
  REQUIRE(move(inode, copy.inode) == ErrorCode::Ok);
  CHECK(attributes(inode).size == 300);
  CHECK(protocol::may_have_holes(attributes(inode).mode));
}

TEST_CASE_METHOD(MovedDataFixture, "a copy lies in the ring that has taken the place of the named one", "[namespace]") {
  const InodeNumber inode = file_of(300);
  const RingNumber first = attributes(inode).layout.ring;
  REQUIRE(apply(AddServer{{"new:1", {9, 99}}}).code == ErrorCode::Ok);
  REQUIRE(apply(RenewRings{{0, 1, 2, 3, 4, 5}}).code == ErrorCode::Ok);
  const Attributes copy = copy_of(inode, first);
  CHECK(copy.layout.ring != first);
  CHECK(copy.layout.slot_count == 6);
}

TEST_CASE_METHOD(InOriginalLayout<MovedDataFixture>,
                 "a folder remembers how it was set until what is in it has followed", "[namespace]") {
  const InodeNumber folder = directory(kRootInode, "d");
  CHECK(names->following(0, 10)->empty());
  set_anew(folder);
  const Redundancy usual;
  const FollowingRecord first = names->following(0, 10)->at(folder);
  CHECK(first.before == std::vector<StorageSetting>{{usual}});
  REQUIRE(apply(SetRedundancy{folder, 512, 2, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
  set_anew(kRootInode);
  CHECK(names->following(0, 10)->size() == 2);
  CHECK(names->following(0, 1)->size() == 1);
  const FollowingRecord second = names->following(kRootInode, 10)->at(folder);
  CHECK(second.before == std::vector<StorageSetting>{{usual}, {{4096, 3, 2}}});
  CHECK(apply(EndFollowing{folder, first.since}).code == ErrorCode::Stale);
  REQUIRE(apply(EndFollowing{folder, second.since}).code == ErrorCode::Ok);
  CHECK(apply(EndFollowing{folder, second.since}).code == ErrorCode::Ok);
  CHECK(names->following(0, 10)->size() == 1);
}

TEST_CASE_METHOD(MovedDataFixture, "a place that dataservers know better is taken over", "[namespace]") {
  const InodeNumber inode = file_of(300);
  const Attributes before = attributes(inode);
  DataPlace place{before.inode + 77, before.layout};
  place.layout.copy_count = 1;
  CHECK(apply(TakePlace{kRootInode, place}).code == ErrorCode::InvalidArgument);
  REQUIRE(apply(TakePlace{inode, place}).code == ErrorCode::Ok);
  CHECK(attributes(inode).data() == place.number);
  CHECK(attributes(inode).layout == place.layout);
  CHECK(attributes(inode).size == 300);
  CHECK(attributes(inode).change > before.change);
}

TEST_CASE_METHOD(MovedDataFixture, "a copy that a checkpoint knows is not deleted when its bytes are the file's",
                 "[namespace]") {
  const InodeNumber inode = file_of(300);
  const std::uint64_t count = *names->inode_count();
  const Attributes copy = filled_copy_of(inode, set_anew(kRootInode));
  expect_ok(open_for_write(copy.inode), kOtherSession);
  // The checkpoint is of now. The file was moved after it.
  REQUIRE(apply(TakePlace{inode, {copy.inode, copy.layout}}).code == ErrorCode::Ok);
  CHECK(attributes(inode).data() == copy.inode);
  CHECK(names->orphans(0, 10)->empty());
  CHECK(names->deletions(0, 10)->empty());
  CHECK(*names->inode_count() == count);
  // The session of whoever was copying ends, and finds no mark of it.
  REQUIRE(apply(CloseSession{kOtherSession}).code == ErrorCode::Ok);
  CHECK(names->recoveries(0, 10)->empty());
  CHECK(apply(DeleteInode{copy.inode}).code == ErrorCode::StaleHandle);
}

}  // namespace
}  // namespace mendfs::metaserver
