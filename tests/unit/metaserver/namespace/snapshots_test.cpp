#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "metaserver/namespace/tree_walk.h"
#include "tests/unit/metaserver/namespace/folder_fixture.h"

namespace mendfs::metaserver::snapshots_test {

using Step = AdvanceSnapshot::Step;
using Tree = std::map<std::string, std::string>;

class SnapshotsFixture : public FolderFixture {
 public:
  SnapshotsFixture() { count_all(); }

  ErrorCode try_take(InodeNumber folder, const std::string& name) { return apply(TakeSnapshot{folder, name}).code; }
  SnapshotId take(InodeNumber folder, const std::string& name) {
    const Outcome taken = apply(TakeSnapshot{folder, name});
    REQUIRE(taken.code == ErrorCode::Ok);
    const SnapshotId id = *unpack<SnapshotId>(taken.body);
    REQUIRE(apply(AdvanceSnapshot{id, Step::Show}).code == ErrorCode::Ok);
    return id;
  }
  void drop(SnapshotId id) {
    for (const Step step : {Step::Hide, Step::Release}) REQUIRE(apply(AdvanceSnapshot{id, step}).code == ErrorCode::Ok);
    while (*names->snapshot(id)) REQUIRE(apply(AdvanceSnapshot{id, Step::Free}).code == ErrorCode::Ok);
  }
  void empty_trash() {
    if (!trash().empty()) expire(now + std::chrono::nanoseconds(chosen.trash).count());
  }
  InodeNumber in(InodeNumber folder, const std::string& name) { return inode_of(inode_of(folder, ".snap"), name); }

  /// What a backup would have of it.
  std::string describe(const Attributes& inode) {
    std::string text = fmt::format("{:o} {} {} {} {}", inode.mode & protocol::kStatBits, inode.link_count, inode.size,
                                   inode.mtime, inode.ctime);
    const std::vector<std::string> xattrs = *names->xattr_names(inode.inode);
    for (const std::string& name : xattrs) text += " " + name + "=" + *names->xattr(inode.inode, name);
    return S_ISLNK(inode.mode) ? text + *names->read_link(inode.inode) : text;
  }
  void add_tree(InodeNumber directory, const std::string& path, Tree& tree) {
    for (std::uint64_t cookie = 0;;) {
      const Result<NamesRead> page = names->read_directory(directory, cookie, 3);
      REQUIRE(page.ok());
      for (const protocol::Dentry& entry : page->entries) {
        REQUIRE(*names->lookup(directory, entry.name) == entry.attributes);
        REQUIRE(tree.emplace(path + "/" + entry.name, describe(entry.attributes)).second);
        if (!S_ISDIR(entry.attributes.mode)) continue;
        REQUIRE(inode_of(entry.attributes.inode, "..") == directory);
        add_tree(entry.attributes.inode, path + "/" + entry.name, tree);
      }
      if (page->end) return;
      cookie = page->next;
    }
  }
  Tree tree_of(InodeNumber directory) {
    Tree tree{{"", describe(attributes(directory))}};
    add_tree(directory, "", tree);
    return tree;
  }
  std::size_t count_keys(char tag) {
    return static_cast<std::size_t>(
        std::ranges::count_if(all_keys(), [&](const auto& key) { return key.first[0] == tag; }));
  }

