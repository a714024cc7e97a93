// All metaservers lose their disks, and the dataservers have the metadata (docs/decisions/0039-rescue-copies.md).
#include "answers/rescue.h"

#include <sys/stat.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "answers/cluster_status.h"
#include "base/release.h"
#include "client/base/prepared_write.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/known_cuts.h"
#include "protocol/control/rescue.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/operator.h"
#include "tests/sim/seeds/restore_drill.h"

namespace mendfs::sim::rescue_test {

using Catch::Contains;
using Names = std::set<std::string>;
using Seats = std::vector<Cluster::Seat>;
constexpr Duration kPromised = 3s;

struct Lab {
  explicit Lab(const Seats& seats = Seats(3), std::size_t members = 1) : world(1), cluster(world, seats, members, {}) {
    cluster.hold_after_restore(2min);
    cluster.start_all();
    mount();
    put("/first");
    world.run_for(kPromised);
  }

  void mount() {
    SimProcess& machine = cluster.new_client();
    filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  }
  /// A file has its path as its bytes.
  void put(const std::string& path) {
    REQUIRE(run(world, make_path(*filesystem, path, S_IFREG | 0644, path)).ok());
    synced_at[path] = world.now();
  }
  void keep_putting(Duration length) {
    for (const Time end = world.now() + length; world.now() < end; world.run_for(100ms))
      put("/" + std::to_string(synced_at.size()));
  }
  bool has(const std::string& path) {
    const Result<protocol::Attributes> found = run(world, find_path(*filesystem, path));
    if (!found.ok()) return false;
    const Result<std::string> bytes = run(world, content_of_inode(*filesystem, found->inode));
    return bytes.ok() && *bytes == path;
  }

  Network& network() { return world.process("operator").env().network; }
  Result<rpc::Value> ask(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return run(world, rpc::call(network(), cluster.meta_address(), method, std::move(parameters), world.now() + 20s));
  }
  answers::ClusterStatus status() { return *rpc::from_answer<answers::ClusterStatus>(ask("ring.health")); }
  std::string all_advice() {
    std::string text;
    const answers::ClusterStatus told = status();
    for (const answers::Finding& finding : told.verdict->findings) text += finding.advice;
    return text;
  }
  static std::string copy_named_in(const std::string& text) { return text.substr(text.find("--copy ") + 7, 16); }
  void refuse_copies(Slot slot) {
    cluster.data(slot).disk().set_fault([](DiskOperation operation, const std::string& name) -> std::optional<Error> {
      if (operation == DiskOperation::Write && name.starts_with("metadata/")) return Error{ErrorCode::NoSpace, "full"};
      return std::nullopt;
    });
  }
  /// The metadata grows by more than 1 MiB.
  void grow() {
    for (int i = 0; i < 300; ++i)
      REQUIRE(
          run(world, make_path(*filesystem, "/link" + std::to_string(i), S_IFLNK | 0777, std::string(4000, 'x'))).ok());
  }
  answers::RescueProgress progress() {
    return *rpc::from_answer<answers::RescueProgress>(ask("checkpoint.rescue_status"));
  }
  Names files_on(Slot slot, const std::string& ending) {
    Names found;
    for (const std::string& name : cluster.data(slot).disk().file_names())
      if (name.starts_with("metadata/") && name.ends_with(ending)) found.insert(name);
    return found;
  }
  Names all_files(const std::string& ending) {
    Names found;
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) found.merge(files_on(slot, ending));
    return found;
  }
  bool has_all(const Names& exports) { return std::ranges::includes(all_files(".export"), exports); }
  void rot(Slot slot, const std::string& ending, std::uint64_t offset = 200) {
    REQUIRE(cluster.data(slot).disk().flip_bit(*files_on(slot, ending).begin(), offset, 1));
  }

  /// A blank metaserver runs afterwards.
  void lose_metadata() {
    filesystem.reset();
    lost_at = world.now();
    for (std::size_t member = 0; member < cluster.member_count(); ++member) {
      cluster.meta(member).kill();
      cluster.meta(member).wipe();
    }
    cluster.start(cluster.meta());
    world.run_for(1ms);
  }
  void cut_power_of_dataservers() {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
      cluster.data(slot).power_cut();
      cluster.start(cluster.data(slot));
    }
  }
  Result<rpc::Value> begin_rescue(WallTime until = INT64_MAX, const std::string& copy = "") {
    world.run_for(2s);
    const rpc::Array named{rpc::Value(to_string(cluster.data_address(0)))};
    return ask("checkpoint.rescue", {rpc::Value(named), rpc::Value(std::to_string(until)), rpc::Value(copy)});
  }
  void start_anew() {
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->server().is_serving(); }, 60s));
    mount();
  }
  /// What was promised and is missing.
  Names missing() {
    Names paths;
    for (const auto& [path, time] : synced_at)
      if (time + kPromised <= lost_at && !has(path)) paths.insert(path);
    return paths;
  }
  Names missing_after_rescue(WallTime until = INT64_MAX, const std::string& copy = "") {
    lose_metadata();
    cut_power_of_dataservers();
    REQUIRE(begin_rescue(until, copy).ok());
    start_anew();
    return missing();
  }

  SimWorld world;
  Cluster cluster;
  std::unique_ptr<client::Filesystem> filesystem;
  std::map<std::string, Time> synced_at;
  Time lost_at{};
};

TEST_CASE_METHOD(Lab, "what was synced 3 s before is rescued, also right after a rescue", "[rescue]") {
  CHECK(missing_after_rescue() == Names());
  keep_putting(5s);
  cluster.move_meta();
  CHECK(missing_after_rescue() == Names());
}

