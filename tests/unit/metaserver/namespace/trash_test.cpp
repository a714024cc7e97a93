#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::trash_test {
namespace {

struct WithTrash : FolderFixture {
  WithTrash() {
    count_all();
    REQUIRE(set(lab, {.trash = kHour}) == ErrorCode::Ok);
  }
  const InodeNumber lab = directory(kRootInode, "lab");
};

TEST_CASE_METHOD(WithTrash, "what is in the trash is no orphan, and what has left it is not restored", "[trash]") {
  const InodeNumber inode = file_of(lab, "f", 100);
  protocol::RemoveRequest request = remove_request(lab, "f", false);
  request.by = {1000, 77};
  expect_ok(request);
  const TrashRecord entry = trash().at(0);
  CHECK(entry.by == request.by);
  CHECK(entry.client == "test");
  CHECK(attributes(inode).link_count == 0);
  CHECK(apply(DeleteInode{inode}).code == ErrorCode::InvalidArgument);
  CHECK(sums(lab) == Amount{});
  CHECK(sums(kTrashedFiles) == Amount{100, 1, 0});
  expire(entry.time + kHour - 1);
  CHECK_FALSE(is_orphan(inode));
  expire(entry.time + kHour);
  CHECK(is_orphan(inode));
  CHECK(restore(entry.id, lab).inode == 0);
  CHECK(apply(RestoreVersion{entry.id, lab}).code == ErrorCode::NotFound);
  CHECK(names->early_expiries()->events.empty());
}

TEST_CASE_METHOD(WithNoTrash<WithTrash>, "the nearest folder with a setting says whether names are kept", "[trash]") {
  const InodeNumber scratch = directory(lab, "scratch");
  const auto is_kept = [&](InodeNumber folder, bool is_final) {
    const InodeNumber inode = file(folder, "f");
    protocol::RemoveRequest request = remove_request(folder, "f", false);
    request.is_final = is_final;
    expect_ok(request);
    return !is_orphan(inode);
  };
  CHECK_FALSE(is_kept(kRootInode, false));
  CHECK(is_kept(scratch, false));
  CHECK_FALSE(is_kept(scratch, true));
  REQUIRE(set(scratch, {.trash = 0}) == ErrorCode::Ok);
  CHECK_FALSE(is_kept(scratch, false));
  REQUIRE(set(scratch, {.trash = protocol::FolderSettings::kInherit}) == ErrorCode::Ok);
  CHECK(is_kept(scratch, false));
  CHECK(set(scratch, {.trash = INT64_MAX}) == ErrorCode::InvalidArgument);
}

TEST_CASE_METHOD(WithNoTrash<WithTrash>, "a deleted folder stays for what was in it, and comes back as a copy",
                 "[trash]") {
  expect_ok(protocol::SetXattrRequest{{}, lab, "user.a", "value", false, false});
  const InodeNumber inode = file_of(lab, "f", 100);
  remove(lab, "f");
  remove(kRootInode, "lab");
  const std::vector<TrashRecord> entries = trash();
  REQUIRE(entries.size() == 2);
  CHECK(entries[1].until == entries[0].until);
  apply(DropTrash{{entries[1].id}});
  CHECK(apply(RestoreTrash{{{entries[0].id, lab}}}).code == ErrorCode::NotFound);

  const InodeNumber copy = restore(entries[1].id, kRootInode).inode;
  CHECK(copy != lab);
  CHECK(*names->xattr(copy, "user.a") == "value");
  CHECK(names->retention(copy)->count() == kHour);
  CHECK(restore(entries[1].id, kRootInode).inode == copy);
  CHECK(restore(entries[0].id, copy).inode == inode);
  CHECK(sums(kRootInode) == Amount{100, 1, 1});
  CHECK(attributes(kRootInode).link_count == 3);
  apply(DropTrash{{entries[1].id}});
  CHECK(is_orphan(lab));
}

TEST_CASE_METHOD(WithTrash, "a restore goes beside a name that is taken", "[trash]") {
  const std::string longest(255, 'x');
  for (const std::string& name : {std::string("f"), std::string("f"), longest}) {
    file(lab, name);
    remove(lab, name);
  }
  directory(lab, "d");
  remove(lab, "d");
  const InodeNumber now_there = file(lab, "f");
  file(lab, longest);
  protocol::MakeRequest of_another = make_request(lab, "d", S_IFDIR | 0777);
  of_another.uid = 2000;
  expect_ok(of_another);
  const std::vector<TrashRecord> entries = trash();
  CHECK(restore(entries[0].id, lab).other_name == "f.restored");
  CHECK(restore(entries[1].id, lab).other_name == "f.restored-2");
  CHECK(restore(entries[2].id, lab).other_name == longest.substr(9) + ".restored");
  CHECK(restore(entries[3].id, lab).other_name == "d.restored");
  CHECK(inode_of(lab, "f") == now_there);
}

TEST_CASE_METHOD(WithTrash, "a folder is merged only into one that shows no more, and brings its settings", "[trash]") {
  const InodeNumber closed = expect_ok(make_request(lab, "d", S_IFDIR | 0750)).inode;
  REQUIRE(set(closed, {.quota_bytes = 5, .quota_files = 6, .trash = 2 * kHour}) == ErrorCode::Ok);
  remove(lab, "d");
  protocol::MakeRequest again = make_request(lab, "d", S_IFDIR | 0750);
  bool is_merged = false;
  SECTION("with a wider mode") { again.mode |= 0005; }
  SECTION("with another group") { ++again.gid; }
  SECTION("alike") { is_merged = true; }
  const InodeNumber there = expect_ok(again).inode;
  REQUIRE(set(there, {.quota_files = 9}) == ErrorCode::Ok);
  const InodeNumber restored = restore(trash().at(0).id, lab).inode;
  CHECK((restored == there) == is_merged);
  CHECK(names->folder(restored)->quota_bytes == 5);
  CHECK(names->folder(restored)->quota_files == (is_merged ? 9 : 6));
  CHECK(names->retention(restored)->count() == 2 * kHour);
}

TEST_CASE_METHOD(WithTrash, "the size of a deleted clone is not taken for its space", "[trash]") {
  protocol::CloneRequest request;
  request.source = file_of(lab, "big", 100);
  request.inode = file(lab, "clone");
  expect_ok(request);
  remove(lab, "clone");
  CHECK(sums(kTrashedFiles) == Amount{});
  CHECK(sums(kTrashedSparseFiles) == Amount{100, 1, 0});
}

TEST_CASE_METHOD(WithTrash, "of very many folders that have had one name, only the newest are read", "[trash]") {
  InodeNumber last = 0;
  for (int i = 0; i < 200; ++i) {
    last = directory(lab, "lock");
    remove(lab, "lock");
  }
  const std::vector<InodeNumber> former = *names->trashed_directories(lab, "lock");
  CHECK(former.size() >= 64);
  CHECK(former.size() <= 128);
  CHECK(former.back() == last);
}

TEST_CASE_METHOD(WithTrash, "each name of a file is kept, and the file until the last of them goes", "[trash]") {
  const InodeNumber inode = file_of(lab, "a", 100);
  expect_ok(link_request(inode, lab, "b"));
  expect_ok(link_request(inode, kRootInode, "c"));
  remove(lab, "a");
  remove(lab, "b");
  CHECK(sums(kTrashedFiles) == Amount{});
  remove(kRootInode, "c");
  CHECK(sums(kTrashedFiles) == Amount{100, 1, 0});
  apply(DropTrash{{trash().at(0).id}});
  CHECK_FALSE(is_orphan(inode));
  restore(trash().at(0).id, lab);
  CHECK(attributes(inode).link_count == 1);
  CHECK(sums(lab) == Amount{100, 1, 0});
}

TEST_CASE_METHOD(WithTrash, "a name that is saved again and again keeps its first and its last versions", "[trash]") {
  std::vector<InodeNumber> saved;
  for (int i = 0; i < 30; ++i) {
    saved.push_back(file(lab, "new"));
    expect_ok(rename_request(lab, "new", lab, "paper"));
  }
  const std::vector<TrashRecord> entries = trash();
  REQUIRE(entries.size() == kTrashedPerNameMax);
  CHECK(entries[0].inode == saved[0]);
  CHECK(entries[1].inode == saved[20]);
  CHECK(entries[1].reason == protocol::TrashReason::Replaced);
  CHECK(is_orphan(saved[19]));

  REQUIRE(set(lab, {.trash = 0}) == ErrorCode::Ok);
  CHECK(apply(RestoreVersion{entries[0].id, lab}).code == ErrorCode::Ok);
  CHECK(inode_of(lab, "paper") == saved[0]);
  CHECK(trash().back().inode == saved[29]);
  CHECK(names->record(lab)->entry_count == 1);
}

TEST_CASE_METHOD(WithTrash, "a version that does not fit the quota stays where it is", "[trash]") {
  file_of(lab, "paper", 500);
  const InodeNumber small = file_of(lab, "new", 10);
  expect_ok(rename_request(lab, "new", lab, "paper"));
  REQUIRE(set(lab, {.quota_bytes = 100}) == ErrorCode::Ok);
  CHECK(apply(RestoreVersion{trash().at(0).id, lab}).code == ErrorCode::OverQuota);
  CHECK(inode_of(lab, "paper") == small);
  CHECK(trash().size() == 1);
}

TEST_CASE_METHOD(WithTrash, "no clock ends an entry but by a command", "[trash]") {
  file(lab, "f");
  remove(lab, "f");
  now += 2 * kHour;
  file(lab, "g");
  CHECK(trash().size() == 1);
  CHECK(names->trash_due(now, 9)->size() == 1);
}

TEST_CASE_METHOD(WithTrash, "a file whose data is gone does not go into the trash", "[trash]") {
  const InodeNumber inode = file(lab, "f");
  apply(DropDeleted{lab, "f"});
  CHECK(is_orphan(inode));
}

}  // namespace
}  // namespace mendfs::metaserver::trash_test
