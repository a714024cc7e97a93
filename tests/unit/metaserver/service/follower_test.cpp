#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "base/page_size.h"
#include "tests/members.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

/// Fake dataservers keep no bytes, so all files here are empty.
class FollowerFixture {
 public:
  FollowerFixture() { REQUIRE(cluster != nullptr); }

  InodeNumber make(InodeNumber parent, const std::string& name, std::uint32_t mode, bool open_for_write = false) {
    protocol::MakeRequest request;
    request.call = {.session = kSessionA, .sequence = ++sequence_, .answered_below = 0};
    request.parent = parent;
    request.name = name;
    request.mode = mode;
    request.open_for_write = open_for_write;
    const auto made = cluster->call(request);
    REQUIRE(made.ok());
    return made.reply.inode;
  }
  InodeNumber folder(InodeNumber parent, const std::string& name) { return make(parent, name, S_IFDIR | 0755); }
  InodeNumber file(InodeNumber parent, const std::string& name, bool open_for_write = false) {
    return make(parent, name, S_IFREG | 0644, open_for_write);
  }
  void close(InodeNumber inode) {
    protocol::UnmarkRequest request;
    request.call = {.session = kSessionA, .sequence = ++sequence_, .answered_below = 0};
    request.inodes = {inode};
    REQUIRE(cluster->call(request).ok());
  }
  void link(InodeNumber inode, InodeNumber parent, const std::string& name) {
    protocol::LinkRequest request;
    request.call = {.session = kSessionA, .sequence = ++sequence_, .answered_below = 0};
    request.inode = inode;
    request.parent = parent;
    request.name = name;
    REQUIRE(cluster->call(request).ok());
  }
  protocol::RenameRequest renaming(InodeNumber parent, const std::string& name, InodeNumber new_parent) {
    protocol::RenameRequest request;
    request.call = {.session = kSessionA, .sequence = ++sequence_, .answered_below = 0};
    request.parent = parent;
    request.name = request.new_name = name;
    request.new_parent = new_parent;
    return request;
  }
  void move(InodeNumber parent, const std::string& name, InodeNumber new_parent) {
    REQUIRE(cluster->call(renaming(parent, name, new_parent)).ok());
  }
  InodeNumber folder_with(const std::string& name, std::uint32_t copies) {
    const InodeNumber made = folder(kRootInode, name);
    set("/" + name, copies);
    return made;
  }
  std::uint32_t copies_of(InodeNumber inode) {
    protocol::GetAttributesRequest request;
    request.call.session = kSessionA;
    request.inode = inode;
    return cluster->call(request).reply.layout.copy_count;
  }
  /// What it answers; `copies`: 0 for a question.
  rpc::Struct set(const std::string& path, std::uint32_t copies) {
    const Result<rpc::Value> answer = cluster->call_by_hand("ns.set_redundancy", {path, copies, 0, 0});
    INFO((answer.ok() ? "" : answer.error().message));
    REQUIRE(answer.ok());
    return *answer->get<rpc::Struct>();
  }
  bool has_followed(const std::string& path) {
    for (int i = 0; i < 100 && rpc::number(set(path, 0), "following") > 0; ++i) cluster->live(kSessionA, 1s);
    return rpc::number(set(path, 0), "following") == 0;
  }
  /// No file is migrated from now until change_leader(). Requires a write minimum of all copies: otherwise the
  /// stopped dataserver is taken off the holder lists, and migrations go on without it.
  void hold_migrations() {
    REQUIRE(cluster->settings().write_min == root_copies);
    cluster->kill_node(3);
    cluster->live(kSessionA, 3s);
  }
  void change_leader() {
    cluster->kill_server();
    cluster->start_node(3);
    REQUIRE(cluster->start_server().ok());
    cluster->live(kSessionA, 30s);
  }

  std::unique_ptr<Cluster> cluster = mounted_cluster(4);
  const std::uint32_t root_copies = cluster ? cluster->settings().copy_count : 0;
  const std::uint32_t more_copies = root_copies + 1;

 private:
  std::uint64_t sequence_ = 0;
};

struct AuditedFollowerFixture : private ReadAudit, FollowerFixture {};

}  // namespace

