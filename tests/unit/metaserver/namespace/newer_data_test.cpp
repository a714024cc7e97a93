#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {

TEST_CASE_METHOD(NamespaceFixture, "a name that was deleted since goes, and the others of the file stay",
                 "[namespace]") {
  const Attributes file = expect_ok(make_request(kRootInode, "a", S_IFREG | 0644));
  expect_ok(link_request(file.inode, kRootInode, "b"));
  CHECK(apply(DropDeleted{kRootInode, "a"}).code == ErrorCode::Ok);
  CHECK(apply(DropDeleted{kRootInode, "a"}).code == ErrorCode::NotFound);
  CHECK(names->lookup(kRootInode, "b")->link_count == 1);
  CHECK(apply(DropDeleted{kRootInode, "b"}).code == ErrorCode::Ok);
  CHECK(*names->orphans(0, 10) == std::vector<InodeNumber>{file.inode});
}

TEST_CASE_METHOD(NamespaceFixture, "cuts and sizes that dataservers know better are taken over", "[namespace]") {
  const Attributes file = expect_ok(make_request(kRootInode, "a", S_IFREG | 0644));
  CutList cuts;
  cuts.add({5, 10});
  REQUIRE(apply(TakeData{file.inode, cuts, 300}).code == ErrorCode::Ok);
  const Attributes taken = *names->attributes(file.inode);
  CHECK(taken.size == 300);
  CHECK(taken.cuts == cuts);
  CHECK(taken.change > file.change);
  // All dataservers are told of them.
  CHECK(names->unacknowledged_cuts(0, 10)->size() == 1);
  CHECK(apply(TakeData{kRootInode, cuts, 1}).code == ErrorCode::InvalidArgument);
  CHECK(apply(TakeData{file.inode, cuts, UINT64_MAX}).code == ErrorCode::FileTooBig);
}

TEST_CASE_METHOD(NamespaceFixture, "the note of a restored top has its cuts", "[namespace]") {
  const Attributes file = expect_ok(make_request(kRootInode, "a", S_IFREG | 0644));
  CutList cuts;
  cuts.add({5, 10});
  CutList seal;
  seal.add({6, kEndless});
  TakePlace taken{file.inode, {file.inode + 77, file.layout}, {Layer{file.inode, seal, kEndless}}};
  taken.data = TakeData{file.inode, cuts, 300};
  REQUIRE(apply(taken).code == ErrorCode::Ok);
  const std::vector<PendingCuts> notes = *names->deletions(0, 10);
  std::vector<CutList> told;
  for (const PendingCuts& note : notes)
    for (const protocol::CutRecord& record : note.before)
      if (record.newest) told.push_back(record.newest->cuts);
  CHECK(told == std::vector<CutList>{cuts});
}

}  // namespace mendfs::metaserver