TEST_CASE_METHOD(Lab, "a metaserver that is stopped leaves nothing out of the rescue copies", "[rescue]") {
  put("/last");
  run(world, cluster.meta_host()->server().stop());
  cluster.meta().kill();
  world.run_for(kPromised);
  CHECK(missing_after_rescue() == Names());
}

TEST_CASE_METHOD(Lab, "a fence that a dataserver has missed counts as enforced only after the rescue", "[rescue]") {
  const auto knows_fence = [&](Slot slot) { return cluster.store(slot)->superblock().fence_number == 1; };
  const auto is_enforced = [&] { return cluster.meta_host()->server().fence_enforced(1); };
  cluster.data(1).kill();
  filesystem.reset();
  REQUIRE(world.run_until([&] { return knows_fence(0); }, 60s));
  world.run_for(kPromised);
  lose_metadata();
  cluster.start(cluster.data(1));
  world.run_for(1s);
  REQUIRE(cluster.meta_host()->server().is_serving());
  REQUIRE_FALSE(knows_fence(1));
  CHECK_FALSE(is_enforced());

  REQUIRE(begin_rescue().ok());
  start_anew();
  CHECK(world.run_until(is_enforced, 60s));
  CHECK(knows_fence(1));
}

TEST_CASE("a mount that stays forgets the replica sets that only it has heard of", "[rescue]") {
  Lab lab(Seats(4));
  const std::uint64_t heard = lab.cluster.lists().newest();
  const auto is_mount_ahead = [&] { return lab.filesystem->lists()->newest() > heard; };
  REQUIRE(lab.ask("ring.drain_server", {rpc::Value(3)}).ok());
  for (Slot slot = 0; slot < 4; ++slot) lab.cluster.data(slot).kill();
  REQUIRE(lab.world.run_until(is_mount_ahead, 10s));
  const std::unique_ptr<client::Filesystem> staying = std::move(lab.filesystem);
  const std::uint64_t lost = staying->lists()->newest();
  lab.lose_metadata();
  lab.cluster.start_all();
  REQUIRE(lab.begin_rescue().ok());
  lab.start_anew();
  REQUIRE(lab.cluster.lists().above(heard).empty());

  REQUIRE(lab.world.run_until([&] { return staying->lists()->newest() != lost; }, 10s));
  for (const auto& [range, list] : lab.filesystem->lists()->lists()) CHECK(*staying->lists()->find(range) == list);
  CHECK(run(lab.world, make_path(*staying, "/after", S_IFREG | 0644, "/after")).ok());
  CHECK(lab.has("/after"));
}

Task<void> write_and_sync(client::Filesystem* filesystem, client::HandleId handle, std::string text, bool* is_synced) {
  auto prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(text)), client::block_size_of(handle));
  const auto written = co_await filesystem->write(handle, std::move(prepared));
  const Result<void> synced = co_await filesystem->fsync(handle, false);
  *is_synced = written.ok() && synced.ok();
}

Task<void> read_first_byte(client::Filesystem* filesystem, client::HandleId handle) {
  (void)co_await filesystem->read(handle, 0, 1);
}

/// A second mount stays through a rescue, and has a request for "/first" waiting.
struct Staying : Lab {
  using Lab::Lab;
  void open() {
    client::OpenFlags flags;
    flags.write = true;
    handle = run(world, staying->open_found(inode, flags))->handle;
  }
  void take_snapshot() {
    REQUIRE(run(world, filesystem->ask_folder(folder_request(folder_op::CreateSnapshot{"s"}))).ok());
  }
  void truncate() {
    protocol::SetAttributesRequest cut;
    cut.inode = inode;
    cut.size = 1;
    REQUIRE(run(world, staying->set_attributes(cut)).ok());
  }
  void kill_dataservers() {
    world.run_for(kPromised);
    for (Slot slot = 0; slot < 3; ++slot) {
      cluster.data(slot).kill();
      world.network().block_both_ways(machine.id(), cluster.data(slot).id());
    }
  }
  void write_and_rescue() {
    world.run_for(1s);
    waiting.spawn(write_and_sync(staying.get(), handle, "/later", &is_synced));
    rescue();
  }
  void rescue() {
    world.run_for(1s);
    lose_metadata();
    world.network().block_both_ways(machine.id(), cluster.meta().id());
    cluster.start_all();
    REQUIRE(begin_rescue().ok());
    start_anew();
  }
  /// The dataservers hear from the mount before it hears of the restore.
  void return_to_dataservers() {
    world.network().heal_all();
    world.network().block_both_ways(machine.id(), cluster.meta().id());
  }
  void end_write() {
    world.run_for(3s);
    world.network().heal_all();
    REQUIRE(world.run_until([&] { return is_synced; }, 60s));
  }
  std::string content_of(const std::string& path) {
    return *run(world, content_of_inode(*filesystem, run(world, find_path(*filesystem, path))->inode));
  }

  SimProcess& machine = cluster.new_client();
  std::unique_ptr<client::Filesystem> staying =
      run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
  InodeNumber inode = run(world, find_path(*staying, "/first"))->inode;
  client::HandleId handle = 0;
  bool is_synced = false;
  Scope waiting;
};

TEST_CASE_METHOD(Staying, "a write that waits through a rescue goes to no layer or cut that was lost", "[rescue]") {
  const std::string lost = GENERATE("snapshot", "truncate");
  const std::string then = GENERATE("nothing", "accept");
  CAPTURE(lost, then);
  open();
  run(world, write_and_sync(staying.get(), handle, "/older", &is_synced));
  REQUIRE(std::exchange(is_synced, false));
  kill_dataservers();
  if (lost == "snapshot") take_snapshot();
  if (lost == "truncate") truncate();
  write_and_rescue();
  if (then == "accept") REQUIRE(ask("checkpoint.accept").ok());
  world.run_for(1s);
  return_to_dataservers();
  end_write();
  CHECK(content_of("/first") == "/later");
}

