#include <map>

#include "tests/sim/world/random.h"
#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::sums_test {
namespace {

struct Counted : FolderFixture {
  Counted() { count_all(); }
  const InodeNumber in = directory(kRootInode, "in");
  const InodeNumber out = directory(kRootInode, "out");
};

TEST_CASE_METHOD(Counted, "a change is in the sums of all folders above it", "[sums]") {
  const InodeNumber deep = directory(in, "deep");
  const InodeNumber inode = file_of(deep, "f", 100);
  protocol::MakeRequest symlink = make_request(deep, "s", S_IFLNK);
  symlink.symlink_target = "f";
  expect_ok(symlink);
  CHECK(sums(deep) == Amount{100, 2, 0});
  CHECK(sums(in) == Amount{100, 2, 1});
  CHECK(sums(kRootInode) == Amount{100, 2, 3});
  expect_ok(rename_request(in, "deep", out, "deep"));
  expect_ok(set_size(inode, 30));
  CHECK(sums(in) == Amount{});
  CHECK(sums(out) == Amount{30, 2, 1});
  CHECK(change(set_size(inode, 40)).touched.inodes.size() == 1);
}

TEST_CASE_METHOD(Counted, "a file with several names counts once, and lies below the folders of all", "[sums]") {
  const InodeNumber deep = directory(out, "deep");
  const InodeNumber inode = file_of(in, "f", 100);
  expect_ok(link_request(inode, deep, "g"));
  expect_ok(rename_request(in, "f", in, "renamed"));
  CHECK(sums(in) == Amount{100, 1, 0});
  CHECK(sums(deep) == Amount{});
  const auto above = [&] {
    std::multiset<InodeNumber> inodes;
    const std::vector<Ancestor> ancestors = *names->ancestors(inode);
    for (const Ancestor& one : ancestors) inodes.insert(one.inode);
    return inodes;
  };
  CHECK(above() == std::multiset{kRootInode, in, out, deep});
  remove(in, "renamed");
  CHECK(sums(in) == Amount{});
  CHECK(sums(deep) == Amount{100, 1, 0});
  CHECK(above() == std::multiset{kRootInode, out, deep});
}

TEST_CASE_METHOD(Counted, "sizes beyond 64 bits neither wrap nor pass a quota", "[sums]") {
  for (const char* name : {"a", "b", "c"}) file_of(out, name, kFileSizeMax);
  CHECK(sums(out).bytes == UINT64_MAX);
  REQUIRE(set(in, {.quota_bytes = std::uint64_t{1} << 62}) == ErrorCode::Ok);
  CHECK(code(rename_request(kRootInode, "out", in, "out")) == ErrorCode::OverQuota);
  remove(out, "a");
  remove(out, "b");
  CHECK(sums(out).bytes == kFileSizeMax);
}

TEST_CASE_METHOD(Counted, "a quota of files is exact, and a refusal changes nothing", "[sums]") {
  REQUIRE(set(in, {.quota_files = 2}) == ErrorCode::Ok);
  const InodeNumber deep = directory(in, "deep");
  const InodeNumber inode = file(deep, "f");
  file(out, "g");
  CHECK(code(make_request(deep, "g", S_IFREG)) == ErrorCode::OverQuota);
  CHECK(code(rename_request(out, "g", deep, "g")) == ErrorCode::OverQuota);
  CHECK(inode_of(deep, "g") == 0);
  CHECK(sums(kRootInode) == Amount{0, 2, 3});
  CHECK(set(in, {.quota_files = 1}) == ErrorCode::InvalidArgument);
  CHECK(set(inode, {.quota_files = 5}) == ErrorCode::NotDirectory);
  expect_ok(rename_request(out, "g", deep, "f"));
}

TEST_CASE_METHOD(Counted, "no quota refuses the news of bytes that are stored", "[sums]") {
  REQUIRE(set(in, {.quota_bytes = 100}) == ErrorCode::Ok);
  const InodeNumber inode = file(in, "f");
  CHECK(code(SetAttributes{set_size(inode, 101)}) == ErrorCode::OverQuota);
  CHECK(names->rooms(inode)->at(0).bytes == 100);
  protocol::ReportRequest report;
  report.inode = inode;
  report.size = 200;
  expect_ok(report);
  expect_ok(open_for_write(inode), kOtherSession);
  apply(LapseSession{kOtherSession});
  CHECK(apply(RecoverSize{inode, 0, 1, 300}).code == ErrorCode::Ok);
  CHECK(sums(in).bytes == 300);
  CHECK(apply(TakeData{inode, {}, 400}).code == ErrorCode::Ok);
  CHECK(sums(in).bytes == 400);
  CHECK(names->rooms(inode)->at(0).bytes == 0);
}

TEST_CASE_METHOD(Counted, "a folder that is over its quota can be cleaned, and keeps nobody from deleting", "[sums]") {
  const InodeNumber deep = directory(in, "deep");
  for (const char* name : {"a", "b"}) expect_ok(link_request(file_of(out, name, 500), in, name));
  REQUIRE(set(in, {.quota_bytes = 100, .quota_files = 3}) == ErrorCode::Ok);
  const InodeNumber inode = file_of(in, "f", 500);
  file(out, "new");
  remove(out, "a");
  expect_ok(rename_request(out, "new", out, "b"));
  CHECK(sums(in) == Amount{1500, 3, 1});
  CHECK(code(SetAttributes{set_size(inode, 400), true}) == ErrorCode::Ok);
  expect_ok(rename_request(in, "f", deep, "f"));
  expect_ok(rename_request(in, "a", in, "b"));
  expect_ok(rename_request(in, "deep", out, "deep"));
  remove(in, "b");
  CHECK(sums(in) == Amount{});
}

TEST_CASE_METHOD(Counted, "hard links are no way around a quota", "[sums]") {
  const InodeNumber deep = directory(in, "deep");
  REQUIRE(set(in, {.quota_bytes = 100}) == ErrorCode::Ok);
  expect_ok(link_request(file(in, "own"), deep, "own"));
  const InodeNumber inode = file_of(out, "f", 500);
  CHECK(code(link_request(inode, deep, "f")) == ErrorCode::CrossDevice);
  expect_ok(link_request(inode, out, "g"));
  CHECK(code(rename_request(out, "g", deep, "g")) == ErrorCode::CrossDevice);

  // Inside a folder they get in, until the quota is exceeded.
  expect_ok(link_request(inode, directory(out, "box"), "f"));
  expect_ok(rename_request(out, "box", in, "box"));
  expect_ok(rename_request(inode_of(in, "box"), "f", deep, "moved"));
  for (const char* name : {"f", "g"}) remove(out, name);
  directory(out, "next");
  CHECK(code(rename_request(out, "next", in, "next")) == ErrorCode::OverQuota);
}

/// Changes of all kinds among few names, so that they meet.
struct RandomFolders : FolderFixture {
  sim::SimRandom random{5};
  std::vector<InodeNumber> inodes = {kRootInode};

