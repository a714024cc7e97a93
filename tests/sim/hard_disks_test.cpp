// What people wait for must not grow with the data, and no loop may wait for a disk. These tests count requests.
#include <catch2/catch.hpp>
#include <set>
#include <string>

#include "answers/census.h"
#include "answers/cluster_status.h"
#include "metaserver/namespace/cold_view.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/frozen_files.h"
#include "tests/sim/cluster/watchdogs.h"

namespace mendfs::sim::hard_disks_test {

TEST_CASE_METHOD(FrozenFiles, "a new stripe set or a restart touches no old segment", "[hard_disks]") {
  // Each start begins a segment, and each segment gets a deletion.
  for (int round = 0; round < 12; ++round) {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
      cluster.start(cluster.data(slot));
      REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
    }
    REQUIRE(run(world, make_path(*filesystem, "/kept" + std::to_string(round), S_IFREG | 0644, base)).ok());
    REQUIRE(run(world, make_path(*filesystem, "/scratch", S_IFREG | 0644, "x")).ok());
    remove("scratch");
    world.run_for(10s);
  }
  const auto touched = std::make_shared<std::set<std::string>>();
  cluster.data(0).disk().set_fault([touched](DiskOperation, const std::string& name) {
    if (name.ends_with(".segment")) touched->insert(name);
    return std::optional<Error>();
  });
  REQUIRE(cluster.data(0).disk().list("segments")->size() >= 12);
  REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755, "")).ok());
  ask("ns.set_redundancy", {"/folder", 3, 0, 0});
  world.run_for(5s);
  SECTION("all stay up") {}
  SECTION("a partner restarts") { cluster.start(cluster.data(1)); }
  SECTION("a partner loses power") {
    cluster.data(1).power_cut();
    cluster.start(cluster.data(1));
  }
  REQUIRE(run(world, make_path(*filesystem, "/folder/new", S_IFREG | 0644, base)).ok());
  world.run_for(10s);
  CHECK(cluster.healthy());
  CHECK(!touched->empty());
  CHECK(touched->size() <= 3);
}

TEST_CASE_METHOD(FrozenFiles, "the verdict names a slow or hanging disk within 30 s, and no busy one", "[hard_disks]") {
  const auto [latency, headline] = GENERATE(
      table<Duration, std::string>({{15ms, "All is well"}, {600ms, "(/disk1) is slow"}, {60s, "(/disk1) hangs"}}));
  const auto verdict = [&] { return *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {}))->verdict; };
  world.run_for(20s);
  cluster.data(1).disk().set_latency(latency, latency, Serving::InTurn);
  for (const Time end = world.now() + 26s; world.now() < end; world.run_for(500ms)) REQUIRE(content("base") == base);
  CHECK_THAT(verdict().headline, Catch::EndsWith(headline));
  cluster.data(1).disk().set_latency(1ms, 1ms);
  world.run_for(3min);
  CHECK(verdict().is_well);
}

TEST_CASE_METHOD(FrozenFiles, "a dataserver that is slow to save new replica sets names its disk", "[hard_disks]") {
  const auto status = [&] { return *rpc::from_value<answers::ClusterStatus>(ask("ring.health", {})); };
  const auto change_sets = [&](Duration latency) {
    REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755, "")).ok());
    world.run_for(20s);
    cluster.data(1).disk().set_latency(latency, latency, Serving::InTurn);
    ask("ns.set_redundancy", {"/folder", 3, 0, 0});
  };
  SECTION("a save takes some seconds") {
    change_sets(1s);
    for (const Time end = world.now() + 20s; world.now() < end; world.run_for(200ms))
      REQUIRE_FALSE(status().slots.at(1).is_down());
    CHECK(status().slots.at(1).state == "up");
  }
  SECTION("the disk hangs") {
    change_sets(60s);
    world.run_for(4s);
    CHECK_FALSE(status().slots.at(1).is_down());
    world.run_for(20s);
    CHECK(status().slots.at(1).is_down());
    CHECK(status().verdict->headline == "Dataserver 1 runs, but it waits for its disk (/disk1)");
  }
  SECTION("it dies meanwhile") {
    change_sets(60s);
    world.run_for(4s);
    cluster.data(1).kill();
    // What it has said of its disk explains the silence of the next 4 s.
    world.run_for(6s);
    CHECK(status().verdict->headline == "Dataserver 1 does not answer");
    CHECK(status().slots.at(1).is_down());
    cluster.start(cluster.data(1));
  }
  cluster.data(1).disk().set_latency(1ms, 1ms);
  CHECK(world.run_until([&] { return cluster.healthy(); }, 5min));
}