TEST_CASE_METHOD(Staying, "a write that waits through a rescue changes no snapshot", "[rescue]") {
  take_snapshot();
  kill_dataservers();
  open();
  write_and_rescue();
  return_to_dataservers();
  end_write();
  CHECK(content_of("/first") == "/later");
  CHECK(content_of("/.snap/s/first") == "/first");
}

TEST_CASE_METHOD(Staying, "a dataserver that has just started records no cut that a rescue has lost", "[rescue]") {
  open();
  kill_dataservers();
  truncate();
  waiting.spawn(read_first_byte(staying.get(), handle));
  rescue();
  return_to_dataservers();
  for (Slot slot = 0; slot < 3; ++slot) {
    cluster.start(cluster.data(slot));
    world.network().block_both_ways(cluster.meta().id(), cluster.data(slot).id());
  }
  world.run_for(5s);
  world.network().heal_all();
  CHECK(content_of("/first") == "/first");
}

TEST_CASE_METHOD(Staying, "a dataserver that has answered a rescue records no cut that it has lost", "[rescue]") {
  // One call to each dataserver is lost, one more arrives, and then the mount's read does. If the lost one is the first
  // heartbeat, the old metaserver's grant still holds.
  const int lost_call = GENERATE(range(1, 11));
  CAPTURE(lost_call);
  SimNetwork& net = world.network();
  const ProcessId meta = cluster.meta().id();
  open();
  world.run_for(kPromised);
  for (Slot slot = 0; slot < 3; ++slot) {
    net.block_both_ways(machine.id(), cluster.data(slot).id());
    net.block(meta, cluster.data(slot).id());
  }
  truncate();
  waiting.spawn(read_first_byte(staying.get(), handle));
  lose_metadata();
  net.block_both_ways(machine.id(), meta);
  for (Slot slot = 0; slot < 3; ++slot) net.unblock(meta, cluster.data(slot).id());
  REQUIRE(begin_rescue().ok());
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start(cluster.meta());
  std::map<ProcessId, int> calls;
  net.set_delivery_hook([&](ProcessId from, ProcessId to) {
    if (from != meta) return;
    const int call = ++calls[to];
    if (call == lost_call || call > lost_call + 1) net.block(meta, to);
    if (call == lost_call) cluster.meta().loop().post([&net, meta, to] { net.unblock(meta, to); });
    if (call != lost_call + 1) return;
    net.unblock(machine.id(), to);
    net.unblock(to, machine.id());
  });
  world.run_for(8s);
  net.set_delivery_hook({});
  net.heal_all();
  REQUIRE(world.run_until([&] { return cluster.meta_host()->server().is_serving(); }, 60s));
  mount();
  // A cut that came before the rescue's question is in the metadata.
  const CutList known = run(world, find_path(*filesystem, "/first"))->cuts;
  for (Slot slot = 0; slot < 3; ++slot) CHECK(cluster.store(slot)->cuts(inode)->cuts.number() <= known.number());
  CHECK(content_of("/first") == (known.number() == 0 ? "/first" : "/"));
}

TEST_CASE("a write is not lost that waits at a primary which a recovery has missed", "[rescue]") {
  Staying lab(Seats(3), 3);
  Cluster& cluster = lab.cluster;
  SimWorld& world = lab.world;
  const auto serves = [&] { return cluster.meta_host()->server().is_serving(); };
  // The first member is to survive, and to lag.
  cluster.meta().kill();
  world.run_for(5s);
  cluster.start(cluster.meta());
  world.run_for(15s);
  lab.open();
  const Layout layout = run(world, find_path(*lab.filesystem, "/first"))->layout;
  const Slot primary = cluster.lists().find(range_of(0, layout))->primary();
  std::vector<ProcessId> survivors{cluster.meta().id()};
  for (Slot slot = 0; slot < 3; ++slot)
    if (slot != primary) survivors.push_back(cluster.data(slot).id());
  for (const ProcessId survivor : survivors)
    for (SimProcess* other : {&cluster.meta(1), &cluster.meta(2), &cluster.data(primary), &lab.machine})
      world.network().block_both_ways(survivor, other->id());
  lab.take_snapshot();
  lab.waiting.spawn(write_and_sync(lab.staying.get(), lab.handle, "/later", &lab.is_synced));
  world.run_for(1s);
  REQUIRE(cluster.store(primary)->cuts(lab.inode)->cuts.number() == 1);

  lab.filesystem.reset();
  world.run_for(5s);
  REQUIRE(lab.ask("meta.recover", {rpc::Value(true)}).ok());
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start(cluster.meta());
  // The old leader grants writes to the primary as late as it can.
  REQUIRE(world.run_until([&] { return cluster.meta().log().contains("old metadata is accepted"); }, 60s));
  cluster.meta(1).kill();
  cluster.meta(2).kill();
  REQUIRE(world.run_until(serves, 60s));
  lab.mount();
  REQUIRE(run(world, find_path(*lab.filesystem, "/first"))->cuts.number() == 0);
  // That gives the file another top.
  REQUIRE(run(world, lab.filesystem->open_found(lab.inode, {.write = true})).ok());
  // The primary reaches its partner before it hears of the recovery.
  world.network().heal_all();
  for (Slot slot = 0; slot < 3; ++slot) world.network().block(cluster.meta().id(), cluster.data(slot).id());
  world.run_for(3s);
  world.network().heal_all();
  world.run_for(20s);

  // As the runbook says.
  cluster.meta().kill();
  cluster.meta().disk().put("restore", "-");
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return serves() && lab.is_synced; }, 60s));
  lab.mount();
  CHECK(lab.content_of("/first") == "/later");
  CHECK_FALSE(lab.machine.log().contains("session lapsed"));
}