TEST_CASE_METHOD(FollowerFixture, "what is in a folder follows, but for folders that were set otherwise",
                 "[follower]") {
  const InodeNumber top = folder(kRootInode, "top");
  const InodeNumber inherited = folder(folder(top, "a"), "b");
  const InodeNumber own = folder(top, "own");
  set("/top/own", 1);
  std::vector<InodeNumber> follow{inherited, file(top, "f"), file(inherited, "f")};
  for (int i = 0; i < 50; ++i) follow.push_back(file(top, std::to_string(i)));
  const std::vector<InodeNumber> stay{file(own, "f"), own};
  const InodeNumber outside = file(kRootInode, "f");
  CHECK(rpc::number(set("/top", more_copies), "following") > 0);
  REQUIRE(has_followed("/"));
  for (const InodeNumber inode : follow) CHECK(copies_of(inode) == more_copies);
  for (const InodeNumber inode : stay) CHECK(copies_of(inode) == 1);
  CHECK(copies_of(outside) == root_copies);
}

TEST_CASE_METHOD(FollowerFixture, "a file that is open for writing is named, and follows when it is closed",
                 "[follower]") {
  const InodeNumber top = folder(kRootInode, "top");
  const InodeNumber busy = file(top, "busy", true);
  const InodeNumber idle = file(top, "idle");
  set("/", more_copies);
  cluster->live(kSessionA, 5s);
  CHECK(copies_of(busy) == root_copies);
  CHECK(copies_of(idle) == more_copies);
  const std::vector<rpc::Struct> waiting = rpc::structs(set("/top", 0), "waiting");
  REQUIRE(waiting.size() == 1);
  CHECK(rpc::text(waiting[0], "path") == "/top/busy");
  CHECK(rpc::text(waiting[0], "reason") == "it is open for writing");
  close(busy);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(busy) == more_copies);
}

TEST_CASE_METHOD(FollowerFixture, "a move never lowers copies, but setting the folder again does", "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber old = file(one, "old");
  const std::vector<InodeNumber> moved{file(kRootInode, "f"), folder(kRootInode, "d")};
  set("/one", 1);
  SECTION("while the folder is being migrated") {}
  SECTION("afterwards") { REQUIRE(has_followed("/")); }
  for (const char* name : {"f", "d"}) move(kRootInode, name, one);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(old) == 1);
  for (const InodeNumber inode : moved) CHECK(copies_of(inode) == root_copies);
  set("/one", 1);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(moved[0]) == 1);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>, "a lowering waits for no administrator once its folder is empty",
                 "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  file(one, "old");
  file(kRootInode, "f");
  hold_migrations();
  set("/one", 1);
  move(kRootInode, "f", one);
  change_leader();
  REQUIRE(rpc::number(set("/", 0), "following") == 1);
  for (const char* name : {"old", "f"}) move(one, name, kRootInode);
  CHECK(has_followed("/"));
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>, "a new leader lowers nothing that was moved in during a lowering",
                 "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber old = file(one, "old");
  const InodeNumber inner = folder(folder(one, "outer"), "inner");
  const InodeNumber other = file(folder(kRootInode, "other"), "f");
  const InodeNumber moved = file(kRootInode, "f");
  const InodeNumber deep = file(folder(kRootInode, "d"), "f");
  hold_migrations();
  set("/one", 1);
  set("/other", 1);
  SECTION("a file") { move(kRootInode, "f", one); }
  SECTION("a hard link") { link(moved, one, "f"); }
  SECTION("a folder") { move(kRootInode, "d", one); }
  SECTION("a file, into a subfolder that the lowering has not reached") { move(kRootInode, "f", inner); }
  SECTION("a file, before the folder gets another setting") {
    move(kRootInode, "f", one);
    REQUIRE(cluster->call_by_hand("ns.set_redundancy", {"/one", 0, 0, 0, 0, !cluster->settings().audit}).ok());
  }
  change_leader();
  CHECK(copies_of(moved) == root_copies);
  CHECK(copies_of(deep) == root_copies);
  CHECK(copies_of(other) == 1);
  const std::vector<rpc::Struct> waiting = rpc::structs(set("/", 0), "waiting");
  REQUIRE_FALSE(waiting.empty());
  for (const rpc::Struct& each : waiting) CHECK_THAT(rpc::text(each, "path"), Catch::StartsWith("/one"));
  CHECK_THAT(rpc::text(waiting[0], "reason"), Catch::Contains("repeat `mend set`"));
  set("/one", 1);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(old) == 1);
}

