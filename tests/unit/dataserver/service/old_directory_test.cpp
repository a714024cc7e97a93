#include "dataserver/service/old_directory.h"

#include <map>
#include <utility>

#include "answers/dataserver_status.h"
#include "answers/group.h"
#include "protocol/common/timing.h"
#include "protocol/control/conversion.h"
#include "protocol/control/rescue.h"
#include "rpc/answer.h"
#include "tests/unit/dataserver/service/two_servers.h"
#include "tests/unit/dataserver/store/old_store.h"

namespace mendfs::dataserver::test {
namespace {

constexpr Level kOldLevel = 18;
constexpr ClusterId kOtherCluster{9, 9};
constexpr Uuid kLostGroup{5, 5};

/// Both dataservers are stopped. The directory of dataserver 0 has one block, and its superblock names kOldLevel.
class WithOldDirectory : public TwoServers {
 public:
  WithOldDirectory() {
    start_all();
    make_all_ready();
    (void)put(4);
    for (Slot slot = 0; slot < kSlots; ++slot) process(slot).kill();
    process(0).start();
    store::test::set_stored_level(world, process(0).disk(), kOldLevel);
  }

  /// The server lives until its process is killed.
  DataServer& start_waiting() {
    const std::shared_ptr<Host> host = start(options(0));
    REQUIRE(host->serving());
    REQUIRE(host->server().store() == nullptr);
    return host->server();
  }
  Level stored_level() { return store::load_superblock(process(0).disk()).value().level; }
  bool has_its_block() { return call_struct(0, "block.get", {7, block_at(4)}).at("data") == block_data; }

  /// Returns the contents of all files, and the entries of the index.
  std::map<std::string, std::string> everything_stored() {
    std::map<std::string, std::string> stored;
    const sim::SimDisk& disk = process(0).disk();
    for (const std::string& name : disk.file_names()) stored[name] = disk.content(name).value();
    const sim::SimKvFactory::Copy stores = process(0).kv().copy();
    for (const auto& [key, value] : stores.at("index").current) stored["index:" + key] = value;
    return stored;
  }

  template <class Request>
  Result<typename Request::Reply> ask(const Request& request) {
    return sim::run(world, protocol::call_control<Request>(env.network, address(0), request, soon()));
  }
  /// Calls as a metaserver of an earlier release does, whose filesystem has `callers_level`.
  template <class Request>
  Result<typename Request::Reply> ask_at(Level callers_level, const Request& request) {
    Packer packer(callers_level);
    packer.put(request);
    return protocol::unpack_control_reply<Request>(
        sim::run(world, rpc::call_packed(env.network, address(0), Request::kMethod, packer.take(), soon())));
  }
};

/// Gives the answer of meta.members to every call, at the address that the fixture's heartbeats name.
struct MembersStub final : ConnectionHandler {
  explicit MembersStub(Env& own) : listener(std::move(*own.network.listen({"meta", 1}, *this))) {}
  Task<HttpReply> on_request(HttpRequest /*request*/) override {
    ++call_count;
    HttpReply reply;
    reply.body = rpc::write_reply(rpc::to_value(group));
    co_return reply;
  }
  Task<void> on_stream(std::shared_ptr<FrameStream> /*stream*/) override { co_return; }

  answers::GroupMembers group;
  int call_count = 0;
  std::unique_ptr<Listener> listener;
};

/// The simulated network has no keys. This one lets a test call the server's handler as a caller without the key.
struct NetworkWithGuests final : Network {
  explicit NetworkWithGuests(Network& simulated) : below(simulated) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address, ConnectionHandler& handler) override {
    guests = dynamic_cast<GuestHandler*>(&handler);
    return below.listen(address, handler);
  }
  Task<Result<std::string>> post(Address server, std::string target, std::string body, Time deadline) override {
    return below.post(std::move(server), std::move(target), std::move(body), deadline);
  }
  Task<Result<std::shared_ptr<FrameStream>>> connect(Address server, Time deadline) override {
    return below.connect(std::move(server), deadline);
  }

