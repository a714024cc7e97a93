// Several metaservers that keep one log. What they keep is read and changed with "surfstore.*", which needs no
// dataserver.
#include <catch2/catch.hpp>

#include "metaserver/service/meta_server.h"
#include "rpc/client.h"
#include "tests/sim/world/world.h"

namespace mendfs::metaserver {
namespace {

using namespace std::chrono_literals;

class Group {
 public:
  explicit Group(std::uint64_t seed = 1) : world_(seed), client_(world_.process("client")) {}
  ~Group() {
    for (auto& server : servers_) server.reset();
  }

  sim::SimWorld& world() { return world_; }
  sim::SimProcess& process(std::size_t i) { return world_.process("meta" + std::to_string(i)); }
  static Address address(std::size_t i) { return {"127.0.0.1", static_cast<std::uint16_t>(1110 + i)}; }

  Result<void> start(std::size_t i, MetaServerOptions options) {
    options.address = address(i);
    options.place = std::to_string(i);
    options.log_segment_size = 16u << 10;
    options.checkpoint_bytes = 8u << 10;
    servers_.resize(std::max(servers_.size(), i + 1));
    servers_[i] = std::make_unique<MetaServer>(process(i).env(), std::move(options));
    return sim::run(world_, servers_[i]->start());
  }
  /// As one of three that a configuration file names.
  Result<void> start(std::size_t i) {
    MetaServerOptions options;
    for (std::size_t j = 0; j < 3; ++j) options.founders.push_back(to_string(address(j)));
    return start(i, std::move(options));
  }
  void stop(std::size_t i) {
    sim::run(world_, servers_[i]->stop());
    kill(i);
  }
  void kill(std::size_t i) {
    servers_[i].reset();
    process(i).kill();
    process(i).start();
  }

  Result<rpc::Value> call(std::size_t i, const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return sim::run(world_,
                    rpc::call(client_.env().network, address(i), method, std::move(parameters), world_.now() + 10s));
  }
  bool is_true(std::size_t i, const std::string& method) {
    const Result<rpc::Value> answer = call(i, method);
    return answer.ok() && answer->get<bool>() != nullptr && *answer->get<bool>();
  }
  std::size_t leader() {
    const Time end = world_.now() + 60s;
    while (world_.now() < end) {
      for (std::size_t i = 0; i < servers_.size(); ++i)
        if (servers_[i] && is_true(i, "surfstore.isLeader")) return i;
      world_.run_for(10ms);
    }
    FAIL("nobody leads");
    return 0;
  }
  bool update(std::size_t i, const std::string& name, int version) {
    const Result<rpc::Value> answer = call(i, "surfstore.updatefile", {name, version, rpc::Array{rpc::Value("h"), 7}});
    INFO((answer.ok() ? "" : answer.error().message));
    REQUIRE(answer.ok());
    return *answer->get<bool>();
  }
  std::int64_t version(std::size_t i, const std::string& name) {
    const Result<rpc::Value> answer = call(i, "surfstore.tester_getversion", {name});
    return answer.ok() ? *answer->get<std::int64_t>() : -1;
  }
  bool wait_for_version(std::size_t i, const std::string& name, std::int64_t wanted) {
    for (int round = 0; round < 1000 && version(i, name) != wanted; ++round) world_.run_for(10ms);
    return version(i, name) == wanted;
  }
  bool all_vote(std::size_t leader, std::size_t count) {
    for (int round = 0; round < 1000; ++round, world_.run_for(10ms)) {
      const Result<rpc::Value> status = call(leader, "meta.status");
      if (!status.ok()) continue;
      const auto& members = *status->get<rpc::Struct>()->at("members").get<rpc::Array>();
      std::size_t voters = 0;
      for (const rpc::Value& member : members) voters += *member.get<rpc::Struct>()->at("votes").get<bool>() ? 1U : 0U;
      if (voters == count && members.size() == count) return true;
    }
    return false;
  }