  InodeNumber any() { return inodes[random.below(inodes.size())]; }
  std::string any_name() { return std::string(1, static_cast<char>('a' + random.below(4))); }
  void keep(const Outcome& made) {
    if (made.code == ErrorCode::Ok) inodes.push_back(unpack<Attributes>(made.body)->inode);
  }
  void step() {
    const InodeNumber inode = any();
    const InodeNumber other = any();
    const std::string name = any_name();
    const std::uint64_t kind = random.below(10);
    const std::uint64_t number = random.below(1000);
    if (kind < 2) keep(change(make_request(inode, name, kind == 0 ? S_IFDIR : S_IFREG)));
    if (kind == 2 || kind == 3) change(link_request(other, inode, name));
    if (kind == 4) change(remove_request(inode, name, number % 2 == 0));
    if (kind == 5) change(set_size(inode, number));
    if (kind == 6 && names->trash_totals()->count > 0) {
      const std::vector<TrashRecord> entries = trash();
      const std::uint64_t id = entries[number % entries.size()].id;
      if (number % 3 == 0) apply(RestoreTrash{{{id, inode}}});
      if (number % 3 == 1) apply(RestoreVersion{id, inode});
      if (number % 3 == 2) apply(DropTrash{{id}});
    }
    if (kind < 7) return;
    protocol::RenameRequest request = rename_request(inode, name, other, any_name());
    request.exchange = kind == 7;
    change(request);
  }