TEST_CASE_METHOD(Lab, "a dataserver heeds no restore of a metaserver that it does not obey", "[rescue]") {
  for (Slot slot = 0; slot < 3; ++slot) {
    const store::Superblock& superblock = cluster.store(slot)->superblock();
    const protocol::KnownCutsRequest request{superblock.cluster, {}, superblock.leader.epoch + 10, Uuid{}};
    REQUIRE(run(world, protocol::call_control(network(), cluster.data_address(slot), request, world.now() + 1s)).ok());
  }
  const Time begun = world.now();
  put("/second");
  CHECK(world.now() - begun < 500ms);
}

/// The metadata goes back to a time before its first fence, while dataserver 1 is away.
struct LostFence : Lab {
  /// Only that dataserver hears of the fence.
  void lose_fence_known_to(Slot knower) {
    run(world, filesystem->unmount(world.now() + 5s));
    world.run_for(kPromised);
    cluster.meta().kill();
    const SimProcess::Backup backup = cluster.meta().back_up();
    cluster.start(cluster.meta());
    mount();
    put("/second");
    world.run_for(6s);
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      if (slot != knower) cluster.data(slot).kill();
    filesystem.reset();
    REQUIRE(world.run_until([&] { return fence_of(knower) == 1; }, 60s));
    world.run_for(1s);
    cluster.meta().kill();
    cluster.meta().put_back(backup);
    cluster.data(1).kill();
    for (const Slot slot : {0u, 2u}) cluster.start(cluster.data(slot));
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
    REQUIRE(ask("ring.accept_old_metadata").ok());
  }
  std::uint64_t fence_of(Slot slot) { return cluster.store(slot)->superblock().fence_number; }
};

TEST_CASE_METHOD(LostFence, "a fence that a restore has lost does not count as enforced", "[rescue]") {
  lose_fence_known_to(0);
  // Now dataserver 2 is silent too, and so no dataserver that lacks the fence has a grant.
  cluster.data(2).kill();
  world.run_for(timing::kFenceWait + 1s);
  CHECK_FALSE(cluster.meta_host()->server().fence_enforced(1));

  cluster.start(cluster.data(2));
  mount();
  filesystem.reset();
  CHECK(world.run_until([&] { return cluster.meta_host()->server().fence_enforced(2); }, 60s));
  CHECK(fence_of(2) == 2);
}

TEST_CASE_METHOD(LostFence, "a dataserver learns a fence whose number it knows from lost metadata", "[rescue]") {
  lose_fence_known_to(1);
  mount();
  filesystem.reset();
  REQUIRE(world.run_until([&] { return fence_of(0) == 1; }, 60s));
  const SessionId session = cluster.store(0)->superblock().fenced.back();

  // specification/restore.md: "When all dataservers are back, the administrator must restore the metadata as it is".
  cluster.start(cluster.data(1));
  cluster.meta().kill();
  cluster.meta().disk().put("restore", "-\n");
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  REQUIRE(cluster.meta_host()->server().fence_enforced(1));
  CHECK(std::ranges::count(cluster.store(1)->superblock().fenced, session) == 1);
}

TEST_CASE("a new leader continues the rescue copies", "[rescue]") {
  Lab lab(Seats(3), GENERATE(1, 3));
  const Names before = lab.all_files(".export");
  for (std::size_t member = 0; member < lab.cluster.member_count(); ++member) {
    // So many that the state is saved, and the log could be trimmed.
    for (int i = 0; i < 60; ++i) lab.put("/" + std::to_string(lab.synced_at.size()));
    lab.cluster.meta(member).power_cut();
    lab.cluster.start_all();
    lab.keep_putting(4s);
  }
  CHECK(lab.all_files(".export") == before);
  CHECK(lab.missing_after_rescue() == Names());
}

TEST_CASE("the old rescue copy gets all changes until a new one is whole", "[rescue]") {
  Lab lab(Seats(2, {0, 1u << 30}));
  // Dataserver 1 stays behind, so only one copy counts.
  lab.refuse_copies(1);
  const Names before = lab.files_on(0, ".export");
  lab.grow();
  REQUIRE(lab.world.run_until([&] { return !lab.files_on(0, ".part").empty(); }, 10s));
  SECTION("it is cut short") {
    lab.put("/meanwhile");
    // Each piece of the export takes long.
    for (const Time end = lab.world.now() + kPromised; lab.world.now() < end; lab.world.run_for(10ms)) {
      lab.cluster.data(0).loop().set_paused(true);
      lab.world.run_for(400ms);
      lab.cluster.data(0).loop().set_paused(false);
    }
    REQUIRE(lab.files_on(0, ".export") == before);
  }
  SECTION("it ends") {
    lab.keep_putting(5s);
    CHECK(lab.files_on(0, "").size() == 2);
    CHECK_FALSE(lab.has_all(before));
  }
  CHECK(lab.missing_after_rescue() == Names());
}