  void change_anything(std::mt19937& random, const std::vector<InodeNumber>& directories) {
    const auto any_name = [&] { return std::string(1, static_cast<char>('a' + random() % 4)); };
    const InodeNumber parent = directories[random() % directories.size()];
    const InodeNumber other = directories[random() % directories.size()];
    const std::string name = any_name();
    const InodeNumber inode = inode_of(parent, name);
    const auto drawn = random() % 8;
    if (inode == 0) {
      protocol::MakeRequest make = make_request(parent, name, drawn < 4 ? S_IFDIR : drawn < 7 ? S_IFREG : S_IFLNK);
      make.symlink_target = name;
      expect_ok(make);
    } else if (drawn < 3) {
      protocol::RenameRequest rename = rename_request(parent, name, other, any_name());
      rename.exchange = drawn == 0;
      change(rename);
    } else if (drawn == 3) {
      change(link_request(inode, other, any_name()));
    } else if (drawn == 4) {
      change(protocol::SetXattrRequest{{}, inode, "user." + any_name(), any_name()});
    } else if (drawn == 5) {
      change(SetAttributes{set_size(inode, random() % 5000), true});
    } else {
      change(remove_request(parent, name, S_ISDIR(attributes(inode).mode)));
      delete_orphans();
    }
  }
  std::vector<InodeNumber> all_directories() {
    std::vector<InodeNumber> directories{kRootInode};
    for (TreeWalk walk(*names); !walk.is_done();) {
      const std::vector<TreeWalk::Entry> entries = *walk.next();
      for (const TreeWalk::Entry& entry : entries)
        if (S_ISDIR(entry.attributes.mode)) directories.push_back(entry.attributes.inode);
    }
    return directories;
  }
};

TEST_CASE_METHOD(SnapshotsFixture, "snapshots by hand never take the room of a schedule") {
  for (std::size_t i = 0; i < kSnapshotsPerFolderMax - 3; ++i) take(kRootInode, std::to_string(i));
  CHECK(apply(SetSchedule{kRootInode, {3, 0, 0}}).code == ErrorCode::TooManyLinks);
  CHECK(names->schedule(kRootInode)->count() == 0);
  REQUIRE(apply(SetSchedule{kRootInode, {2, 0, 0}}).code == ErrorCode::Ok);
  CHECK(try_take(kRootInode, "more") == ErrorCode::TooManyLinks);
  for (const char* name : {"a", "b", "c"}) CHECK(apply(TakeSnapshot{kRootInode, name, true}).code == ErrorCode::Ok);
}

TEST_CASE_METHOD(SnapshotsFixture, "a snapshot keeps the settings that a folder had") {
  const InodeNumber folder = directory(kRootInode, "d");
  const Layout before = attributes(folder).layout;
  take(kRootInode, "s");
  REQUIRE(apply(SetRedundancy{folder, 8192, 4, 2, {0, 1, 2, 3, 4}}).code == ErrorCode::Ok);
  CHECK(attributes(folder).layout != before);
  CHECK(attributes(inode_of(in(kRootInode, "s"), "d")).layout == before);
}

TEST_CASE_METHOD(SnapshotsFixture, "a page of a snapshot does not pass over all newer names at once") {
  file(kRootInode, "old");
  take(kRootInode, "s");
  for (int i = 0; i < 20'000; ++i) file(kRootInode, std::to_string(i));
  const InodeNumber top = in(kRootInode, "s");
  int page_count = 0;
  for (NamesRead page; !page.end; ++page_count) page = *names->read_directory(top, page.next, 1024);
  CHECK(page_count >= 4);
  CHECK(tree_of(top).size() == 2);
  std::vector<std::string> paths;
  for (TreeWalk walk(*names, TreeWalk::Snapshots::Walked); !walk.is_done();) {
    const std::vector<TreeWalk::Entry> entries = *walk.next();
    for (const TreeWalk::Entry& entry : entries)
      if (entry.name == "old") paths.push_back(entry.path);
  }
  CHECK_THAT(paths, Catch::UnorderedEquals(std::vector<std::string>{"/old", "/.snap/s/old"}));
}

TEST_CASE_METHOD(SnapshotsFixture, "a snapshot stays what a walk saw, whatever is done, and leaves nothing behind") {
  std::mt19937 random(GENERATE(1u, 2u, 3u, 4u));
  struct Frozen {
    InodeNumber top = 0;
    Tree tree;
  };
  std::map<SnapshotId, Frozen> kept;
  for (int i = 0; i < 400; ++i) {
    const std::vector<InodeNumber> directories = all_directories();
    change_anything(random, directories);
    if (i % 100 == 99) {
      ++epoch;
      apply(StartEpoch{});
    }
    if (random() % 12 != 0) continue;
    const InodeNumber folder = all_directories()[random() % 2 == 0 ? 0 : random() % all_directories().size()];
    const SnapshotId id = take(folder, std::to_string(i));
    kept[id] = {in(folder, std::to_string(i)), tree_of(folder)};
    for (const auto& [each, frozen] : kept) REQUIRE(tree_of(frozen.top) == frozen.tree);
    if (kept.size() < 5) continue;
    const auto doomed = std::next(kept.begin(), static_cast<long>(random() % kept.size()));
    drop(doomed->first);
    CHECK(names->attributes(doomed->second.top).code() == ErrorCode::StaleHandle);
    kept.erase(doomed);
    delete_orphans();
  }
  for (const auto& [id, frozen] : kept) drop(id);
  empty_trash();
  delete_orphans();
  for (const char tag : {keys::kSavedTag, keys::kFiledTag, keys::kSnapshotTag, keys::kSnapshotSlotTag})
    CHECK(count_keys(tag) == 0);
  const std::vector<Attributes> all = names->inodes(0, SIZE_MAX)->inodes;
  for (const Attributes& inode : all) CHECK((inode.link_count > 0 || protocol::is_layer(inode.mode)));
}

TEST_CASE_METHOD(SnapshotsFixture, "a directory counts as unchanged only if a full walk finds no change") {
  std::mt19937 random(GENERATE(1u, 2u, 3u, 4u));
  // What was below each directory. Its own times are its parent's matter.
  std::map<SnapshotId, std::map<InodeNumber, Tree>> kept;
  const auto below = [this](InodeNumber directory) {
    Tree tree;
    add_tree(directory, "", tree);
    return tree;
  };
  std::size_t unchanged_count = 0;
  for (int i = 0; i < 300; ++i) {
    change_anything(random, all_directories());
    if (random() % 6 != 0) continue;
    const std::vector<InodeNumber> directories = all_directories();
    for (const auto& [id, trees] : kept) {
      for (const auto& [directory, tree] : trees) {
        if (!*names->is_unchanged_since(**names->snapshot(id), directory)) continue;
        ++unchanged_count;
        REQUIRE(std::ranges::count(directories, directory) == 1);
        REQUIRE(below(directory) == tree);
      }
    }
    std::map<InodeNumber, Tree>& trees = kept[take(kRootInode, std::to_string(i))];
    for (const InodeNumber directory : directories) trees[directory] = below(directory);
    if (kept.size() > 3) drop(kept.extract(std::next(kept.begin(), static_cast<long>(random() % 4))).key());
  }
  CHECK(unchanged_count > 100);
  delete_orphans();
  CHECK(count_keys(keys::kChangeMarkTag) <= all_directories().size());
}

TEST_CASE_METHOD(SnapshotsFixture, "a deletion that has not seen the newest hold is refused") {
  const SnapshotId id = take(kRootInode, "monday");
  REQUIRE(apply(HoldSnapshot{id, {5, 9}}).code == ErrorCode::Ok);
  REQUIRE(apply(HoldSnapshot{id, {7, 1}}).code == ErrorCode::Ok);
  CHECK(apply(AdvanceSnapshot{id, Step::Hide}).code == ErrorCode::Busy);
  CHECK(apply(AdvanceSnapshot{id, Step::Hide, {5, 9}}).code == ErrorCode::Busy);
  CHECK(apply(AdvanceSnapshot{id, Step::Hide, {7, 9}}).code == ErrorCode::Ok);
  CHECK(apply(HoldSnapshot{id, {8, 9}}).code == ErrorCode::Stale);
}

TEST_CASE_METHOD(SnapshotsFixture, "a directory takes its snapshots along, and gets none where it comes to") {
  const InodeNumber lab = directory(kRootInode, "lab");
  const InodeNumber other = directory(kRootInode, "other");
  const InodeNumber sub = directory(lab, "sub");
  const InodeNumber paper = file_of(sub, "paper", 100);
  CHECK(inode_of(lab, ".snap") == 0);
  take(lab, "monday");
  take(other, "elsewhere");
  CHECK(inode_of(kRootInode, ".snap") == 0);
  const Tree before = tree_of(lab);
  expect_ok(rename_request(lab, "sub", other, "sub"));
  expect_ok(settle_size(paper, 0, 200));
  CHECK(tree_of(in(lab, "monday")) == before);
  CHECK(in(sub, "elsewhere") == 0);
  // A directory has a number for each way to it, a file only one.
  CHECK(in(sub, "monday") != inode_of(in(lab, "monday"), "sub"));
  CHECK(inode_of(in(sub, "monday"), "paper") == names->resolve("/lab/.snap/monday/sub/paper")->inode);
  CHECK(names->resolve("/other/sub/.snap/monday/../..")->inode == sub);
}

TEST_CASE_METHOD(SnapshotsFixture, "a file is saved when it is changed through a name outside the folder") {
  const InodeNumber lab = directory(kRootInode, "lab");
  const InodeNumber outside = file_of(kRootInode, "outside", 100);
  expect_ok(link_request(outside, lab, "inside"));
  take(lab, "monday");
  if (GENERATE(false, true)) {
    now = attributes(outside).ctime - kSecond;  // so that the rename leaves the ctime as it is
    expect_ok(rename_request(lab, "inside", kRootInode, "gone"));
  }
  CHECK(code(open_for_write(outside)) == ErrorCode::Unavailable);
  REQUIRE(apply(ThawFile{outside}).code == ErrorCode::Ok);
  expect_ok(open_for_write(outside));
  expect_ok(settle_size(outside, 0, 200));
  const Attributes frozen = *names->resolve("/lab/.snap/monday/inside");
  CHECK(frozen.size == 100);
  CHECK(frozen.data() != attributes(outside).data());
  CHECK(frozen.below.at(0).number == outside);
}

TEST_CASE_METHOD(SnapshotsFixture, "nothing is saved for a read, a new name, or a file in no snapshot") {
  const InodeNumber lab = directory(kRootInode, "lab");
  const InodeNumber paper = file_of(lab, "paper", 100);
  const InodeNumber outside = file_of(kRootInode, "outside", 100);
  take(lab, "monday");
  const Attributes before = *names->resolve("/lab/.snap/monday/paper");
  expect_ok(protocol::RecordReadsRequest{{}, {{paper, now}}});
  expect_ok(open_for_write(outside));
  remove(kRootInode, "outside");
  CHECK(*names->resolve("/lab/.snap/monday/paper") == before);
  CHECK(count_keys(keys::kSavedTag) == 0);
  file(lab, "new");
  remove(lab, "new");
  CHECK(count_keys(keys::kSavedTag) == 1);  // the times of the folder
}

TEST_CASE_METHOD(SnapshotsFixture, "from level 18 on, an open file has the time of the snapshot as its mtime") {
  const Level level = GENERATE(Level{17}, Level{18}, kLevel);
  begin_at(level);
  count_all();
  const InodeNumber open = file_of(kRootInode, "open", 100);
  const InodeNumber closed = file_of(kRootInode, "closed", 100);
  expect_ok(open_for_write(open));
  const WallTime before = attributes(open).mtime;
  now -= GENERATE(0, 30) * kSecond;  // a clock that is set back
  const WallTime taken = (*names->snapshot(take(kRootInode, "monday")))->time;
  CHECK(names->resolve("/.snap/monday/open")->mtime == (level == 17 ? before : taken));
  CHECK(names->resolve("/.snap/monday/closed")->mtime == attributes(closed).mtime);
  CHECK(attributes(open).mtime == before);
}

TEST_CASE_METHOD(SnapshotsFixture, "what is no snapshot is refused, and a folder stays while it has one") {
  const InodeNumber lab = directory(kRootInode, "lab");
  const SnapshotId monday = take(lab, "monday");
  CHECK(try_take(lab, "monday") == ErrorCode::Exists);
  for (const std::string& name : std::vector<std::string>{"", ".", "..", "a/b", std::string(256, 'x')})
    CHECK(try_take(lab, name) == ErrorCode::InvalidArgument);
  CHECK(try_take(file(kRootInode, "file"), "monday") == ErrorCode::NotDirectory);
  CHECK(apply(SetSchedule{lab, {200, 1, 0}}).code == ErrorCode::InvalidArgument);
  CHECK(code(remove_request(kRootInode, "lab", true)) == ErrorCode::NotEmpty);
  directory(kRootInode, "empty");
  CHECK(code(rename_request(kRootInode, "empty", kRootInode, "lab")) == ErrorCode::NotEmpty);
  REQUIRE(apply(AdvanceSnapshot{monday, Step::Hide}).code == ErrorCode::Ok);
  remove(kRootInode, "lab");
  empty_trash();
  delete_orphans();
  REQUIRE(apply(AdvanceSnapshot{monday, Step::Release}).code == ErrorCode::Ok);
  CHECK(count_keys(keys::kFolderSnapshotsTag) == 0);

  for (std::size_t i = 0; i < kSnapshotsPerFolderMax; ++i) take(kRootInode, std::to_string(i));
  CHECK(try_take(kRootInode, "more") == ErrorCode::TooManyLinks);
  const InodeNumber real = directory(kRootInode, ".snap");
  CHECK(inode_of(kRootInode, ".snap") == real);
}

}  // namespace mendfs::metaserver::snapshots_test
