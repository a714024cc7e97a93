// The conversion of a directory of level 16, whose names and inodes are not counted.
#include <catch2/catch.hpp>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/log/segmented_log.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/raft/member_file.h"
#include "rpc/answer.h"
#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver::conversion_test {

/// CountNames takes fewer names than these at once.
constexpr std::uint64_t kOldFileCount = 600;

/// Returns a log that makes a filesystem with files, of which an old mount has the first one open for writing.
std::vector<Command::Body> old_commands(Cluster& cluster) {
  CreateCluster created;
  created.cluster = {7, 7};
  for (std::uint64_t slot = 0; slot < cluster.addresses().size(); ++slot)
    created.slots.push_back({cluster.addresses()[slot], Generation{9, slot}});
  std::vector<Command::Body> bodies;
  bodies.emplace_back(StartEpoch{});
  bodies.emplace_back(created);
  bodies.emplace_back(OpenSession{kSessionA, "h:1:/mnt"});
  for (std::uint64_t sequence = 1; sequence <= kOldFileCount; ++sequence) {
    protocol::MakeRequest request;
    request.call = {.session = kSessionA, .sequence = sequence, .answered_below = sequence};
    request.parent = kRootInode;
    request.name = std::to_string(sequence);
    request.mode = 0100644;
    request.open_for_write = sequence == 1;
    bodies.emplace_back(request);
  }
  return bodies;
}

/// Leaves the directory of a metaserver that was killed before it had saved any state.
void write_old_log(Cluster& cluster) {
  std::vector<std::string> entries;
  for (const Command::Body& body : old_commands(cluster)) {
    const Command command{.time = 1, .epoch = 1, .body = body};
    entries.push_back(raft::encode(raft::Entry{.bytes = metaserver::encode(command)}));
  }
  sim::SimProcess& meta = cluster.meta();
  const SegmentedLog::World parts{.loop = meta.loop(), .disk = meta.disk(), .random = meta.random(), .log = meta.log()};
  Result<std::unique_ptr<SegmentedLog>> opened =
      sim::run(cluster.world(), SegmentedLog::open(parts, SegmentedLog::Options()));
  REQUIRE(opened.ok());
  SegmentedLog& log = **opened;
  const Result<void> appended = sim::run(cluster.world(), log.append(1, std::move(entries)));
  REQUIRE(appended.ok());
  REQUIRE(sim::run(cluster.world(), log.sync(log.accepted())).ok());
}

Task<void> ask_for_status_later(Env* env, std::optional<Result<rpc::Value>>* answer) {
  co_await sleep_for(env->loop, 20s);
  std::vector<rpc::Value> parameters;
  Result<rpc::Value> told = co_await rpc::call(env->network, Cluster::meta_address(), "ring.status",
                                               std::move(parameters), env->loop.now() + 5s);
  answer->emplace(std::move(told));
}

TEST_CASE("a log of level 16 is counted after the commit point, and before the leader serves", "[conversion]") {
  const OriginalLayout original_layout;
  Cluster cluster;
  write_old_log(cluster);
  cluster.kill_server();
  cluster.start_node(0);
  cluster.start_node(1);
  cluster.world().after(30s, [&] { cluster.start_node(2); });
  std::optional<Result<rpc::Value>> early;
  Scope scope;
  scope.spawn(ask_for_status_later(&cluster.world().process("client").env(), &early));
  REQUIRE(cluster.start_server().ok());

  CHECK(cluster.meta().log().contains("127.0.0.1:2224 does not answer"));
  CHECK(cluster.meta().log().contains("may have unsent writes"));
  REQUIRE(early.has_value());
  const auto waiting = rpc::from_answer<answers::ClusterStatus>(*early);
  REQUIRE(waiting.ok());
  REQUIRE(waiting->sessions.size() == 1);
  CHECK(waiting->sessions[0].kind == "mount");
  CHECK_FALSE(waiting->sums.has_value());

  const Result<answers::ClusterStatus> serving = sim::run(cluster.world(), cluster.server().status());
  REQUIRE(serving.ok());
  CHECK(serving->sessions.empty());
  REQUIRE(serving->sums.has_value());
  CHECK(serving->sums->files == kOldFileCount);

  sim::run(cluster.world(), cluster.server().stop());
  cluster.kill_server();
  const std::unique_ptr<Kv> kv = std::move(*cluster.meta().kv().open("state"));
  Namespace saved(*kv);
  REQUIRE(saved.load().ok());
  CHECK(saved.level() == kPromisedLevel);
  CHECK(*saved.are_inodes_counted());
}

}  // namespace mendfs::metaserver::conversion_test