TEST_CASE_METHOD(Lab, "the rescue copy from before a wrong restore stays, and is the way back", "[rescue]") {
  const std::string checkpoint = *ask("checkpoint.create")->get<std::string>();
  REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + checkpoint).ok());
  put("/undone");
  world.run_for(kPromised);
  const Names good = all_files(".export");
  const WallTime before = cluster.meta().loop().wall_now();
  REQUIRE(ask("checkpoint.restore", {rpc::Value(checkpoint)}).ok());
  start_anew();
  put("/after");
  world.run_for(30s);
  REQUIRE(has_all(good));
  SECTION("the newest counts") { CHECK(missing_after_rescue() == Names{"/undone"}); }
  SECTION("status names it") { CHECK(missing_after_rescue(INT64_MAX, copy_named_in(all_advice())) == Names{"/after"}); }
  SECTION("no clock chooses between two histories") {
    lose_metadata();
    REQUIRE(begin_rescue(before).ok());
    world.run_for(10s);
    CHECK(progress().state == "failed");
    CHECK(good.contains("metadata/" + copy_named_in(progress().news) + ".export"));
  }
  SECTION("a drain waits for it") {
    Operator human(cluster);
    human.add(Seats(2));
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 20s));
    human.drain({0, 1, 2});
    world.run_for(50s);
    CHECK(has_all(good));
    CHECK_THAT(all_advice(), Contains("the last metadata backup from before a restore"));
    REQUIRE(ask("checkpoint.accept").ok());
    CHECK(world.run_until([&] { return !human.is_busy(); }, kSettlesWithin));
  }
  SECTION("until the restore is accepted") {
    REQUIRE(ask("checkpoint.accept").ok());
    world.run_for(5s);
    CHECK(all_files(".export").size() == 3);
    CHECK_FALSE(has_all(good));
  }
}

TEST_CASE_METHOD(Lab, "neither a blank nor an old metaserver replaces a rescue copy", "[rescue]") {
  world.run_for(30s);
  const SimProcess::Backup old = cluster.meta().back_up();
  REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755)).ok());
  world.run_for(kPromised);
  const Names good = all_files(".export");
  lose_metadata();
  protocol::DropRescueRequest drop{.start = {1, 2},
                                   .copy = std::stoull(files_on(0, ".log").begin()->substr(9), {}, 16)};
  CHECK(run(world, protocol::call_control(network(), cluster.data_address(0), drop, world.now() + 5s)).code() ==
        ErrorCode::Stale);
  world.run_for(10s);
  const bool is_noticed = GENERATE(true, false);
  if (!is_noticed) cut_power_of_dataservers();
  cluster.meta().kill();
  cluster.meta().put_back(old);
  cluster.start(cluster.meta());
  world.run_for(1min);
  REQUIRE(status().read_only.empty() != is_noticed);
  if (!is_noticed) CHECK_THAT(status().verdict->headline, Contains("changes that the current metadata lacks"));
  CHECK(has_all(good));
  world.run_for(2min);
  CHECK(has_all(good) == is_noticed);
}

/// The dataservers that have the copy with an undone change are drained.
struct Undone : Lab {
  explicit Undone(const std::vector<Slot>& drained = {0, 1, 2}) : human(cluster) {
    cluster.hold_after_restore(1h);
    world.run_for(30s);
    const SimProcess::Backup old = cluster.meta().back_up();
    REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755)).ok());
    world.run_for(kPromised);
    good = all_files(".export");
    filesystem.reset();
    cluster.meta().kill();
    cut_power_of_dataservers();
    cluster.meta().put_back(old);
    cluster.start_all();
    world.run_for(10s);
    human.add(Seats(2));
    REQUIRE(world.run_until([&] { return !human.is_busy(); }, 20s));
    human.drain(drained);
    world.run_for(1min);
  }
  void restore_present() {
    const std::string checkpoint = *ask("checkpoint.create")->get<std::string>();
    REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + checkpoint).ok());
    REQUIRE(ask("checkpoint.restore", {rpc::Value(checkpoint)}).ok());
    start_anew();
    world.run_for(5s);
  }
  bool drain_ends_by_accepting() { return ask("checkpoint.accept").ok() && drain_ends(); }
  bool drain_ends() {
    return world.run_until([&] { return std::ranges::count(cluster.store(3)->superblock().addresses, "") == 3; },
                           kSettlesWithin);
  }

  Operator human;
  Names good;
};

TEST_CASE_METHOD(Undone, "the copy from before an old directory is given up as status says", "[rescue]") {
  CHECK_THAT(all_advice(), Contains("cannot leave yet") && Contains("create a checkpoint, restore it, and accept") &&
                               !Contains("mend checkpoint accept"));
  restore_present();
  CHECK(drain_ends_by_accepting());
  world.run_for(5s);
  CHECK_THAT(all_advice(), !Contains("--copy"));
  for (Slot slot = 0; slot < 3; ++slot) CHECK(files_on(slot, "") == Names());
}

TEST_CASE_METHOD(Undone, "a drain waits for an undone rescue copy while its dataserver is silent", "[rescue]") {
  restore_present();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  world.run_for(1min);
  CHECK_THAT(all_advice(), Contains("the last metadata backup from before a restore"));
  SECTION("it comes back") {
    cluster.start_all();
    world.run_for(10s);
    CHECK(has_all(good));
  }
  SECTION("it is dead") { CHECK(drain_ends_by_accepting()); }
}

TEST_CASE_METHOD(Undone, "a drain waits for an undone rescue copy that is damaged", "[rescue]") {
  Operator scrubber(cluster);
  for (Slot slot = 0; slot < 3; ++slot) {
    // Each has at most one. What lies before this bit can still be restored.
    for (const std::string& log : files_on(slot, ".log")) {
      SimDisk& disk = cluster.data(slot).disk();
      REQUIRE(disk.flip_bit(log, disk.content(log)->size() - 20, 1));
      scrubber.scrub(slot);
    }
  }
  world.run_for(1min);
  REQUIRE_THAT(all_advice(), !Contains("--copy"));
  CHECK_THAT(all_advice(), Contains("cannot leave yet"));
  CHECK(has_all(good));
}