TEST_CASE_METHOD(FrozenFiles, "a cold listing reads nothing on the metaserver's loop", "[hard_disks]") {
  constexpr std::size_t kNames = 600;
  REQUIRE(run(world, make_path(*filesystem, "/photos", S_IFDIR | 0755, "")).ok());
  for (std::size_t i = 0; i < kNames; ++i)
    REQUIRE(run(world, make_path(*filesystem, "/photos/" + std::to_string(i), S_IFREG | 0644, "")).ok());
  world.run_for(10s);
  REQUIRE(take("monday"));
  const InodeNumber folder = find(GENERATE("/photos", "/.snap/monday/photos"))->inode;
  (void)make_checkpoint();
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  const auto reader = mount(cluster.new_client());
  world.run_for(15s);  // the leader's jobs read what they need
  const SimKvFactory& stores = cluster.meta().kv();
  const std::uint64_t blocking_reads = stores.blocking_reads();
  const std::uint64_t loads = stores.loads();
  std::set<std::string> names;
  for (std::uint64_t cookie = 0;;) {
    const auto page = run(world, reader->read_directory(folder, cookie, 500));
    REQUIRE(page.ok());
    for (const protocol::Dentry& entry : page->entries) names.insert(entry.name);
    if (page->end) break;
    cookie = page->entries.back().cookie;
  }
  CHECK(names.size() == kNames);
  CHECK(stores.blocking_reads() == blocking_reads);
  CHECK(stores.loads() > loads);
}

TEST_CASE("writes go on without a slow disk, and it catches up", "[hard_disks]") {
  SmallFiles files(1, 3, {.copy_count = 3, .write_min = 2});
  SimWorld& world = files.world;
  Cluster& cluster = files.cluster;
  const client::HandleId handle = files.make("file");
  char content = 'a';
  const auto write_for = [&](Duration length) {
    for (const Time end = world.now() + length; world.now() < end; world.run_for(100ms)) {
      files.write(handle, content = content == 'z' ? 'a' : static_cast<char>(content + 1));
      REQUIRE(run(world, files.filesystem->fsync(handle, false)).ok());
    }
  };
  const auto health = [&] {
    const Result<rpc::Value> answer = run(world, rpc::call(cluster.new_client().env().network, cluster.meta_address(),
                                                           "ring.health", {}, world.now() + 20s));
    return *rpc::from_value<answers::ClusterStatus>(*answer);
  };
  const std::uint64_t first_list = cluster.lists().newest();
  cluster.data(1).disk().set_latency(120ms, 120ms);
  SECTION("unless all disks are slow") {
    cluster.data(0).disk().set_latency(110ms, 110ms);
    cluster.data(2).disk().set_latency(80ms, 80ms);
    write_for(70s);
    CHECK(cluster.lists().newest() == first_list);
  }
  SECTION("when its pause is over, or another holder dies") {
    write_for(50s);
    REQUIRE(cluster.lists().ranges_of(1).empty());
    const std::uint64_t list_without = cluster.lists().newest();
    write_for(35s);
    CHECK(cluster.lists().newest() == list_without);
    const answers::ClusterStatus status = health();
    CHECK(status.slots.at(1).state == "up");
    CHECK(status.verdict->headline == "The disk of dataserver 1 (/disk1) is slow");
    CHECK_THAT(status.verdict->findings.at(0).advice, Catch::StartsWith("Writes skip it"));
    CHECK(!cluster.store(1)->list_files(0, 1)->empty());
    if (GENERATE(false, true)) {
      cluster.data(2).kill();
      write_for(1s);
      CHECK(cluster.lists().ranges_of(2).empty());
      cluster.start(cluster.data(2));
    }
    REQUIRE(world.run_until([&] { return cluster.lists().ranges_of(1).size() == 3; }, 30s));
    world.run_for(2s);
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 30s));
    for (const Slot slot : {0U, 2U}) cluster.data(slot).kill();
    CHECK(files.read("file") == std::string(SmallFiles::kSize, content));
  }
}

