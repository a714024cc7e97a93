#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "tests/members.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

/// Fake dataservers keep no bytes, so all files here are empty.
class FollowerFixture {
 public:
  FollowerFixture() : cluster(mounted_cluster(4)) { REQUIRE(cluster != nullptr); }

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

  std::unique_ptr<Cluster> cluster;

 private:
  std::uint64_t sequence_ = 0;
};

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
  CHECK(rpc::number(set("/top", 3), "following") > 0);
  REQUIRE(has_followed("/"));
  for (const InodeNumber inode : follow) CHECK(copies_of(inode) == 3);
  for (const InodeNumber inode : stay) CHECK(copies_of(inode) == 1);
  CHECK(copies_of(outside) == 2);
}

TEST_CASE_METHOD(FollowerFixture, "a file that is open for writing is named, and follows when it is closed",
                 "[follower]") {
  const InodeNumber top = folder(kRootInode, "top");
  const InodeNumber busy = file(top, "busy", true);
  const InodeNumber idle = file(top, "idle");
  set("/", 3);
  cluster->live(kSessionA, 5s);
  CHECK(copies_of(busy) == 2);
  CHECK(copies_of(idle) == 3);
  const std::vector<rpc::Struct> waiting = rpc::structs(set("/top", 0), "waiting");
  REQUIRE(waiting.size() == 1);
  CHECK(rpc::text(waiting[0], "path") == "/top/busy");
  CHECK(rpc::text(waiting[0], "reason") == "it is open for writing");
  close(busy);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(busy) == 3);
}

TEST_CASE_METHOD(FollowerFixture, "setting a folder as it is has files follow that came from elsewhere", "[follower]") {
  folder(kRootInode, "top");
  set("/top", 3);
  REQUIRE(has_followed("/"));
  const InodeNumber moved = file(kRootInode, "f");
  protocol::RenameRequest request;
  request.call = {.session = kSessionA, .sequence = 1000, .answered_below = 0};
  request.parent = kRootInode;
  request.name = "f";
  request.new_parent = cluster->lookup(kSessionA, "top").reply.inode;
  request.new_name = "f";
  REQUIRE(cluster->call(request).ok());
  REQUIRE(has_followed("/"));
  CHECK(copies_of(moved) == 2);
  set("/top", 3);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(moved) == 3);
}

TEST_CASE_METHOD(FollowerFixture, "two folders that want one file otherwise do not pass it to and fro", "[follower]") {
  const InodeNumber one = folder(kRootInode, "one");
  const InodeNumber shared = file(one, "f");
  link(shared, one, "g");
  link(shared, folder(kRootInode, "three"), "f");
  set("/one", 1);
  set("/three", 3);
  REQUIRE(has_followed("/"));
  CHECK(copies_of(shared) != 2);
}

TEST_CASE_METHOD(FollowerFixture, "nothing is moved while a dataserver does not answer, and a new start goes on",
                 "[follower]") {
  const InodeNumber moved = file(kRootInode, "f");
  cluster->kill_node(3);
  cluster->live(kSessionA, 3s);
  set("/", 3);
  cluster->live(kSessionA, 10s);
  CHECK(copies_of(moved) == 2);
  cluster->kill_server();
  cluster->start_node(3);
  REQUIRE(cluster->start_server().ok());
  REQUIRE(has_followed("/"));
  CHECK(copies_of(moved) == 3);
}

}  // namespace mendfs::metaserver