TEST_CASE_METHOD(FollowerFixture, "the doubt about a subfolder's lowering outlasts the subfolder's move",
                 "[follower]") {
  const auto restart = [this] {
    cluster->kill_server();
    REQUIRE(cluster->start_server().ok());
    cluster->live(kSessionA, 30s);
  };
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber sub = folder(one, "sub");
  const InodeNumber scratch = folder_with("scratch", 1);
  // Files that are open for writing keep both lowerings pending.
  for (const InodeNumber parent : {one, sub}) file(parent, "open", true);
  file(kRootInode, "first");
  const InodeNumber precious = file(kRootInode, "precious");
  set("/one", 1);
  cluster->live(kSessionA, 30s);
  REQUIRE(copies_of(sub) == 1);
  move(kRootInode, "first", one);
  restart();
  move(kRootInode, "precious", sub);
  move(one, "sub", scratch);
  restart();
  CHECK(copies_of(precious) == root_copies);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>,
                 "a lowering spares what is moved into a subfolder that it has not reached yet", "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber inner = folder(folder(one, "outer"), "inner");
  file(one, "first");
  const InodeNumber old = file(inner, "old");
  const InodeNumber moved = file(kRootInode, "f");
  const InodeNumber deep = file(folder(kRootInode, "d"), "f");
  hold_migrations();
  set("/one", 1);
  move(kRootInode, "f", inner);
  move(kRootInode, "d", inner);
  cluster->start_node(3);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(old) == 1);
  CHECK(copies_of(moved) == root_copies);
  CHECK(copies_of(deep) == root_copies);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>, "a lowering spares a subfolder that has left before its turn",
                 "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  // The walk waits behind these files, since only 64 are migrated at once.
  for (int i = 0; i < 70; ++i) file(one, std::to_string(i));
  std::vector<InodeNumber> precious;
  for (int i = 0; i < 20; ++i) precious.push_back(file(folder(one, "d" + std::to_string(i)), "f"));
  hold_migrations();
  set("/one", 1);
  cluster->live(kSessionA, 3s);
  std::vector<InodeNumber> spared;
  for (int i = 0; i < 20; ++i) {
    const std::string name = "d" + std::to_string(i);
    if (rpc::number(set("/one/" + name, 0), "copies") == 1) continue;
    move(one, name, kRootInode);
    spared.push_back(precious[i]);
  }
  REQUIRE_FALSE(spared.empty());
  cluster->start_node(3);
  REQUIRE(has_followed("/"));
  for (const InodeNumber inode : spared) CHECK(copies_of(inode) == root_copies);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>,
                 "a new leader finishes a lowering into which nothing with more copies was moved", "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber old = file(one, "old");
  file(folder_with("scratch", 1), "f");
  hold_migrations();
  set("/one", 1);
  move(cluster->lookup(kSessionA, "scratch").reply.inode, "f", one);
  change_leader();
  CHECK(has_followed("/"));
  CHECK(copies_of(old) == 1);
}

TEST_CASE_METHOD(FollowerFixture, "repeating a setting lowers no file in a folder that is moved in afterwards",
                 "[follower]") {
  const InodeNumber one = folder_with("one", 1);
  const InodeNumber tree = folder_with("tree", 1);
  const InodeNumber precious = file(kRootInode, "f");
  move(kRootInode, "f", tree);
  file(one, "f");
  set("/one", 1);
  move(kRootInode, "tree", one);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(precious) == root_copies);
}

TEST_CASE_METHOD(AuditedFollowerFixture, "a change of the audit lowers no file in a subfolder", "[follower]") {
  const auto set_audit_off = [&](const std::string& path) {
    REQUIRE(cluster->call_by_hand("ns.set_redundancy", {path, 0, 0, 0, 0, false}).ok());
    REQUIRE(has_followed("/"));
  };
  const InodeNumber sub = folder(folder_with("one", 1), "sub");
  set_audit_off("/one/sub");
  const InodeNumber moved = file(kRootInode, "f");
  move(kRootInode, "f", sub);
  set_audit_off("/one");
  CHECK(copies_of(moved) == root_copies);
}

TEST_CASE_METHOD(FollowerFixture, "a hard link keeps the higher write minimum", "[follower]") {
  const InodeNumber shared = file(folder(kRootInode, "lowered"), "f");
  link(shared, kRootInode, "f");
  REQUIRE(cluster->call_by_hand("ns.set_redundancy", {"/lowered", root_copies, 1, 0}).ok());
  REQUIRE(has_followed("/"));
  CHECK(rpc::number(set("/f", 0), "write_min") == 2);
}