/// Three copies with a write minimum of two, and a program that writes and syncs all the time.
struct HeldLoops : SmallFiles {
  explicit HeldLoops(std::uint64_t seed = 1) : SmallFiles(seed, 3, {.copy_count = 3, .write_min = 2}) {
    start_watchdogs(cluster, watchdogs);
    writer.spawn(keep_writing());
    world.run_for(2s);
  }
  Task<void> keep_writing() {
    for (;; ++written) {
      const std::string path = fmt::format("/{}", written);
      const std::string bytes(kSize, 'h');
      const Result<InodeNumber> made = co_await make_path(*filesystem, path, S_IFREG | 0644, bytes);
      CHECK(made.ok());
      co_await sleep_for(asker.loop, 200ms);
    }
  }
  Result<rpc::Value> call(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return run(world,
               rpc::call(asker.network, cluster.meta_address(), method, std::move(parameters), world.now() + 1min));
  }
  answers::ClusterStatus status(const std::string& method = "ring.status") {
    return *rpc::from_value<answers::ClusterStatus>(*call(method));
  }

  Env& asker = cluster.new_client().env();
  int written = 0;
  Scope watchdogs;
  Scope writer;
};

TEST_CASE("load on all disks causes no false death and costs no copy", "[hard_disks]") {
  HeldLoops held(GENERATE(range(1, 6)));
  SimRandom& random = held.world.random();
  const std::uint64_t first_list = held.cluster.lists().newest();
  for (Slot slot = 0; slot < 3; ++slot) held.cluster.data(slot).disk().set_latency(100ms, 300ms, Serving::InTurn);
  held.world.run_for(30s);
  const int before = held.written;
  for (int round = 0; round < 6; ++round) {
    // The filesystem's journal holds up an append.
    held.cluster.data(static_cast<Slot>(random.below(3))).loop().hold_for(2s + random.below(10) * 1s);
    for (const Time end = held.world.now() + 30s; held.world.now() < end; held.world.run_for(500ms))
      REQUIRE(std::ranges::none_of(held.status().slots, &answers::Dataserver::is_down));
  }
  CHECK(held.cluster.meta().log().contains("a dataserver is late"));
  CHECK(held.cluster.lists().newest() == first_list);
  CHECK(held.written > before + 6);
}

TEST_CASE_METHOD(HeldLoops, "a disk that holds up its loop is named, and writes go on without it", "[hard_disks]") {
  const bool are_others_slow = GENERATE(false, true);
  if (are_others_slow)
    for (const Slot slot : {0U, 2U}) cluster.data(slot).disk().set_latency(60ms, 60ms);
  world.run_for(30s);
  cluster.data(1).loop().hold_for(1min);
  world.run_for(5s);
  CHECK_FALSE(status().slots.at(1).is_down());
  CHECK(cluster.lists().ranges_of(1).empty() == !are_others_slow);
  const int before = written;
  world.run_for(22s);
  CHECK(status().slots.at(1).is_down());
  CHECK(cluster.lists().ranges_of(1).empty());
  CHECK(written > before);
  CHECK(status("ring.health").verdict->headline == "Dataserver 1 runs, but it waits for its disk (/disk1)");
  CHECK(world.run_until([&] { return cluster.healthy(); }, 3min));
}

TEST_CASE_METHOD(HeldLoops, "a late holder does not count towards the write minimum", "[hard_disks]") {
  cluster.data(0).disk().set_latency(60ms, 60ms);
  world.run_for(30s);
  cluster.data(1).loop().hold_for(5min);
  world.run_for(4s);
  cluster.data(2).kill();
  world.run_for(5s);
  cluster.start(cluster.data(2));
  const int before = written;
  CHECK(world.run_until([&] { return written > before; }, 40s));
}

TEST_CASE_METHOD(HeldLoops, "a dataserver that says nothing of its disk is down", "[hard_disks]") {
  watchdogs.cancel_all();
  cluster.data(1).loop().hold_for(1min);
  world.run_for(1s);
  CHECK(call("ring.waits_for_disk", {"another filesystem", 1, "it waits"}).code() == ErrorCode::InvalidArgument);
  const std::string own = to_string(cluster.store(0)->superblock().cluster);
  CHECK(call("ring.waits_for_disk", {own, 3, "it waits"}).code() == ErrorCode::InvalidArgument);
  world.run_for(3s);
  CHECK(status().slots.at(1).is_down());
}

/// Three metaservers, and a folder "/old" with many files.
struct ColdGroup {
  static constexpr std::size_t kNames = 300;