 private:
  sim::SimWorld world_;
  sim::SimProcess& client_;
  std::vector<std::unique_ptr<MetaServer>> servers_;
};

}  // namespace

TEST_CASE("three metaservers keep what one of them was told, whichever dies", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  int version = 0;
  for (int round = 0; round < 4; ++round) {
    const std::size_t leader = group.leader();
    CHECK(group.update(leader, "a", ++version));
    CHECK_FALSE(group.update(leader, "a", version));
    const std::size_t follower = (leader + 1) % 3;
    CHECK(group.wait_for_version(follower, "a", version));
    CHECK(group.call(follower, "surfstore.updatefile", {"a", version + 1, rpc::Array{}}).code() ==
          ErrorCode::Unavailable);
    const Time killed = group.world().now();
    group.kill(leader);
    const std::size_t next = group.leader();
    CHECK(group.world().now() - killed < 2s);
    CHECK(next != leader);
    const Result<rpc::Value> map = group.call(next, "surfstore.getfileinfomap");
    REQUIRE(map.ok());
    CHECK(*map == rpc::Value(rpc::Struct{{"a", rpc::Array{version, rpc::Array{rpc::Value("h"), 7}}}}));
    REQUIRE(group.start(leader).ok());
  }
}

TEST_CASE("a leader that is stopped lets another one lead at once", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  const std::size_t leader = group.leader();
  REQUIRE(group.update(leader, "a", 1));
  const Time begun = group.world().now();
  group.stop(leader);
  const std::size_t next = group.leader();
  CHECK(next != leader);
  CHECK(group.world().now() - begun < 300ms);
  CHECK(group.update(next, "a", 2));
}

TEST_CASE("a group begins only when all that the file names are there", "[group]") {
  Group group;
  REQUIRE(group.start(0).ok());
  REQUIRE(group.start(2).ok());
  group.world().run_for(5s);
  CHECK_FALSE(group.is_true(0, "surfstore.isLeader"));
  const Result<rpc::Value> answer = group.call(0, "ring.status");
  CHECK(answer.code() == ErrorCode::Unavailable);
  CHECK(answer.error().message.find("127.0.0.1:1111 does not answer") != std::string::npos);
  REQUIRE(group.start(1).ok());
  CHECK(group.update(group.leader(), "a", 1));
}

TEST_CASE("an empty metaserver on a host that has a filesystem founds no other one", "[group]") {
  Group group;
  MetaServerOptions options;
  options.filesystem = GENERATE("", "d30135293cebee4abd9e5ebac640972e");
  REQUIRE(group.start(0, options).ok());
  CHECK(group.call(0, "ring.status", {}).ok() == options.filesystem.empty());
}

TEST_CASE("one metaserver grows to three, which get what its log has forgotten", "[group]") {
  Group group;
  REQUIRE(group.start(0, {}).ok());
  for (int i = 1; i <= 500; ++i) REQUIRE(group.update(0, "name " + std::to_string(i), i));
  for (std::size_t i = 1; i < 3; ++i) {
    MetaServerOptions options;
    options.joins = true;
    REQUIRE(group.start(i, std::move(options)).ok());
    const Result<rpc::Value> added = group.call(0, "meta.add", {to_string(Group::address(i))});
    INFO((added.ok() ? "" : added.error().message));
    REQUIRE(added.ok());
    REQUIRE(group.all_vote(0, i + 1));
    CHECK(group.process(0).kv().views() == 0);
  }
  REQUIRE(group.update(0, "last", 1));
  group.kill(0);
  const std::size_t next = group.leader();
  for (int i = 1; i <= 500; ++i) REQUIRE(group.version(next, "name " + std::to_string(i)) == i);
  CHECK(group.version(next, "last") == 1);
}

TEST_CASE("a member whose disk is full does not fill those of the others", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  const std::size_t leader = group.leader();
  const std::size_t other = (leader + 1) % 3;
  CHECK(group.update(leader, "a", 1));
  CHECK(group.wait_for_version(other, "a", 1));
  sim::SimDisk& disk = group.process(other).disk();
  const std::uint64_t capacity = disk.capacity();
  disk.set_capacity(0);
  const rpc::Array large{rpc::Value(std::string(2000, 'h'))};
  for (int version = 2; version <= 400; ++version)
    REQUIRE(group.call(leader, "surfstore.updatefile", {"a", version, large}).ok());
  CHECK(group.version(other, "a") < 100);
  const Result<rpc::Value> status = group.call(leader, "meta.status");
  REQUIRE(status.ok());
  CHECK(std::stoi(*status->get<rpc::Struct>()->at("first").get<std::string>()) > 100);
  disk.set_capacity(capacity);
  CHECK(group.wait_for_version(other, "a", 400));
}

TEST_CASE("a member that seems dead takes no part, and keeps what it had", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  const std::size_t leader = group.leader();
  const std::size_t other = (leader + 1) % 3;
  CHECK(group.update(leader, "a", 5));
  CHECK(group.wait_for_version(other, "a", 5));
  CHECK(group.is_true(other, "surfstore.crash"));
  CHECK(group.is_true(other, "surfstore.iscrashed"));
  CHECK(group.update(leader, "a", 6));
  group.world().run_for(1s);
  CHECK(group.version(other, "a") == 5);
  CHECK(group.call(other, "surfstore.getfileinfomap").error().message == "isCrashed");
  CHECK(group.is_true(other, "surfstore.restore"));
  CHECK(group.wait_for_version(other, "a", 6));
}

TEST_CASE("without a majority an update waits, and is made once when there is one", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  const std::size_t leader = group.leader();
  for (std::size_t i = 0; i < 3; ++i)
    if (i != leader) CHECK(group.is_true(i, "surfstore.crash"));
  std::optional<Result<rpc::Value>> answer;
  Scope scope;
  const auto ask = [](Group* self, std::size_t server, std::optional<Result<rpc::Value>>* result) -> Task<void> {
    std::vector<rpc::Value> parameters{"a", 1, rpc::Array{}};
    result->emplace(co_await rpc::call(self->world().process("client").env().network, Group::address(server),
                                       "surfstore.updatefile", std::move(parameters), self->world().now() + 60s));
  };
  scope.spawn(ask(&group, leader, &answer));
  group.world().run_for(5s);
  CHECK_FALSE(answer.has_value());
  for (std::size_t i = 0; i < 3; ++i)
    if (i != leader) CHECK(group.is_true(i, "surfstore.restore"));
  REQUIRE(group.world().run_until([&] { return answer.has_value(); }));
  REQUIRE(answer->ok());
  CHECK(*(*answer)->get<bool>());
  CHECK(group.version(group.leader(), "a") == 1);
}

TEST_CASE("the map is not read from the moment that a majority is gone", "[group]") {
  Group group;
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(group.start(i).ok());
  const std::size_t leader = group.leader();
  REQUIRE(group.update(leader, "a", 1));
  for (std::size_t i = 1; i < 3; ++i) CHECK(group.is_true((leader + i) % 3, "surfstore.crash"));
  CHECK(group.call(leader, "surfstore.getfileinfomap").code() == ErrorCode::OutcomeUnknown);  // its caller gives up
  for (std::size_t i = 1; i < 3; ++i) CHECK(group.is_true((leader + i) % 3, "surfstore.restore"));
  CHECK(group.call(group.leader(), "surfstore.getfileinfomap").ok());
}

TEST_CASE("a metaserver of another level is named in the log once a minute", "[group]") {
  Group group;
  REQUIRE(group.start(0, {}).ok());
  Network& other = group.world().process("other").env().network;
  for (const Time end = group.world().now() + 90s; group.world().now() < end; group.world().run_for(500ms)) {
    const auto stream = sim::run(group.world(), other.connect(Group::address(0), group.world().now() + 1s));
    stream.value()->send({.header = "\1 as level 16 begins a message", .data = {}});
    group.world().run_for(10ms);
  }
  const auto& lines = group.process(0).log().lines();
  CHECK(std::ranges::count_if(lines, [](const auto& line) {
          return line.text.find("uses format version 16 and this one") != std::string::npos;
        }) == 2);
}

}  // namespace mendfs::metaserver