TEST_CASE_METHOD(FollowerFixture, "a moved folder gets more copies, and its files lose none", "[follower]") {
  const InodeNumber one = folder_with("one", 1);
  const InodeNumber more = folder_with("more", more_copies);
  const InodeNumber tree = folder(one, "tree");
  const InodeNumber deep = file(folder(tree, "sub"), "f");
  const InodeNumber precious = file(more, "f");
  move(more, "f", tree);
  move(one, "tree", kRootInode);
  CHECK(copies_of(tree) == root_copies);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(deep) == root_copies);
  CHECK(copies_of(precious) == more_copies);
}

TEST_CASE_METHOD(FollowerFixture, "only a move that succeeds and leaves its parent changes a folder", "[follower]") {
  const InodeNumber one = folder_with("one", 1);
  const InodeNumber more = folder_with("more", more_copies);
  file(folder(more, "one"), "in the way");
  protocol::RenameRequest request = renaming(kRootInode, "one", more);
  CHECK(cluster->call(request).meta.code == ErrorCode::NotEmpty);
  request = renaming(kRootInode, "one", kRootInode);
  request.new_name = "scratch";
  REQUIRE(cluster->call(request).ok());
  CHECK(copies_of(one) == 1);

  request = renaming(more, "one", kRootInode);
  request.new_name = "scratch";
  request.exchange = true;
  REQUIRE(cluster->call(request).ok());
  CHECK(copies_of(one) == more_copies);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>, "a new leader finds the moved files that still lack copies",
                 "[follower]") {
  const InodeNumber more = folder_with("more", more_copies);
  const InodeNumber moved = file(kRootInode, "f");
  const InodeNumber linked = file(kRootInode, "g");
  const InodeNumber unmoved = file(kRootInode, "h");
  hold_migrations();
  move(kRootInode, "f", more);
  link(linked, more, "g");
  cluster->live(kSessionA, 3s);
  REQUIRE(copies_of(moved) == root_copies);
  cluster->kill_server();
  cluster->start_node(3);
  REQUIRE(cluster->start_server().ok());
  cluster->live(kSessionA, 30s);
  CHECK(copies_of(moved) == more_copies);
  CHECK(copies_of(linked) == more_copies);
  CHECK(copies_of(unmoved) == root_copies);
}

TEST_CASE_METHOD(FollowerFixture, "more files are moved than the leader lists in memory", "[follower]") {
  const InodeNumber more = folder_with("more", more_copies);
  cluster->live(kSessionA, 3s);
  std::vector<InodeNumber> moved;
  const std::uint64_t usual = std::exchange(page_size_max, 3);
  // Files that are open for writing cannot be migrated, so they stay on the list.
  for (int i = 0; i < 10; ++i) {
    moved.push_back(file(kRootInode, std::to_string(i), true));
    CHECK(cluster->call(renaming(kRootInode, std::to_string(i), more)).ok());
  }
  cluster->live(kSessionA, 10s);
  CHECK(rpc::structs(set("/more", 0), "waiting").size() == 3);
  for (const InodeNumber inode : moved) close(inode);
  cluster->live(kSessionA, 30s);
  page_size_max = usual;
  for (const InodeNumber inode : moved) CHECK(copies_of(inode) == more_copies);
}

TEST_CASE_METHOD(FollowerFixture, "two folders that want one file otherwise do not pass it to and fro", "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber shared = file(one, "f");
  link(shared, one, "g");
  link(shared, folder(kRootInode, "more"), "f");
  set("/one", 1);
  set("/more", more_copies);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(shared) == more_copies);
}

TEST_CASE_METHOD(WithTwoCopies<FollowerFixture>,
                 "nothing is moved while a dataserver does not answer, and a new start goes on", "[follower]") {
  const InodeNumber moved = file(kRootInode, "f");
  hold_migrations();
  set("/", more_copies);
  cluster->live(kSessionA, 10s);
  CHECK(copies_of(moved) == root_copies);
  cluster->kill_server();
  cluster->start_node(3);
  REQUIRE(cluster->start_server().ok());
  REQUIRE(has_followed("/"));
  CHECK(copies_of(moved) == more_copies);
}

}  // namespace mendfs::metaserver