  ColdGroup() {
    cluster.start_all();
    mount();
    REQUIRE(run(world, make_path(*filesystem, "/old", S_IFDIR | 0755)).ok());
    for (std::size_t i = 0; i < kNames; ++i)
      REQUIRE(run(world, make_path(*filesystem, "/old/" + std::to_string(i), S_IFREG | 0644, "", false)).ok());
  }
  void mount() {
    SimProcess& machine = cluster.new_client();
    filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  }
  protocol::FolderReply ask(protocol::FolderOperation operation) {
    const Result<protocol::FolderReply> reply =
        run(world, filesystem->ask_folder(folder_request(std::move(operation))));
    REQUIRE(reply.ok());
    return *reply;
  }
  void remove_all() { REQUIRE(run(world, remove_path(*filesystem, "/old")).ok()); }
  std::size_t leader() {
    std::size_t member = 0;
    const auto serves = [&] { return cluster.meta_host(member = (member + 1) % 3)->server().is_serving(); };
    REQUIRE(world.run_until(serves, 60s));
    return member;
  }
  Result<rpc::Value> attempt(const std::string& method, std::vector<rpc::Value> parameters) {
    const Address address = cluster.meta_address(leader());
    return run(world, rpc::call(cluster.new_client().env().network, address, method, std::move(parameters),
                                world.now() + 20s));
  }
  rpc::Value call(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    const Result<rpc::Value> answer = attempt(method, std::move(parameters));
    REQUIRE(answer.ok());
    return *answer;
  }
  answers::ClusterStatus status() {
    const Result<answers::ClusterStatus> found = run(world, cluster.meta_host(leader())->server().status());
    REQUIRE(found.ok());
    return *found;
  }
  std::uint64_t blocking_reads() {
    std::uint64_t count = 0;
    for (std::size_t member = 0; member < 3; ++member) count += cluster.meta(member).kv().blocking_reads();
    return count;
  }
  /// All start again, on hard disks, with nothing in memory.
  void chill() {
    world.run_for(10s);
    run(world, filesystem->unmount(world.now() + 5s));
    for (std::size_t member = 0; member < 3; ++member) {
      cluster.start(cluster.meta(member));
      cluster.meta(member).disk().set_latency(8ms, 8ms, Serving::InTurn);
    }
    mount();
    world.run_for(5s);
    epoch = status().epoch;
    reads_before = blocking_reads();
  }
  /// Single records may be read on the loop. One for each name may not.
  void check_calm() {
    world.run_for(20s);
    CHECK(status().epoch == epoch);
    CHECK(blocking_reads() - reads_before < kNames / 10);
  }

  SimWorld world{1};
  Cluster cluster{world, 3, 3};
  std::unique_ptr<client::Filesystem> filesystem;
  std::uint64_t epoch = 0;
  std::uint64_t reads_before = 0;
};

TEST_CASE_METHOD(ColdGroup, "commands and jobs wait for no disk on a metaserver's loop", "[hard_disks]") {
  SECTION("rm -r") {
    chill();
    remove_all();
  }
  SECTION("the trash is emptied") {
    ask(folder_op::Set{{.trash = Duration(1h).count()}});
    remove_all();
    chill();
    ask(folder_op::EmptyTrash{});
    CHECK(ask(folder_op::ListTrash{}).entries.empty());
  }
  SECTION("the trash expires") {
    ask(folder_op::Set{{.trash = Duration(40s).count()}});
    remove_all();
    chill();
    world.run_for(60s);
    CHECK(ask(folder_op::ListTrash{}).entries.empty());
  }
  SECTION("a snapshot is compared and deleted") {
    ask(folder_op::CreateSnapshot{"monday"});
    remove_all();
    chill();
    CHECK(!ask(folder_op::CompareSnapshots{"monday", ""}).changes.empty());
    ask(folder_op::DeleteSnapshot{"monday"});
  }
  check_calm();
  CHECK(status().inodes < kNames / 10);
}

TEST_CASE_METHOD(ColdGroup, "many files are deleted in steps, so that other changes come between", "[hard_disks]") {
  ask(folder_op::Set{{.trash = Duration(1h).count()}});
  remove_all();
  chill();
  // Only the mount keeps them now, so all are free at once when it ends.
  ask(folder_op::EmptyTrash{});
  auto left = status().inodes;
  REQUIRE(left > kNames);
  run(world, filesystem->unmount(world.now() + 5s));
  for (const Time end = world.now() + 20s; left > kNames / 10 && world.now() < end; world.run_for(4ms)) {
    const auto before = std::exchange(left, status().inodes);
    REQUIRE(before - left < kNames / 2);
  }
  CHECK(left <= kNames / 10);
}