  Network& below;
  GuestHandler* guests = nullptr;
};

TEST_CASE_METHOD(WithOldDirectory, "an old directory stays as it is while its dataserver waits", "[conversion]") {
  const std::map<std::string, std::string> before = everything_stored();
  DataServer& server = start_waiting();
  CHECK(process(0).log().contains(kAwaitsConversion));
  for (const char* const target : {"/health", "/ready"}) {
    const Result<std::string> said = sim::run(world, env.network.post(address(0), target, "", soon()));
    REQUIRE(said.ok());
    CHECK_THAT(*said, Catch::Contains(kAwaitsConversion));
  }
  for (const char* const method : {"node.status", "node.stop", "node.start", "scrub.start"}) {
    const Result<rpc::Value> refused = call(0, method);
    REQUIRE(refused.code() == ErrorCode::Unavailable);
    CHECK_THAT(refused.error().message, Catch::Contains(kAwaitsConversion));
  }
  CHECK(call(0, "block.put", {7, 0, block_data, new_file()}).code() == ErrorCode::Unavailable);
  CHECK(ask(protocol::DataserverConversionRequest{.cluster = kCluster}).ok());
  world.run_for(5min);
  CHECK(server.store() == nullptr);
  sim::run(world, server.stop());
  process(0).kill();
  CHECK((everything_stored() == before));
}

TEST_CASE_METHOD(WithOldDirectory, "a dataserver that waits tells what its superblock says", "[conversion]") {
  start_waiting();
  const protocol::DataserverConversionReply told =
      ask(protocol::DataserverConversionRequest{.cluster = kCluster}).value();
  CHECK_FALSE(told.is_converted);
  CHECK(told.state.identity.cluster == kCluster);
  CHECK(told.state.identity.release.newest == kLevel);
  REQUIRE(told.state.ranges.size() == kSlots);
  for (const protocol::RangeProgress& held : told.state.ranges) CHECK(held.complete);

  const protocol::KnownRingReply known = ask(protocol::KnownRingRequest{.cluster = kCluster}).value();
  CHECK(known.level == kOldLevel);
  CHECK(known.lists == heartbeat(0).lists);
  CHECK(known.addresses == heartbeat(0).addresses);

  const auto identity = rpc::from_answer<answers::DataserverIdentity>(call(0, "node.identity")).value();
  CHECK(identity.protocol_version == std::uint32_t{kOldLevel});
  REQUIRE(identity.membership.has_value());
  CHECK(identity.membership->cluster == to_string(kCluster));
  CHECK(stored_level() == kOldLevel);
}

TEST_CASE_METHOD(WithOldDirectory, "a metaserver of an earlier release converts no directory", "[conversion]") {
  const DataServer& server = start_waiting();
  for (const Level old : {kFirstLevel, kFirstNamedLevel, kOldLevel}) {
    CAPTURE(int{old});
    CHECK(ask_at(old, protocol::LeadRequest{.cluster = kCluster}).code() == ErrorCode::Unavailable);
    CHECK(ask_at(old, heartbeat(0)).code() == ErrorCode::Unavailable);
    CHECK(ask_at(old, protocol::RefuseGroupRequest{.cluster = kCluster}).code() == ErrorCode::Unavailable);
    CHECK(ask_at(old, protocol::ListRescueRequest()).code() == ErrorCode::Unavailable);
  }
  world.run_for(5s);
  CHECK(server.replica() == nullptr);
  CHECK(stored_level() == kOldLevel);
}

TEST_CASE_METHOD(WithOldDirectory, "a metaserver of another cluster converts no directory", "[conversion]") {
  start_waiting();
  protocol::HeartbeatRequest foreign = heartbeat(0);
  foreign.cluster = kOtherCluster;
  CHECK(beat(foreign).code() == ErrorCode::Unavailable);
  CHECK(ask(protocol::LeadRequest{.cluster = kOtherCluster}).code() == ErrorCode::Unavailable);
  CHECK(ask(protocol::RefuseGroupRequest{.cluster = kOtherCluster}).code() == ErrorCode::Unavailable);
  CHECK(ask(protocol::DataserverConversionRequest{.cluster = kOtherCluster}).code() == ErrorCode::Refused);
  CHECK(ask(protocol::KnownRingRequest{.cluster = kOtherCluster}).code() == ErrorCode::Refused);
  world.run_for(5s);
  CHECK(stored_level() == kOldLevel);
}

TEST_CASE_METHOD(WithOldDirectory, "a caller without the key converts no directory", "[conversion]") {
  const Env& simulated = process(0).env();
  NetworkWithGuests network(simulated.network);
  Env own{simulated.loop, network, simulated.disk, simulated.kv, simulated.random, simulated.log};
  DataServer server(own, options(0));
  REQUIRE(sim::run(world, server.start()).ok());
  REQUIRE(network.guests != nullptr);

  const protocol::LeadRequest lead{.cluster = kCluster};
  rpc::Call called;
  called.method = protocol::LeadRequest::kMethod;
  called.parameters.emplace_back(rpc::Bytes{protocol::pack_control_request(lead)});
  const HttpRequest request{"POST", rpc::kTarget, rpc::write_call(called)};
  for (const Rights rights : {Rights::Public, Rights::Status, Rights::PublicAndStatus})
    CHECK(sim::run(world, network.guests->on_guest(request, rights)).status == 503U);
  world.run_for(5s);
  CHECK(stored_level() == kOldLevel);

  CHECK(ask(lead).ok());
  CHECK(stored_level() == kPromisedLevel);
}

TEST_CASE_METHOD(WithOldDirectory, "the call that converts a directory is answered by its store", "[conversion]") {
  start_waiting();
  SECTION("node.lead") {
    const protocol::LeadReply reply = ask(protocol::LeadRequest{.cluster = kCluster}).value();
    CHECK(reply.is_obeyed);
    CHECK(reply.level == kPromisedLevel);
  }
  SECTION("a heartbeat") { CHECK(beat(heartbeat(0)).value().blocks > 0U); }
  SECTION("a restore from the dataservers") { CHECK(ask(protocol::ListRescueRequest()).value().cluster == kCluster); }
  SECTION("a recovery of the metaservers") {
    const protocol::KnownRingRequest question{.cluster = kCluster};
    CHECK(ask(question).value().hears_leader);
    world.run_for(timing::kLeaderSilent);
    CHECK_FALSE(ask(question).value().hears_leader);
    CHECK(ask(protocol::RefuseGroupRequest{.cluster = kCluster, .group = kLostGroup}).ok());
  }
  CHECK(stored_level() == kPromisedLevel);
  CHECK(ask(protocol::DataserverConversionRequest{.cluster = kCluster}).value().is_converted);
  CHECK(has_its_block());

  process(0).kill();
  REQUIRE(start(options(0))->serving());
  CHECK(has_its_block());
}

TEST_CASE_METHOD(WithOldDirectory, "a dataserver that nobody calls asks for the metadata's level", "[conversion]") {
  MembersStub metaserver(env);
  DataServer& server = start_waiting();
  const auto is_converted_by = [&](const ClusterId& cluster, Level told) {
    metaserver.group.cluster = to_string(cluster);
    metaserver.group.level = told;
    metaserver.call_count = 0;
    world.run_for(5s);
    REQUIRE(metaserver.call_count > 0);
    return server.store() != nullptr;
  };
  CHECK_FALSE(is_converted_by(kCluster, kOldLevel));
  CHECK_FALSE(is_converted_by(kOtherCluster, kPromisedLevel));
  CHECK(stored_level() == kOldLevel);
  REQUIRE(is_converted_by(kCluster, kPromisedLevel));
  CHECK(stored_level() == kPromisedLevel);
  CHECK(has_its_block());
}

TEST_CASE_METHOD(WithOldDirectory, "a read error at the start converts no directory", "[conversion]") {
  sim::SimDisk& disk = process(0).disk();
  int failures_left = 2;  // one for each copy of the superblock
  disk.set_fault([&](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Open || !name.starts_with("superblock") || failures_left == 0)
      return std::nullopt;
    --failures_left;
    return Error{ErrorCode::Io, "the device does not answer"};
  });
  const std::string ended = start(options(0))->ended();
  disk.set_fault({});
  CHECK_THAT(ended, Catch::Contains("the device does not answer"));
  CHECK(stored_level() == kOldLevel);
}

