// Files whose maker reports their sizes later: nobody else is told of them before.
#include <catch2/catch.hpp>

#include "protocol/meta/mode.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

/// Session B makes files in the root directory, which session A then looks into.
struct Makers {
  Makers() : cluster(mounted_cluster()) {
    REQUIRE(cluster);
    REQUIRE(cluster->mount(kSessionB, {}).ok());
  }
  InodeNumber make(const std::string& name) {
    const auto made = cluster->make(kSessionB, ++sequence, name, true);
    REQUIRE(made.ok());
    last = made.meta;
    is_owed = (made.reply.mode & protocol::kSizeIsOwed) != 0;
    return made.reply.inode;
  }
  /// What is asked of B.
  std::vector<InodeNumber> wanted() {
    protocol::ChangesRequest question;
    question.call.session = kSessionB;
    question.epoch = last.epoch;
    question.since = last.index;
    const auto answer = cluster->call(question);
    std::vector<InodeNumber> inodes;
    for (const protocol::Recall& recall : answer.reply.recalls)
      if (recall.right == protocol::Right::Size) inodes.push_back(recall.inode);
    return inodes;
  }
  void report(const std::vector<InodeNumber>& inodes, std::uint64_t size) {
    protocol::ReportManyRequest request;
    request.call = {.session = kSessionB, .sequence = ++sequence, .answered_below = 0};
    for (const InodeNumber inode : inodes) {
      protocol::ReportRequest& report = request.reports.emplace_back();
      report.inode = inode;
      report.size = size;
      report.close_write = true;
    }
    const auto reported = cluster->call(request);
    REQUIRE(reported.ok());
    CHECK(reported.meta.touched.inodes.size() == inodes.size());
  }
  auto look(const std::string& name) {
    protocol::LookupRequest request;
    request.call.session = kSessionA;
    request.parent = kRootInode;
    request.name = name;
    return cluster->begin(request);
  }

  std::unique_ptr<Cluster> cluster;
  protocol::MetaReply last;
  std::uint64_t sequence = 0;
  bool is_owed = false;
};

}  // namespace

TEST_CASE("others are told of a new file once its maker has reported it", "[owed_sizes]") {
  Makers makers;
  const InodeNumber inode = makers.make("a");
  CHECK(makers.is_owed);
  CHECK(makers.cluster->lookup(kSessionB, "a").reply.inode == inode);
  const auto found = makers.look("a");
  CHECK(makers.wanted() == std::vector<InodeNumber>{inode});
  CHECK_FALSE(*found);
  makers.report({inode}, 100);
  REQUIRE(makers.cluster->world().run_until([&] { return found->has_value(); }, 5s));
  CHECK((*found)->reply.size == 100);
  CHECK(((*found)->reply.mode & protocol::kSizeIsOwed) == 0);
}

TEST_CASE("a listing waits for the sizes of all files in it", "[owed_sizes]") {
  Makers makers;
  std::vector<InodeNumber> inodes;
  for (int i = 0; i < 10; ++i) inodes.push_back(makers.make("file" + std::to_string(i)));
  protocol::ReadDirectoryRequest request;
  request.call.session = kSessionA;
  request.inode = kRootInode;
  const auto page = makers.cluster->begin(request);
  CHECK(makers.wanted() == inodes);
  makers.report(inodes, 7);
  REQUIRE(makers.cluster->world().run_until([&] { return page->has_value(); }, 5s));
  REQUIRE((*page)->reply.entries.size() == 10);
  for (const protocol::Dentry& entry : (*page)->reply.entries) CHECK(entry.attributes.size == 7);
}

TEST_CASE("whoever changes the name of a new file is not told its size", "[owed_sizes]") {
  Makers makers;
  const InodeNumber inode = makers.make("a");
  protocol::RenameRequest request;
  request.call = {.session = kSessionA, .sequence = 1, .answered_below = 0};
  request.parent = request.new_parent = kRootInode;
  request.name = "a";
  request.new_name = "b";
  const auto renamed = makers.cluster->call(request);
  REQUIRE(renamed.ok());
  for (const protocol::Attributes& attributes : renamed.meta.touched.inodes) CHECK(attributes.inode != inode);
}

TEST_CASE("a file in a directory that others look into is reported at once", "[owed_sizes]") {
  Makers makers;
  protocol::ChangesRequest question;
  question.call.session = kSessionA;
  (void)makers.cluster->call(question);
  REQUIRE(makers.cluster->lookup(kSessionA, ".").ok());
  makers.make("a");
  CHECK_FALSE(makers.is_owed);
  CHECK(makers.cluster->lookup(kSessionA, "a").ok());
}

TEST_CASE("what a dead session owes is found in the data, also after a power cut", "[owed_sizes]") {
  Makers makers;
  const InodeNumber inode = makers.make("a");
  makers.cluster->node(1).extents[inode] = 900;
  makers.cluster->world().run_for(100ms);
  SECTION("power cut") {
    makers.cluster->cut_server_power();
    REQUIRE(makers.cluster->start_server().ok());
  }
  SECTION("no power cut") {}
  CHECK(makers.cluster->lookup(kSessionA, "a").meta.code == ErrorCode::Unavailable);
  makers.cluster->live(kSessionA, 9s);
  const auto found = makers.cluster->lookup(kSessionA, "a");
  REQUIRE(found.ok());
  CHECK(found.reply.size == 900);
}

}  // namespace mendfs::metaserver
