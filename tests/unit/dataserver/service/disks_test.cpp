// A dataserver and its disk: what it tells of it, a disk that is missing or emptied, the scrub over restarts.
#include "block/checksum.h"
#include "dataserver/service/missing_disk.h"
#include "dataserver/service/scrub_record.h"
#include "dataserver/store/tables/segment_log.h"
#include "tests/members.h"
#include "tests/unit/dataserver/service/two_servers.h"

namespace mendfs::dataserver::test {
namespace {

Location mounted_at(const std::string& mount) { return {.host = "h1", .mount = mount}; }

std::int64_t number_in(const rpc::Struct& members, const std::string& name) {
  return std::get<std::int64_t>(members.at(name).any());
}

TEST_CASE("only a new store in the place of a disk that is not mounted is refused", "[dataserver][disks]") {
  const Generation confirmed{1, 1};
  const Generation blank{2, 2};
  protocol::HeartbeatRequest request;
  request.confirmed_generation = confirmed;
  request.known_location = mounted_at("/mnt/disk");
  const auto is_refused = [&](const StorePlace& place, const Generation& generation) {
    return check_mounted(place, generation, request).code() == ErrorCode::Refused;
  };
  CHECK(is_refused({mounted_at("/"), "/mnt/disk/store"}, blank));
  CHECK(is_refused({mounted_at("/mnt"), "/mnt/disk"}, blank));
  CHECK_FALSE(is_refused({mounted_at("/"), "/mnt/disk/store", true}, blank));
  CHECK_FALSE(is_refused({mounted_at("/"), "/mnt/disk/store"}, confirmed));
  CHECK_FALSE(is_refused({mounted_at("/mnt/disk"), "/mnt/disk/store"}, blank));
  CHECK_FALSE(is_refused({mounted_at("/mnt/disk/store"), "/mnt/disk/store"}, blank));
  CHECK_FALSE(is_refused({mounted_at("/"), "/mnt/disk2/store"}, blank));
  CHECK_FALSE(is_refused({{.host = "h2", .mount = "/"}, "/mnt/disk/store"}, blank));
  request.known_location = mounted_at("");
  CHECK_FALSE(is_refused({mounted_at("/"), "/mnt/disk/store"}, blank));
}

TEST_CASE_METHOD(TwoServers, "a dataserver without its disk ends before it is adopted", "[dataserver][disks]") {
  DataServerOptions given = options(0);
  given.location = mounted_at("/");
  given.full_directory = "/mnt/disk/store";
  const std::shared_ptr<Host> host = start(given);
  protocol::HeartbeatRequest request = heartbeat(0);
  request.known_location = mounted_at("/mnt/disk");
  CHECK(beat(request).code() == ErrorCode::Refused);
  CHECK(host->ended().find("nothing is mounted at /mnt/disk") != std::string::npos);
  CHECK_FALSE(host->server().store()->superblock().adopted);
}

TEST_CASE_METHOD(TwoServers, "a dataserver ends if its store fails outside any request", "[dataserver][disks]") {
  const std::shared_ptr<Host> host = start(options(0));
  REQUIRE(beat(heartbeat(0)).ok());
  world.run_for(5s);
  process(0).disk().set_fault([](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation != sim::DiskOperation::Write || !name.ends_with(".segment")) return std::nullopt;
    return Error{ErrorCode::Io, "the device does not answer"};
  });
  protocol::CutRecord deletion;
  deletion.inode = 7;
  deletion.deleted = true;
  REQUIRE_FALSE(host->server().store()->add_cuts(deletion).ok());
  world.run_for(1s);
  CHECK_THAT(host->ended(), Catch::Contains("the device does not answer"));
}

TEST_CASE_METHOD(TwoServers, "a dataserver saves that its index is damaged before it ends", "[dataserver][disks]") {
  const bool hangs = GENERATE(false, true);
  const std::shared_ptr<Host> host = start(options(0));
  REQUIRE(beat(heartbeat(0)).ok());
  const Duration latency = hangs ? 1h : 20ms;
  process(0).disk().set_latency(latency, latency);
  process(0).kv().corrupt("index");
  protocol::CutsRequest request;
  request.cluster = heartbeat(0).cluster;
  request.records.push_back({7, {}, true});
  REQUIRE_FALSE(
      sim::run(world, protocol::call_control<protocol::CutsRequest>(env.network, address(0), request, soon())).ok());
  REQUIRE(world.run_until([&] { return !host->ended().empty(); }, 3s));
  CHECK(store::load_superblock(process(0).disk())->index_damaged == !hangs);
}

TEST_CASE_METHOD(TwoServers, "an empty store in the place of one that was used is an event", "[dataserver][disks]") {
  start_all();
  REQUIRE(beat(heartbeat(0)).ok());
  CHECK(call_array(0, "events.list").empty());
  protocol::HeartbeatRequest request = heartbeat(1);
  request.confirmed_term = 3;
  for (int i = 0; i < 2; ++i) REQUIRE(beat(request).ok());
  world.run_for(2s);
  process(1).kill();
  REQUIRE(start(options(1))->serving());
  const rpc::Array events = call_array(1, "events.list");
  REQUIRE(events.size() == 1);
  CHECK(std::get<rpc::Struct>(events[0].any()).at("what") == rpc::Value("emptied"));
}

TEST_CASE_METHOD(TwoServers, "heartbeats tell the location and the bytes of each range", "[dataserver][disks]") {
  DataServerOptions given = options(0);
  given.location = {.host = "h1", .rack = "r1"};
  REQUIRE((start(given)->serving() && start(options(1))->serving()));
  make_all_ready();
  (void)put(4);
  const protocol::HeartbeatReply reply = beat(heartbeat(0)).value();
  CHECK(reply.location == given.location);
  REQUIRE(reply.ranges.size() == 2);
  CHECK(reply.ranges[0].bytes > settings.block_size);
  CHECK(reply.ranges[1].bytes == 0);
  CHECK(reply.stored_bytes == reply.ranges[0].bytes);
}

TEST_CASE_METHOD(TwoServers, "idle dataservers do not talk to each other", "[dataserver][disks]") {
  start_all();
  make_all_ready();
  (void)put(4);
  world.run_for(20s);
  const std::uint64_t sent = world.network().delivered_count();
  world.run_for(60s);
  CHECK(world.network().delivered_count() == sent);
}

TEST_CASE_METHOD(TwoServers, "a scrub comes when it is due, however often the server restarts", "[dataserver][scrub]") {
  const auto restart_after = [&](Duration duration) {
    world.run_for(duration);
    process(0).kill();
    REQUIRE(start(options(0))->serving());
  };
  start_all();
  make_all_ready();
  (void)put(4);
  process(1).kill();
  restart_after(ScrubOptions().first - 1min);
  world.run_for(2min);
  CHECK(number_in(call_struct(0, "scrub.status"), "passes") == 1);
  restart_after(1min);
  world.run_for(ScrubOptions().first + 1min);
  CHECK(number_in(call_struct(0, "scrub.status"), "passes") == 0);
  CHECK(number_in(call_struct(0, "scrub.status"), "blocks_checked") == 1);
}

TEST_CASE_METHOD(TwoServers, "scrubs come as often as the options say, also after a restart", "[dataserver][scrub]") {
  DataServerOptions given = options(0);
  given.scrub.first = 1min;
  given.scrub.every = 10min;
  const auto passes_after = [&](Duration duration) {
    world.run_for(duration);
    return number_in(call_struct(0, "scrub.status"), "passes");
  };
  REQUIRE(start(given)->serving());
  CHECK(passes_after(10min) == 1);
  CHECK(passes_after(2min) == 2);
  process(0).kill();
  given.scrub.every = 5min;
  REQUIRE(start(given)->serving());
  CHECK(passes_after(3min) == 0);
  CHECK(passes_after(2min) == 1);
}

TEST_CASE_METHOD(TwoServers, "a scrub says why it has not checked all", "[dataserver][scrub]") {
  DataServerOptions given = options(1);
  given.store.segment_size = std::uint64_t{8} * settings.block_size;
  REQUIRE((start(options(0))->serving() && start(given)->serving()));
  const auto unchecked = [&] {
    (void)call_struct(1, "scrub.start");
    REQUIRE(world.run_until([&] { return !rpc::flag(call_struct(1, "scrub.status"), "running"); }));
    return rpc::text(call_struct(1, "scrub.status"), "unchecked");
  };
  CHECK_THAT(unchecked(), Catch::Contains("no place in the filesystem"));
  make_all_ready();
  for (int block = 0; block < 20; ++block) (void)put(block);

  SECTION("nothing is lacking") { CHECK(unchecked().empty()); }
  SECTION("the other replica is silent") {
    protocol::HeartbeatRequest request = heartbeat(1);
    request.heard_start = beat(request).value().start_id;
    REQUIRE(beat(request).ok());
    process(0).loop().set_paused(true);
    CHECK_THAT(unchecked(), Catch::Contains("dataserver 0 did not say"));
    world.run_for(1s);
    process(1).kill();
    REQUIRE(start(given)->serving());
    CHECK_THAT(rpc::text(call_struct(1, "scrub.status"), "unchecked"), Catch::Contains("dataserver 0 did not say"));
  }
  SECTION("a segment is gone") {
    REQUIRE(process(1).disk().remove_now(store::segment_file_name(2)).ok());
    CHECK_THAT(unchecked(), Catch::Contains("a file of its store is missing"));
    world.run_for(1s);
    CHECK(process(1).log().contains("a job waits job=scrub reason=\"a file of its store is missing"));
  }
  SECTION("it was taken off the lists") {
    protocol::HeartbeatRequest request = heartbeat(1);
    request.heard_start = beat(request).value().start_id;
    request.lists = {{Range{0}, 50, 2, 1, {{0, 0}}}, {Range{1}, 51, 2, 1, {{0, 0}}}};
    for (std::size_t i = 0; i < request.lists.size(); ++i) request.lists[i].range = heartbeat(1).lists[i].range;
    REQUIRE(beat(request).ok());
    CHECK_THAT(unchecked(), Catch::Contains("no replica"));
    CHECK(number_in(call_struct(1, "scrub.status"), "passes") == 1);
  }
}

TEST_CASE_METHOD(TwoServers, "a scrub goes on after a restart where it was", "[dataserver][scrub]") {
  constexpr int kBlocks = 120;
  DataServerOptions given = options(0);
  given.store.segment_size = std::uint64_t{8} * settings.block_size;
  REQUIRE((start(given)->serving() && start(options(1))->serving()));
  make_all_ready();
  for (int block = 0; block < kBlocks; ++block) (void)put(block);
  process(0).disk().set_latency(200ms, 200ms);
  (void)call_struct(0, "scrub.start");
  const auto saved = [&] { return unpack<ScrubRecord>(process(0).disk().content("scrub").value()).value(); };
  REQUIRE(world.run_until([&] { return saved().blocks_checked > 0; }));
  REQUIRE(saved().is_running);
  process(0).disk().set_latency(1ms, 1ms);
  // One that it has passed, and one of each range that it has not.
  for (const int block : {0, kBlocks - 2, kBlocks - 1})
    (void)call_struct(0, "block.corrupt", {7, block_at(block), "flip", 5});
  process(0).kill();
  REQUIRE(start(given)->serving());
  CHECK(call_struct(0, "scrub.status").at("running") == rpc::Value(true));
  world.run_for(30s);
  const rpc::Struct status = call_struct(0, "scrub.status");
  CHECK(number_in(status, "passes") == 1);
  CHECK(number_in(status, "blocks_checked") >= kBlocks);
  CHECK(number_in(status, "blocks_checked") <= number_in(status, "blocks_total"));
  CHECK(number_in(status, "blocks_bad") == 2);
}

TEST_CASE_METHOD(TwoServers, "a scrub of small records ends beside a writer, at half of its speed",
                 "[dataserver][scrub]") {
  constexpr int kBlocks = 1000;
  const std::shared_ptr<Host> host = start(options(0));
  REQUIRE(start(options(1))->serving());
  make_all_ready();
  int block = 0;
  for (; block < kBlocks; ++block) (void)put(block);
  process(0).disk().set_latency(200us, 200us);
  const auto time_of_scrub = [&](bool is_busy) {
    const Time begun = world.now();
    (void)call_struct(0, "scrub.start");
    while (rpc::flag(call_struct(0, "scrub.status"), "running") && world.now() < begun + 3s) {
      if (!is_busy) continue;
      host->server().store()->clients().record();
      (void)put(block += 2);
    }
    CHECK(number_in(call_struct(0, "scrub.status"), "blocks_checked") == kBlocks);
    CHECK(number_in(call_struct(0, "scrub.status"), "blocks_total") == kBlocks);
    return world.now() - begun;
  };
  const Duration alone = time_of_scrub(false);
  const Duration beside = time_of_scrub(true);
  CHECK(beside > alone * 3 / 2);
  CHECK(beside < alone * 3);
}

TEST_CASE_METHOD(TwoServers, "a scrub of small files takes few reads for a MiB, and none of the other copies",
                 "[dataserver][scrub]") {
  constexpr std::uint64_t kFileSize = 16 << 10;
  constexpr std::uint64_t kMebibytes = 4;
  constexpr std::uint64_t kFiles = 64 * kMebibytes;
  const std::vector<std::shared_ptr<Host>> hosts{start(options(0)), start(options(1))};
  make_all_ready();
  Run run;
  run.header.layout = layout;
  run.header.blocks = run_in(layout, 0, test_blocks_in(kFileSize));
  run.header.last_size = settings.block_size;
  run.data = Buffer::allocate(run.header.data_size());
  std::ranges::fill(run.data.writable(), std::byte{1});
  run.digests = digests_of(run.data, settings.block_size);
  std::vector<std::uint64_t> reads(kSlots);
  for (Slot slot = 0; slot < kSlots; ++slot) {
    for (std::uint64_t file = 1; file <= kFiles; ++file) {
      run.header.inode = 10 + file;
      run.header.version = {1, file};
      REQUIRE(hosts[slot]->server().store()->append({&run, 1}, store::SpaceUse::Normal).ok());
    }
    process(slot).disk().set_fault([&reads, slot](sim::DiskOperation operation, const std::string&) {
      if (operation == sim::DiskOperation::Read) ++reads[slot];
      return std::optional<Error>();
    });
  }
  const std::uint64_t sent = world.network().delivered_count();
  (void)call_struct(0, "scrub.start");
  world.run_for(30s);
  // A question and its answer for each file.
  CHECK(world.network().delivered_count() - sent <= 2 * kFiles + 20);
  const rpc::Struct status = call_struct(0, "scrub.status");
  CHECK(number_in(status, "bytes_read") == kMebibytes << 20);
  CHECK(rpc::text(status, "unchecked").empty());
  // 16 go through the log in order. The page cache then has the files, which take one each.
  CHECK(reads[0] / kMebibytes <= 16 + 64 + 2);
  CHECK(reads[1] == 0);
}

TEST_CASE_METHOD(TwoServers, "a dataserver counts the requests that its disk takes time for", "[dataserver][disks]") {
  REQUIRE(start(options(0))->serving());
  REQUIRE(start(options(1))->serving());
  make_all_ready();
  const auto requests_for_write = [&](Duration latency) {
    process(0).disk().set_latency(latency, latency);
    const auto before = number_in(call_struct(0, "node.status"), "disk_requests");
    (void)put(0);
    world.run_for(3s);
    return number_in(call_struct(0, "node.status"), "disk_requests") - before;
  };
  CHECK(requests_for_write(8ms) > 0);
  CHECK(requests_for_write(10us) == 0);
}

}  // namespace
}  // namespace mendfs::dataserver::test