TEST_CASE_METHOD(WithOldDirectory, "a converted dataserver turns an old metaserver away", "[conversion]") {
  DataServer& server = start_waiting();
  protocol::LeadRequest lead{.cluster = kCluster};
  lead.caller.start = {1, 1};
  REQUIRE(ask(lead).value().is_obeyed);
  world.run_for(timing::kLeaderSilent);

  // The old metaserver stops with a sentence of its own, provided that it can read this reply.
  lead.caller.start = {2, 2};
  const protocol::LeadReply reply = ask_at(kOldLevel, lead).value();
  CHECK_FALSE(reply.is_obeyed);
  CHECK(reply.level == kPromisedLevel);
  CHECK(level_of_packed(pack(reply)) <= kFirstNamedLevel);

  const Result<protocol::RefuseGroupReply> refused =
      ask_at(kOldLevel, protocol::RefuseGroupRequest{.cluster = kCluster, .group = kLostGroup});
  REQUIRE(refused.code() == ErrorCode::Refused);
  CHECK_THAT(refused.error().message, Catch::Contains("the metaserver runs an earlier version"));
  CHECK(server.store()->superblock().refused_groups.empty());
}

TEST_CASE_METHOD(WithOldDirectory, "the next release converts a directory, and then follows the upgrade",
                 "[conversion]") {
  constexpr Level kNextLevel = kLevel + 1;
  world.process("meta").loop().levels().newest = kNextLevel;
  process(0).loop().levels().newest = kNextLevel;
  DataServer& server = start_waiting();
  protocol::HeartbeatRequest request = heartbeat(0);
  REQUIRE(beat(request).ok());
  CHECK(stored_level() == kLevel);
  request.level = kNextLevel;
  REQUIRE(beat(request).ok());
  CHECK(server.store()->superblock().level == kNextLevel);
  CHECK(has_its_block());
}

TEST_CASE_METHOD(TwoServers, "an old directory that belongs to no filesystem is converted at once", "[conversion]") {
  REQUIRE(start(options(0))->serving());
  process(0).kill();
  process(0).start();
  store::test::set_stored_level(world, process(0).disk(), kOldLevel);
  REQUIRE(start(options(0))->serving());
  CHECK(call_struct(0, "node.status").at("state") == rpc::Value("waiting"));
  CHECK(store::load_superblock(process(0).disk()).value().level == kPromisedLevel);
}

}  // namespace
}  // namespace mendfs::dataserver::test