TEST_CASE_METHOD(Undone, "a dataserver that has left while silent keeps its rescue copy", "[rescue]") {
  const bool is_gate_closed = GENERATE(false, true);
  if (is_gate_closed) restore_present();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  cluster.start(cluster.meta());
  REQUIRE(drain_ends());
  cluster.start_all();
  world.run_for(1min);
  REQUIRE(has_all(good));
  CHECK(cluster.data(0).log().contains("still has a metadata backup"));
  Names kept = files_on(0, ".export");
  std::erase_if(kept, [&](const std::string& name) { return !good.contains(name); });
  CHECK(missing_after_rescue(INT64_MAX, kept.begin()->substr(9, 16)) == Names());
  CHECK(run(world, find_path(*filesystem, "/folder")).ok());
}

TEST_CASE_METHOD(Lab, "a dataserver that has left while silent deletes its backup once another is current",
                 "[rescue]") {
  cluster.data(0).kill();
  refuse_copies(1);
  refuse_copies(2);
  REQUIRE(run(world, make_path(*filesystem, "/late", S_IFDIR | 0755)).ok());
  world.run_for(10s);
  REQUIRE(ask("ring.drain_server", {rpc::Value(0)}).ok());
  REQUIRE(world.run_until([&] { return cluster.store(1)->superblock().addresses[0].empty(); }, kSettlesWithin));
  cluster.start(cluster.data(0));
  world.run_for(20s);
  CHECK(files_on(0, ".export").size() == 1);
  cluster.data(1).disk().set_fault({});
  CHECK(world.run_until([&] { return files_on(0, "").empty(); }, kSettlesWithin));
}

TEST_CASE("the leader deletes an undone rescue copy of a drained dataserver if another one stays", "[rescue]") {
  Undone lab(std::vector<Slot>{0});
  CHECK(lab.cluster.store(3)->superblock().addresses[0].empty());
  CHECK(lab.files_on(0, "") == Names());
  CHECK_THAT(lab.all_advice(), Contains("--copy"));
}

TEST_CASE_METHOD(Lab, "a drain keeps the only rescue copy with the last change", "[rescue]") {
  const std::string log = *files_on(0, ".log").begin();
  const std::optional<std::string> before = cluster.data(0).disk().content(log);
  for (const Slot slot : {Slot{1}, Slot{2}}) cluster.data(slot).disk().set_latency(8s, 8s);
  REQUIRE(run(world, make_path(*filesystem, "/late", S_IFDIR | 0755)).ok());
  REQUIRE(world.run_until([&] { return cluster.data(0).disk().content(log) != before; }, 2s));
  Operator human(cluster);
  human.drain(0);
  world.run_for(2500ms);
  CHECK(files_on(0, ".export").size() == 1);
}

TEST_CASE_METHOD(Lab, "no rescue copy has a change that a power cut takes back", "[rescue]") {
  const std::string log = *files_on(0, ".log").begin();
  const std::optional<std::string> before = cluster.data(0).disk().content(log);
  cluster.meta().disk().set_latency(10s, 10s);
  std::optional<Result<InodeNumber>> made;
  Scope scope;
  scope.spawn(detail::keep_result(make_path(*filesystem, "/folder", S_IFDIR | 0755), &made));
  world.run_for(kPromised);
  CHECK_FALSE(made.has_value());
  CHECK((cluster.data(0).disk().content(log) == before));
}

TEST_CASE_METHOD(Lab, "a rescue gets around damage", "[rescue]") {
  put("/second");
  world.run_for(kPromised);
  const std::string log = *files_on(2, ".log").begin();
  const std::string whole = *cluster.data(2).disk().content(log);
  rot(0, ".export");
  rot(1, ".log");
  SECTION("with another copy") { CHECK(missing_after_rescue() == Names()); }
  SECTION("behind a torn frame") {
    cluster.data(2).kill();
    cluster.data(2).disk().put(log, whole + whole.substr(0, 50));
    cluster.start_all();
    keep_putting(8s);
    CHECK(files_on(2, ".log") == Names{log});
    CHECK(missing_after_rescue() == Names());
  }
  SECTION("with the longest log") {
    put("/third");
    world.run_for(kPromised);
    rot(2, ".log", whole.size() + 20);
    CHECK(missing_after_rescue() == Names{"/third"});
  }
  SECTION("that the scrub has found") {
    rot(2, ".export");
    Operator human(cluster);
    const Names damaged = all_files(".export");
    for (Slot slot = 0; slot < 3; ++slot) human.scrub(slot);
    world.run_for(20s);
    for (const std::string& name : damaged) CHECK_FALSE(has_all({name}));
    CHECK(missing_after_rescue() == Names());
  }
  SECTION("but takes a far older state only on request") {
    world.run_for(11min);
    keep_putting(5s);
    rot(2, ".log", whole.size() + 20);
    lose_metadata();
    REQUIRE(begin_rescue().ok());
    world.run_for(10s);
    CHECK_THAT(progress().news, Contains("well before the newest"));
    REQUIRE(begin_rescue(INT64_MAX, copy_named_in(progress().news)).ok());
    start_anew();
    CHECK(has("/second"));
  }
  SECTION("or says that nothing is left") {
    rot(1, ".export");
    rot(2, ".export");
    lose_metadata();
    REQUIRE(begin_rescue().ok());
    world.run_for(10s);
    CHECK(progress().state == "failed");
    CHECK_THAT(progress().news, Contains("damaged") && Contains("Keep the directories"));
  }
}

