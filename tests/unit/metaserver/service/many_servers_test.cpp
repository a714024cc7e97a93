// What the leader does costs the same with many dataservers, and one that is away delays only its own files.
#include <catch2/catch.hpp>

#include "metaserver/cluster/cut_board.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

/// Session B writes a file that two dataservers hold. Five more have joined since.
class Grown {
 public:
  static constexpr Slot kCount = 7;

  Grown() {
    REQUIRE(cluster);
    REQUIRE(cluster->mount(kSessionB, {}).ok());
    inode = cluster->make(kSessionB, 1, "a", true).reply.inode;
    protocol::ReportRequest report;
    report.call = {.session = kSessionB, .sequence = 2, .answered_below = 0};
    report.inode = inode;
    report.size = 1000;
    REQUIRE(cluster->call(report).ok());
    for (Slot slot = 2; slot < kCount; ++slot) {
      Env& env = cluster->world().process("joined " + std::to_string(slot)).env();
      joined.push_back(std::make_unique<FakeDataserver>(env, Cluster::node_address(slot),
                                                        Cluster::blank_store(protocol::kAnySlot, 0)));
      REQUIRE(cluster->call_by_hand("ring.add_server", {to_string(Cluster::node_address(slot))}).ok());
      joined.back()->store().complete = true;
    }
    live(15s);
    const rpc::Value located = cluster->call_by_hand("ns.locate", {"/a"}).value();
    const rpc::Array both{rpc::Array{0, 1}, rpc::Array{1, 0}};
    REQUIRE(located.get<rpc::Struct>()->at("holders") == rpc::Value(both));
    for (Slot slot = 2; slot < kCount; ++slot) REQUIRE_FALSE(node(slot).store().lists.ranges_of(slot).empty());
  }

  FakeDataserver& node(Slot slot) { return slot < 2 ? cluster->node(slot) : *joined[slot - 2]; }
  void kill_last() { joined.back().reset(); }
  void live(Duration duration) {
    for (const Time end = cluster->world().now() + duration; cluster->world().now() < end;) {
      (void)cluster->renew(kSessionB, cluster->renew(kSessionB).reply.unlinked);
      (void)cluster->renew(kSessionA, cluster->renew(kSessionA).reply.unlinked);
      cluster->world().run_for(1s);
    }
  }
  bool shrink(std::uint64_t size) {
    protocol::SetAttributesRequest request;
    request.call = {.session = kSessionA, .sequence = ++sequence, .answered_below = 0};
    request.inode = inode;
    request.size = size;
    return cluster->call(request).ok();
  }
  rpc::Value status(const std::string& name) {
    return cluster->call_by_hand("ring.status").value().get<rpc::Struct>()->at(name);
  }

  std::unique_ptr<Cluster> cluster = mounted_cluster(2);
  std::vector<std::unique_ptr<FakeDataserver>> joined;
  InodeNumber inode = 0;
  std::uint64_t sequence = 0;
};

}  // namespace

TEST_CASE("while only files change, heartbeats are short, and still grant writes", "[many_servers]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  cluster->live(kSessionA, 5s);
  FakeDataserver& node = cluster->node(0);
  const std::size_t whole = node.whole_heartbeats;
  InodeNumber last = 0;
  for (std::uint64_t round = 1; round <= 10; ++round) {
    last = cluster->make(kSessionA, round, "f" + std::to_string(round)).reply.inode;
    node.free_bytes -= 1;
    cluster->live(kSessionA, 2s);
  }
  CHECK(node.whole_heartbeats == whole);
  CHECK(node.store().inode_high == last);
  CHECK(node.last_grant >= cluster->world().now() - 2 * timing::kHeartbeatEvery - 100ms);

  SECTION("a dataserver that stays away is news only once") {
    cluster->kill_node(2);
    cluster->live(kSessionA, 5s);
    const std::size_t after_news = node.whole_heartbeats;
    CHECK(after_news > whole);
    cluster->live(kSessionA, 10s);
    CHECK(node.whole_heartbeats == after_news);
  }
  SECTION("one that starts again between two heartbeats gets its term") {
    cluster->kill_node(2);
    cluster->start_node(2);
    cluster->live(kSessionA, 2s);
    CHECK(cluster->node(2).term_confirmed != 0);
  }
}

TEST_CASE_METHOD(Grown, "a truncate beside a writer waits for the file's holders alone", "[many_servers]") {
  kill_last();
  const Time begun = cluster->world().now();
  REQUIRE(shrink(10));
  CHECK(cluster->world().now() - begun < 200ms);
  CHECK(node(0).store().cuts.size() == 1);
  CHECK(node(1).store().cuts.size() == 1);
  live(CutBoard::kSpreadAfter + 3s);
  CHECK(status("cuts_pending") == rpc::Value(0));
}

TEST_CASE_METHOD(Grown, "the other dataservers hear of many truncates in one call", "[many_servers]") {
  for (std::uint64_t size = 100; size > 80; --size) REQUIRE(shrink(size));
  CHECK(node(0).cut_calls == 20);
  live(CutBoard::kSpreadAfter + 3s);
  for (Slot slot = 2; slot < kCount; ++slot) {
    CHECK(node(slot).cut_calls == 1);
    CHECK(node(slot).store().cuts.at(0).cuts.number() == 20);
  }
}

TEST_CASE_METHOD(WithNoTrash<Grown>, "a deletion is finished while a dataserver of other files is away",
                 "[many_servers]") {
  kill_last();
  protocol::RemoveRequest request;
  request.call = {.session = kSessionA, .sequence = 1, .answered_below = 0};
  request.parent = kRootInode;
  request.name = "a";
  REQUIRE(cluster->call(request).ok());
  live(CutBoard::kSpreadAfter + 5s);
  for (Slot slot = 0; slot < kCount - 1; ++slot) CHECK(node(slot).store().cuts.at(0).deleted);
  CHECK(status("cuts_pending") == rpc::Value(0));
}

TEST_CASE_METHOD(Grown, "a dead writer's file gets its size while a dataserver of other files is away",
                 "[many_servers]") {
  kill_last();
  node(1).extents[inode] = 1500;
  cluster->live(kSessionA, 15s);
  CHECK(status("sizes_pending") == rpc::Value(0));
  CHECK(cluster->lookup(kSessionA, "a").reply.size == 1500);
}

}  // namespace mendfs::metaserver
