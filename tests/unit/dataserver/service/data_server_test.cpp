#include "dataserver/service/data_server.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/known_ring.h"
#include "tests/unit/dataserver/service/two_servers.h"

namespace mendfs::dataserver::test {
namespace {

TEST_CASE_METHOD(TwoServers, "a blank dataserver waits, says so, and takes no blocks", "[dataserver]") {
  start_all();
  CHECK(call_struct(0, "node.status").at("state") == rpc::Value("waiting"));
  CHECK(call_struct(0, "node.identity").at("adopted") == rpc::Value(false));
  CHECK(process(0).log().contains("waiting for a metaserver: mount once, or pass --metaserver"));
  CHECK(call(0, "block.put", {7, 0, block_data, new_file()}).code() == ErrorCode::Unavailable);
  CHECK(call(0, "block.get", {7, 0}).code() == ErrorCode::NotFound);
  CHECK(call(0, "block.corrupt", {7, 0, "flip"}).code() == ErrorCode::NotFound);
}

TEST_CASE_METHOD(TwoServers, "it is adopted for ever, also over a restart", "[dataserver]") {
  start_all();
  const protocol::HeartbeatReply reply = beat(heartbeat(0)).value();
  CHECK_FALSE(reply.identity.blank);
  CHECK(reply.identity.cluster == kCluster);
  process(0).kill();
  REQUIRE(start(options(0))->serving());
  CHECK(call_struct(0, "node.identity").at("adopted") == rpc::Value(true));
  protocol::HeartbeatRequest other = heartbeat(0);
  other.cluster = {9, 9};
  CHECK(beat(other).code() == ErrorCode::Refused);
  const protocol::HeartbeatReply again = beat(heartbeat(0)).value();
  CHECK(again.identity.generation == reply.identity.generation);
  CHECK(again.start_id != reply.start_id);
}

TEST_CASE_METHOD(TwoServers, "a directory of another slot is refused with a sentence", "[dataserver]") {
  start_all();
  REQUIRE(beat(heartbeat(0)).ok());
  process(0).kill();
  DataServerOptions other = options(0);
  std::swap(other.addresses[0], other.addresses[1]);
  other.index = 1;
  std::shared_ptr<Host> host;
  process(0).start([&](Env& own) { return host = std::make_shared<Host>(own, other); });
  REQUIRE(world.run_until([&] { return !host->ended().empty(); }));
  CHECK(host->ended().find("is of dataserver 0, not of 1") != std::string::npos);
}

TEST_CASE_METHOD(TwoServers, "a block written by hand is on both servers, verified, damaged and mended",
                 "[dataserver]") {
  start_all();
  make_all_ready();
  REQUIRE(call_struct(0, "node.status").at("takes_writes") == rpc::Value(true));
  CHECK(call_struct(0, "node.status").at("state") == rpc::Value("serving"));

  const rpc::Struct written = put(4);
  for (Slot slot = 0; slot < kSlots; ++slot) {
    const rpc::Struct got = call_struct(slot, "block.get", {7, std::to_string(block_at(4))});
    CHECK(got.at("data") == block_data);
    CHECK(got.at("version") == written.at("version"));
    const rpc::Array blocks = call_array(slot, "block.list", {7});
    REQUIRE(blocks.size() == 1);
    CHECK(std::get<rpc::Struct>(blocks[0].any()).at("copy") == rpc::Value(slot));
    CHECK(call_array(slot, "file.list").size() == 1);
  }

  const rpc::Struct damage = call_struct(1, "block.corrupt", {7, block_at(4), "flip", 5});
  CHECK(damage.at("old") != damage.at("new"));
  CHECK(call_struct(1, "block.verify", {7}).at("bad") == rpc::Value(rpc::Array{rpc::Value(block_at(4))}));
  CHECK(call_struct(1, "block.get", {7, block_at(4)}).at("state") == rpc::Value("bad"));
  CHECK(call_struct(1, "block.repair", {7, block_at(4)}).at("repaired") == rpc::Value(1));
  CHECK(call_struct(1, "block.verify", {7}).at("bad") == rpc::Value(rpc::Array{}));

  (void)call_struct(0, "block.remove", {7, block_at(4)});
  CHECK(call_struct(1, "block.get", {7, block_at(4)}).at("state") == rpc::Value("hole"));
}

TEST_CASE_METHOD(TwoServers, "a server that has lost all of a file has it mended by who knows where it is",
                 "[dataserver]") {
  start_all();
  make_all_ready();
  // As ns.locate tells it, of a file in a folder with settings of its own.
  const rpc::Struct located{
      {"ring", "1"},     {"start", 0}, {"slot_count", 2}, {"block_size", 4096},
      {"copy_count", 2}, {"inode", 7}, {"size", 4096},    {"stripe_blocks", settings.stripe_blocks}};
  const rpc::Value data = rpc::Bytes{std::string(4096, 'q')};
  (void)call_struct(0, "block.put", {8, 0, data, located});
  (void)call_struct(1, "block.corrupt", {8, 0, "delete"});
  CHECK(call(1, "block.repair", {8, 0}).code() == ErrorCode::NotFound);
  CHECK(call(1, "block.repair", {8, 0, rpc::Struct{{"ring", "1"}}}).code() == ErrorCode::InvalidArgument);
  CHECK(call_struct(1, "block.repair", {8, 0, located}).at("repaired") == rpc::Value(1));
  CHECK(call_struct(1, "block.get", {8, 0}).at("data") == data);
}

TEST_CASE_METHOD(TwoServers, "a scrub finds and mends damage that nobody has read", "[dataserver][scrub]") {
  start_all();
  make_all_ready();
  constexpr int kBlocks = 40;
  for (int block = 0; block < kBlocks; block += 2) (void)put(block);
  (void)call_struct(1, "block.corrupt", {7, block_at(4), "flip", 5});
  (void)call_struct(1, "block.corrupt", {7, block_at(8), "zero", 6});
  (void)call_struct(1, "block.corrupt", {7, block_at(10), "stale", 7});

  CHECK(call_struct(1, "scrub.start").at("running") == rpc::Value(true));
  REQUIRE(world.run_until([&] { return call_struct(1, "scrub.status").at("running") == rpc::Value(false); }));
  const rpc::Struct first = call_struct(1, "scrub.status");
  CHECK(first.at("passes") == rpc::Value(1));
  // What it mended was stored anew, at the end, and may be read there as well.
  CHECK(std::get<std::int64_t>(first.at("blocks_checked").any()) >= kBlocks / 2);
  CHECK(std::get<std::int64_t>(first.at("blocks_checked").any()) <= kBlocks / 2 + 3);
  CHECK(first.at("blocks_bad") == rpc::Value(3));
  CHECK(first.at("blocks_mended") == rpc::Value(3));
  CHECK(call_struct(1, "block.verify", {7}).at("bad") == rpc::Value(rpc::Array{}));

  CHECK(call_struct(1, "scrub.start").at("blocks_checked") == rpc::Value(0));
  REQUIRE(world.run_until([&] { return call_struct(1, "scrub.status").at("passes") == rpc::Value(2); }));
  CHECK(call_struct(1, "scrub.status").at("blocks_bad") == rpc::Value(0));
}

TEST_CASE_METHOD(TwoServers, "a scrub begins by itself", "[dataserver][scrub]") {
  start_all();
  make_all_ready();
  (void)put(4);
  (void)call_struct(1, "block.corrupt", {7, block_at(4), "flip", 5});
  world.run_for(ScrubOptions().first);
  REQUIRE(world.run_until([&] { return call_struct(1, "scrub.status").at("passes") == rpc::Value(1); }));
  CHECK(call_struct(1, "scrub.status").at("blocks_mended") == rpc::Value(1));
}

TEST_CASE_METHOD(TwoServers, "calls by hand that make no sense are refused with a sentence", "[dataserver]") {
  start_all();
  make_all_ready();
  (void)put(0);
  CHECK(call(1, "block.put", {7, 0, block_data}).code() == ErrorCode::Refused);   // not the primary
  CHECK(call(0, "block.put", {8, 0, block_data}).code() == ErrorCode::NotFound);  // where does the file start?
  CHECK(call(0, "block.put", {8, 0, block_data, 99}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "block.put", {7, 0, rpc::Bytes{std::string(settings.block_size + 1, 'x')}}).code() ==
        ErrorCode::InvalidArgument);
  CHECK(call(0, "block.get", {7, -1}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "block.get", {7, "18446744073709551615"}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "block.get", {7}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "block.get", {"seven", 0}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "block.corrupt", {7, 0, "gently"}).code() == ErrorCode::InvalidArgument);
  CHECK(call(0, "node.heartbeat", {rpc::Bytes{"nonsense"}}).ok());  // a packed refusal
}

TEST_CASE_METHOD(TwoServers, "leave to write ends when the metaserver is silent", "[dataserver]") {
  start_all();
  make_all_ready();
  world.run_for(timing::kWriteGrant);
  CHECK(call_struct(0, "node.status").at("takes_writes") == rpc::Value(false));
  CHECK(call(0, "block.put", {7, 0, block_data, new_file()}).code() == ErrorCode::Unavailable);
  CHECK(call_struct(0, "node.status").at("state") == rpc::Value("serving"));
  CHECK(process(0).log().contains("the metaserver does not call"));
}

TEST_CASE_METHOD(TwoServers, "every method has a signature and a help text", "[dataserver]") {
  start_all();
  for (const rpc::Value& name : call_array(0, "system.listMethods")) {
    CAPTURE(*name.get<std::string>());
    CHECK(call(0, "system.methodHelp", {name})->get<std::string>()->size() > 20);
    CHECK_FALSE(call_array(0, "system.methodSignature", {name}).empty());
  }
}

TEST_CASE_METHOD(TwoServers, "fences are synced before the reply that says so", "[dataserver]") {
  start_all();
  protocol::HeartbeatRequest request = heartbeat(0);
  request.fences = {{1, {5, 5}}};
  CHECK(beat(request).value().fence_synced == 1);
  process(0).power_cut();
  REQUIRE(start(options(0))->serving());
  CHECK(beat(heartbeat(0)).value().fence_synced == 1);
}

TEST_CASE_METHOD(TwoServers, "cuts and extents are for its own cluster", "[dataserver]") {
  start_all();
  protocol::ExtentsRequest request;
  request.cluster = kCluster;
  const auto ask = [&] {
    return sim::run(world, protocol::call_control<protocol::ExtentsRequest>(env.network, address(0), request, soon()));
  };
  CHECK(ask().code() == ErrorCode::Unavailable);
  make_all_ready();
  (void)put(4);
  protocol::FileRef file;
  file.inode = 7;
  file.layout = layout;
  request.files = {file};
  const auto offset_of = [&](int place) { return static_cast<std::uint64_t>(block_at(place)) * settings.block_size; };
  CHECK(ask().value().sizes == std::vector<std::uint64_t>{offset_of(4) + settings.block_size});
  // A cut that the metaserver knows and has not told yet ends the data too, now and for whoever asks later.
  request.files[0].cuts.add({1, offset_of(2) + 100});
  CHECK(ask().value().sizes == std::vector<std::uint64_t>{0});
  request.files = {file};
  CHECK(ask().value().sizes == std::vector<std::uint64_t>{0});
  request.cluster.low++;
  CHECK(ask().code() == ErrorCode::Refused);
}

TEST_CASE_METHOD(TwoServers, "who holds what is told to its own cluster, through another dataserver too",
                 "[dataserver]") {
  start_all();
  protocol::KnownRingRequest request;
  request.cluster = kCluster;
  const auto ask = [&] {
    return sim::run(world,
                    protocol::call_control<protocol::KnownRingRequest>(env.network, address(0), request, soon()));
  };
  const Result<protocol::KnownRingReply> blank = ask();
  REQUIRE(blank.ok());
  CHECK(pack(*blank) == pack(protocol::KnownRingReply()));

  make_all_ready();
  const protocol::HeartbeatReply reply = beat(heartbeat(0)).value();
  const protocol::KnownRingReply known = ask().value();
  CHECK(known.lists == heartbeat(0).lists);
  CHECK(known.addresses == heartbeat(0).addresses);
  CHECK((known.confirmed_generation == reply.identity.generation && known.confirmed_term == 1));

  protocol::PassOnRequest passed{.cluster = kCluster, .start = {}, .to = 0, .method = request.kMethod, .packed = {}};
  Packer packer;  // GCC 12 takes pack() of so small a request for an overread
  packer.put(request);
  passed.packed = packer.take();
  passed.wait_ms = 5000;
  const Result<protocol::PassOnReply> answer = sim::run(
      world, protocol::call_control<protocol::PassOnRequest>(env.network, address(1), std::move(passed), soon()));
  REQUIRE(answer.ok());
  const Result<protocol::ControlReply> same = unpack<protocol::ControlReply>(answer->answer);
  REQUIRE(same.ok());
  CHECK(same->body == pack(known));

  request.cluster.low++;
  CHECK(ask().code() == ErrorCode::Refused);
}

TEST_CASE_METHOD(TwoServers, "with a metaserver named it calls there first", "[dataserver]") {
  struct Metaserver final : ConnectionHandler {
    explicit Metaserver(Env& own) : listener(std::move(*own.network.listen({"meta", 1}, *this))) {}
    Task<HttpReply> on_request(HttpRequest request) override {
      bodies.push_back(std::move(request.body));
      HttpReply reply;
      reply.status = 503;
      co_return reply;
    }
    Task<void> on_stream(std::shared_ptr<FrameStream>) override { co_return; }
    std::vector<std::string> bodies;
    std::unique_ptr<Listener> listener;
  };
  Metaserver metaserver(env);
  DataServerOptions given = options(0);
  given.metaservers = {{"meta", 1}};
  REQUIRE(start(given)->serving());
  const auto is_announcement = [](const std::string& body) {
    return body.find("ring.announce") != std::string::npos && body.find("data0:1") != std::string::npos;
  };
  const auto& bodies = metaserver.bodies;
  CHECK(world.run_until([&] { return std::count_if(bodies.begin(), bodies.end(), is_announcement) >= 2; }, 5s));
}

}  // namespace
}  // namespace mendfs::dataserver::test