TEST_CASE_METHOD(Lab, "a rescue waits for all dataservers, over a restart, and takes no old disk's copy", "[rescue]") {
  const SimProcess::Backup old = cluster.data(0).back_up();
  keep_putting(5s);
  lose_metadata();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  cluster.data(0).put_back(old);
  cluster.start(cluster.data(0));
  REQUIRE(begin_rescue().ok());
  cluster.meta().power_cut();
  cluster.start(cluster.meta());
  world.run_for(20s);
  CHECK_THAT(progress().news, Contains("dataserver 1 at") && Contains("must answer first"));
  cluster.move_data(2);
  cluster.start_all();
  start_anew();
  CHECK(missing() == Names());
}

TEST_CASE_METHOD(Lab, "no restore begins before its wish is durable", "[rescue]") {
  const std::string checkpoint = *ask("checkpoint.create")->get<std::string>();
  cluster.meta().kill();
  cluster.meta().disk().put("restore", checkpoint);
  const DiskOperation failing = GENERATE(DiskOperation::Sync, DiskOperation::SyncDirectory);
  cluster.meta().disk().set_fault([failing](DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (operation == failing) return Error{ErrorCode::Io, "no sync"};
    return std::nullopt;
  });
  cluster.start(cluster.meta());
  world.run_for(5s);
  CHECK_THAT(cluster.meta_host()->ended(), Contains("no sync"));
  CHECK_FALSE(cluster.meta().log().contains("is restored from"));
}

TEST_CASE_METHOD(Lab, "a fetched rescue copy is durable before a wish names it", "[rescue]") {
  lose_metadata();
  SimDisk& disk = cluster.meta().disk();
  disk.record_operations(true);
  REQUIRE(begin_rescue().ok());
  REQUIRE(world.run_until([&] { return disk.content("restore").has_value(); }, 60s));
  const std::vector<std::string> done = disk.take_operations();
  const auto made = std::ranges::find(done, "mkdir checkpoints");
  const auto named = std::find(made, done.end(), "rename restore.new restore");
  REQUIRE(named != done.end());
  CHECK(std::count(made, named, "sync_directory .") > 0);
  CHECK(std::count(made, named, "sync_directory checkpoints") > 0);
}

TEST_CASE("no rescue takes the place of a filesystem that has a leader", "[rescue]") {
  Lab lab(Seats(3), 3);
  CHECK_THAT(lab.begin_rescue().error().message, Contains("has a filesystem"));
  lab.cluster.meta().kill();
  lab.cluster.meta().wipe();
  lab.cluster.move_meta();
  lab.cluster.start(lab.cluster.meta());
  REQUIRE(lab.begin_rescue().ok());
  lab.world.run_for(15s);
  CHECK(lab.progress().state == "failed");
  CHECK_THAT(lab.progress().news, Contains("leads this filesystem"));
  CHECK_FALSE(lab.cluster.meta().disk().content("rescue"));
}

TEST_CASE("both of two hosts have a rescue copy, and a drained dataserver keeps none", "[rescue]") {
  Lab lab(Seats{{0}, {0}, {0}, {0}, {1}});
  const std::vector<Slot> chosen = lab.status().rescue->dataservers;
  REQUIRE(chosen.size() == 3);
  CHECK(chosen.back() == 4);
  CHECK(lab.all_files(".export").size() == 3);
  Operator human(lab.cluster);
  human.drain(chosen.front());
  REQUIRE(lab.world.run_until([&] { return !human.is_busy(); }, kSettlesWithin));
  lab.world.run_for(5s);
  CHECK(lab.files_on(chosen.front(), "") == Names());
  CHECK(lab.status().rescue->dataservers.size() == 3);
}

TEST_CASE_METHOD(Lab, "a drain waits while it would take the only current rescue copy", "[rescue]") {
  refuse_copies(1);
  refuse_copies(2);
  keep_putting(5s);
  Operator human(cluster);
  human.drain(0);
  world.run_for(1min);
  CHECK_THAT(all_advice(), Contains("the only current metadata backup"));
  const auto has_left = [&] { return cluster.store(1)->superblock().addresses[0].empty(); };
  SECTION("another one takes a copy") {
    cluster.data(0).disk().set_latency(200ms, 200ms);
    cluster.data(1).disk().set_fault({});
    CHECK(world.run_until(has_left, kSettlesWithin));
    cluster.data(0).power_cut();
    CHECK(files_on(0, "") == Names());
  }
  SECTION("its own falls behind, and is still the best") {
    refuse_copies(0);
    put("/late");
    world.run_for(kPromised);
    CHECK_FALSE(world.run_until(has_left, 1min));
    CHECK_THAT(all_advice(), Contains("holds the users' secret keys"));
    CHECK(missing_after_rescue() == Names{"/late"});
  }
}

TEST_CASE_METHOD(Lab, "a drain does not count on a rescue copy on the disk of the metaserver", "[rescue]") {
  cluster.data(1).disk().take_id_of(cluster.meta().disk());
  const bool has_safe_disk = GENERATE(true, false);
  if (!has_safe_disk) cluster.data(2).disk().take_id_of(cluster.meta().disk());
  cluster.start(cluster.data(1));
  cluster.start(cluster.data(2));
  refuse_copies(2);
  keep_putting(5s);
  Operator human(cluster);
  human.drain(0);
  world.run_for(1min);
  CHECK(files_on(0, ".export").size() == (has_safe_disk ? 1 : 0));
  if (has_safe_disk) CHECK_THAT(all_advice(), Contains("the only current metadata backup"));
}