TEST_CASE_METHOD(ColdGroup, "walks wait for no disk on a metaserver's loop", "[hard_disks]") {
  SECTION("the census of a new leader") {
    chill();
    world.run_for(80s);
    CHECK(rpc::from_value<answers::CensusStatus>(call("census.status"))->inodes > kNames);
  }
  SECTION("an export") {
    chill();
    const rpc::Value piece = call("checkpoint.read", {call("checkpoint.export"), 0});
    CHECK(piece.get<rpc::Struct>()->at("bytes").get<rpc::Bytes>()->bytes.size() > 50 * kNames);
  }
  SECTION("ns.list") {
    chill();
    CHECK(call("ns.list", {"/old"}).get<rpc::Array>()->size() == kNames);
  }
  SECTION("what a loss would hit") {
    chill();
    call("ns.loss", {rpc::Value(rpc::Array{0, 1})});
  }
  SECTION("what a loss has hit") {
    ask(folder_op::Set{{.trash = Duration(1h).count()}});
    remove_all();
    chill();
    for (const Slot slot : {0U, 1U}) cluster.data(slot).kill();
    world.run_for(5s);
    call(GENERATE("ring.health", "ns.damaged_trash"));
  }
  SECTION("a drain to fewer servers than copies") {
    REQUIRE(run(world, make_path(*filesystem, "/last", S_IFDIR | 0755)).ok());
    call("ns.set_redundancy", {"/last", 3, 0, 0});
    chill();
    const Result<rpc::Value> drained = attempt("ring.drain_server", {2});
    REQUIRE(!drained.ok());
    CHECK_THAT(drained.error().message, Catch::Contains("/last/ needs 3"));
  }
  SECTION("a schedule") {
    for (std::size_t i = 0; i < kNames / 2; ++i) ask(folder_op::CreateSnapshot{std::to_string(i)});
    ask(folder_op::ScheduleSnapshots{{.hourly = 1}});
    const std::uint64_t before_start = blocking_reads();
    chill();
    // A start reads single records, on each member.
    CHECK(reads_before - before_start < kNames / 3);
  }
  check_calm();
}

TEST_CASE_METHOD(FrozenFiles, "a restore waits for no disk on the metaserver's loop", "[hard_disks]") {
  constexpr std::size_t kNames = 200;
  ask_folder(folder_request(folder_op::Set{{.trash = Duration(1h).count()}}));
  for (std::size_t i = 0; i < 2 * kNames; ++i)
    REQUIRE(run(world, make_path(*filesystem, "/" + std::to_string(i), S_IFREG | 0644, "x")).ok());
  for (std::size_t i = 0; i < kNames; ++i) remove(std::to_string(i));
  world.run_for(10s);
  const std::string checkpoint = make_checkpoint();
  restore(checkpoint);
  CHECK(cluster.meta().kv().blocking_reads() < kNames / 2);
}

TEST_CASE("a cold view has the entries of its moment, and loads each span once", "[hard_disks]") {
  constexpr int kKeys = 5000;
  const auto key_of = [](int number) { return std::to_string(10'000 + number); };
  SimWorld world(1);
  SimKvFactory& stores = world.process("p").kv();
  std::unique_ptr<Kv> kv = std::move(*stores.open("state"));
  KvBatch batch;
  for (int i = 0; i < kKeys; ++i) batch.put(key_of(i), "old");
  REQUIRE(kv->apply(batch).ok());
  REQUIRE(run(world, kv->checkpoint()).ok());
  kv.reset();
  kv = std::move(*stores.open("state"));
  metaserver::ColdView view(*kv, kv->view());
  batch.clear();
  for (int i = 0; i < 600; ++i) {
    batch.put(key_of(500) + key_of(i), "new");
    batch.put(key_of(1000 + i), "new");
    batch.remove(key_of(2000 + i));
    batch.remove(key_of(kKeys - i));
  }
  REQUIRE(kv->apply(batch).ok());
  std::string next_key;
  for (int i = 0; i < kKeys;) {
    const Result<protocol::StatePiece> piece = run(world, view.read_piece(next_key, 800));
    // A piece that is read again must be the same, whatever was loaded.
    REQUIRE(piece->size() == 100);
    for (const protocol::StateEntry& entry : *piece) REQUIRE(entry.key + entry.value == key_of(i++) + "old");
  }
  CHECK(next_key.empty());
  CHECK(stores.blocking_reads() == 0);
  CHECK(stores.loads() <= kKeys / 256);
}

}  // namespace mendfs::sim::hard_disks_test