  /// Whether all sums from this directory down are what a walk finds. It adds that to `total`.
  bool agrees(InodeNumber directory, Amount& total) {
    Amount found;
    bool is_right = true;
    const protocol::ReadDirectoryReply page = *names->read_directory(directory, 0, 1024);
    for (const protocol::Dentry& entry : page.entries) {
      const InodeRecord record = *names->record(entry.attributes.inode);
      if (record.is_directory()) {
        ++found.directories;
        is_right = agrees(record.inode(), found) && is_right;
        continue;
      }
      is_right = is_right && inode_of(record.parent, record.name) == record.inode();
      if (record.parent != directory || record.name != entry.name) continue;
      ++found.files;
      found.bytes += record.attributes.size;
    }
    total = {total.bytes + found.bytes, total.files + found.files, total.directories + found.directories};
    return is_right && sums(directory) == found;
  }
  bool agrees() {
    Amount total;
    return agrees(kRootInode, total);
  }
};

TEST_CASE_METHOD(InOriginalLayout<RandomFolders>, "an old filesystem is counted in portions while it changes",
                 "[sums]") {
  for (int i = 0; i < 600; ++i) step();
  CHECK_FALSE(agrees());
  CHECK(set(kRootInode, {.trash = kHour}) == ErrorCode::Busy);
  while (!*names->are_names_counted()) {
    CHECK(apply(CountNames{3}).touched == protocol::Touched());
    for (int i = 0; i < 20; ++i) step();
    reopen();
  }
  CHECK(agrees());
}

TEST_CASE_METHOD(RandomFolders, "the sums equal a walk, and an empty trash leaves nothing behind", "[sums]") {
  count_all();
  REQUIRE(set(kRootInode, {.trash = kHour}) == ErrorCode::Ok);
  for (int round = 0; round < 15; ++round) {
    for (int i = 0; i < 100; ++i) step();
    REQUIRE(agrees());
  }
  REQUIRE(trash().size() == names->trash_totals()->count);
  REQUIRE_FALSE(trash().empty());
  expire(now + kHour);
  delete_orphans();
  const Amount all = sums(kRootInode);
  CHECK(*names->inode_count() == all.files + all.directories + 1);
  CHECK(sums(kTrashedFiles) == Amount{});
  CHECK(sums(kTrashedSparseFiles) == Amount{});
  for (const auto& [key, value] : all_keys()) CHECK(std::string_view("TEN").find(key.front()) == std::string::npos);
}

TEST_CASE_METHOD(Counted, "a create writes one record more for each folder above it", "[sums]") {
  InodeNumber deep = in;
  for (int depth = 2; depth <= 8; ++depth) deep = directory(deep, "d");
  const auto before = all_keys();
  file(deep, "f");
  std::map<char, int> written;
  for (const auto& entry : all_keys()) written[entry.first.front()] += std::ranges::count(before, entry) == 0 ? 1 : 0;
  CHECK(written[keys::kFolderTag] == 9);
  CHECK(written[keys::kInodeTag] == 2);
  CHECK(written[keys::kOtherNameTag] == 0);
}

}  // namespace
}  // namespace mendfs::metaserver::sums_test