TEST_CASE_METHOD(Lab, "a rescue up to a time reads one copy, also if its dataserver restarts", "[rescue]") {
  grow();
  world.run_for(kPromised);
  const WallTime until = cluster.meta().loop().wall_now();
  world.run_for(1s);
  put("/later");
  world.run_for(kPromised);
  lose_metadata();
  REQUIRE(begin_rescue(until).ok());
  REQUIRE(world.run_until([&] { return cluster.meta().log().contains("is being read,"); }, 10s));
  const std::string reading = progress().news;
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  world.run_for(20s);
  cluster.start_all();
  std::size_t others = 0;
  for (answers::RescueProgress now = progress(); now.state == "fetching"; now = progress())
    others += now.news != reading;
  CHECK(others == 0);
  start_anew();
  CHECK(missing() == Names{"/later"});
}

TEST_CASE("a new export without its log is better than an old rescue copy", "[rescue]") {
  Lab lab(Seats(2, {0, 1u << 30}));
  lab.refuse_copies(1);
  lab.put("/second");
  lab.grow();
  lab.world.run_for(10s);
  lab.cluster.data(0).disk().put(*lab.files_on(0, ".log").begin(), "");
  CHECK(lab.missing_after_rescue() == Names());
}

TEST_CASE("no export for a rescue copy goes on in vain", "[rescue]") {
  const Cluster::Seat seat{0, 64u << 20};
  Lab lab(Seats(4, seat));
  lab.grow();
  lab.world.run_for(10s);
  const std::vector<Slot> chosen = lab.status().rescue->dataservers;
  Slot other = 0;
  while (std::ranges::count(chosen, other) > 0) ++other;
  SimDisk& disk = lab.cluster.data(other).disk();
  lab.cluster.data(chosen.at(0)).kill();
  SECTION("if it cannot fit") {
    disk.set_capacity(disk.capacity() - lab.cluster.store(other)->space()->free_bytes + (100 << 10));
    lab.world.run_for(3s);
    CHECK_FALSE(lab.world.run_until([&] { return !lab.files_on(other, "").empty(); }, 20s));
  }
  SECTION("if the absent dataserver is back") {
    REQUIRE(lab.world.run_until([&] { return !lab.files_on(other, ".part").empty(); }, 10s));
    lab.cluster.start_all();
    for (int piece = 0; piece < 20; ++piece) {
      lab.cluster.data(other).loop().set_paused(true);
      lab.world.run_for(900ms);
      lab.cluster.data(other).loop().set_paused(false);
      CHECK_FALSE(lab.world.run_until([&] { return !lab.files_on(other, ".export").empty(); }, 15ms));
    }
    CHECK(lab.files_on(other, "") == Names());
  }
}

TEST_CASE("a full disk passes its rescue copy on, and the verdict says when none is left", "[rescue]") {
  const Cluster::Seat seat{0, 64u << 20};
  Lab lab(Seats(4, seat));
  const auto fill = [&](Slot slot) {
    lab.cluster.data(slot).disk().set_capacity(seat.reserve_size());
    REQUIRE(
        run(lab.world, make_path(*lab.filesystem, "/" + std::to_string(lab.world.now().count()), S_IFDIR | 0755)).ok());
    lab.world.run_for(6s);
  };
  const auto warning = [&] {
    const answers::ClusterStatus status = lab.status();
    for (const answers::Finding& finding : status.verdict->findings)
      if (finding.about == "rescue") return finding.advice;
    return std::string();
  };
  const Slot first = lab.status().rescue->dataservers.at(0);
  fill(first);
  const std::vector<Slot> chosen = lab.status().rescue->dataservers;
  CHECK(chosen.size() == 3);
  CHECK(std::ranges::count(chosen, first) == 0);
  CHECK_FALSE(lacks_room_for_rescue_copy(lab.status()));
  for (const Slot slot : chosen) fill(slot);
  lab.world.run_for(10min);
  CHECK_THAT(warning(), Contains("too little space"));
  CHECK(lacks_room_for_rescue_copy(lab.status()));
  for (Slot slot = 0; slot < 4; ++slot) lab.cluster.data(slot).disk().set_capacity(seat.disk_size);
  lab.world.run_for(10s);
  CHECK(warning().empty());
  CHECK(lab.all_files(".export").size() == 3);
}

TEST_CASE_METHOD(Lab, "the rescue copies of an idle filesystem wake no disk", "[rescue]") {
  world.run_for(2min);
  const std::uint64_t index = status().index;
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).disk().record_operations(true);
  world.run_for(20min);
  REQUIRE(status().index > index);
  CHECK(status().rescue->behind_seconds == 0);
  for (Slot slot = 0; slot < 3; ++slot)
    CHECK(cluster.data(slot).disk().take_operations() == std::vector<std::string>());
}

TEST_CASE_METHOD(Lab, "the verdict tells a dataserver that starts, or has another's disk, from a dead one",
                 "[rescue]") {
  SECTION("it starts") {
    cluster.data(1).disk().set_latency(20s, 20s);
    cluster.data(1).power_cut();
    cluster.start_all();
    world.run_for(5s);
    CHECK(status().verdict->headline == "Dataserver 1 is starting");
  }
  SECTION("it has another's disk") {
    Operator human(cluster);
    human.add();
    REQUIRE(world.run_until([&] { return !human.is_busy() && cluster.healthy(); }, kSettlesWithin));
    cluster.data(3).kill();
    cluster.data(3).put_back(cluster.data(2).back_up());
    cluster.start_all();
    world.run_for(5s);
    CHECK_THAT(status().verdict->headline, Contains("Dataserver 3 runs with the wrong disk"));
  }
}

}  // namespace mendfs::sim::rescue_test
