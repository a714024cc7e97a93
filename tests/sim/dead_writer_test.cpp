// A mount dies, or loses its session, with bytes whose size it has not reported: how long the file is afterwards.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/small_files.h"
#include "tests/sim/seeds/meta_operator.h"

namespace mendfs::sim {
namespace {

constexpr std::uint32_t kServers = 6;
constexpr std::size_t kRecordSize = 5000;

std::string record(char letter, std::size_t size = kRecordSize) { return std::string(size, letter); }

/// The writer is the mount of SmallFiles.
struct DeadWriter : SmallFiles {
  DeadWriter() : SmallFiles(1, kServers), machine(cluster.new_client()) {
    filesystem = mount(machine);
    handle = make("file");
  }

  void put(client::Filesystem& writer, client::HandleId to, std::optional<std::uint64_t> offset,
           const std::string& bytes) {
    client::WriteFlags flags;
    flags.append = !offset;
    auto prepared = client::prepare_write(offset.value_or(0), Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    const auto written = run(world, writer.write(to, std::move(prepared), flags));
    REQUIRE(written.ok());
  }
  void write_at(std::uint64_t offset, const std::string& bytes) { put(*filesystem, handle, offset, bytes); }
  void append(const std::string& bytes) { put(*filesystem, handle, std::nullopt, bytes); }
  Result<void> sync() { return run(world, filesystem->fsync(handle, false)); }

  /// Nothing that the writer sends there arrives, now or later.
  void cut_off(SimProcess& server) { world.network().block_both_ways(machine.id(), server.id()); }
  void lose_session() { lose_session_of(machine); }
  void lose_session_of(SimProcess& writer) {
    world.network().block_both_ways(writer.id(), cluster.meta().id());
    world.run_for(10ms);
    for (Slot slot = 0; slot < kServers; ++slot) world.network().block_both_ways(writer.id(), cluster.data(slot).id());
    const Time now = world.now();
    REQUIRE(world.run_until([&] { return cluster.is_recovered(writer.name(), now); }, 60s));
  }

  /// By another mount.
  std::string content(const std::string& appended = "", std::uint64_t grown_to = 0) {
    const auto other = mount(cluster.new_client());
    client::OpenFlags flags;
    flags.write = true;
    const InodeNumber inode = run(world, other->lookup(kRootInode, "file"))->inode;
    const client::HandleId opened = run(world, other->open(inode, flags))->handle;
    if (!appended.empty()) put(*other, opened, std::nullopt, appended);
    if (grown_to > 0) REQUIRE(run(world, other->allocate(opened, client::AllocateMode::Extend, 0, grown_to)).ok());
    REQUIRE(run(world, other->fsync(opened, false)).ok());
    const Result<Buffer> bytes = run(world, other->read(opened, 0, 1U << 20));
    REQUIRE(bytes.ok());
    other->release(opened);
    run(world, other->unmount(world.now() + 5s));
    return std::string(text_of(bytes->view()));
  }

  SimProcess& machine;
  client::HandleId handle = 0;
};

}  // namespace

TEST_CASE("an append of which a part did not arrive is absent", "[dead_writer]") {
  // Each is the primary of another part: the first, one in the middle, or the last.
  const Slot away = GENERATE(range(0U, kServers));
  const std::size_t size = GENERATE(std::size_t{kRecordSize}, 5 * std::size_t{kBlockSizeDefault});
  DeadWriter scenario;
  scenario.append(record('a'));
  REQUIRE(scenario.sync().ok());
  scenario.world.run_for(timing::kPromiseUsed);
  scenario.cut_off(scenario.cluster.data(away));
  scenario.append(record('b', size));
  scenario.lose_session();
  CHECK(scenario.content("c", 3 * kRecordSize) == record('a') + "c" + record('\0', 2 * kRecordSize - 1));
}

TEST_CASE("an append that has arrived is found, though its size was not reported", "[dead_writer]") {
  DeadWriter scenario;
  scenario.append(record('a'));
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(scenario.cluster.meta());
  scenario.append(record('b'));
  scenario.lose_session();
  CHECK(scenario.content("c") == record('a') + record('b') + "c");
}

TEST_CASE("a mount that comes back is told that its last append was not kept", "[dead_writer]") {
  DeadWriter scenario;
  scenario.append(record('a', 1024));
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(scenario.cluster.meta());
  scenario.append(record('b', 1024));
  scenario.lose_session();
  scenario.world.network().heal_all();
  scenario.world.run_for(15s);
  CHECK(scenario.sync().code() == ErrorCode::Io);
  CHECK(scenario.content() == record('a', 1024));
}

TEST_CASE("a size ends before a part that did not arrive, until the writer comes back with it", "[dead_writer]") {
  const Slot away = GENERATE(range(0U, kServers));
  DeadWriter scenario;
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(scenario.cluster.data(away));
  scenario.write_at(0, record('a'));
  scenario.lose_session();
  const std::string found = scenario.content();
  CHECK(found.size() < std::size_t{kServers} * kBlockSizeDefault);
  CHECK(found == record('a', found.size()));
  scenario.world.network().heal_all();
  CHECK(scenario.sync().ok());
  CHECK(scenario.content() == record('a'));
}

TEST_CASE("what a dead writer left beyond a gap does not come back after a truncate", "[dead_writer]") {
  DeadWriter scenario;
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(scenario.cluster.meta());
  scenario.write_at(7000, "stray");
  scenario.lose_session();
  const auto other = scenario.mount(scenario.cluster.new_client());
  protocol::SetAttributesRequest request;
  request.inode = run(scenario.world, other->lookup(kRootInode, "file"))->inode;
  request.size = 100;
  REQUIRE(run(scenario.world, other->set_attributes(request)).ok());
  CHECK(scenario.content("", 8000) == record('\0', 8000));
}

TEST_CASE("what a dead writer left beyond a gap does not come back when the next writer dies", "[dead_writer]") {
  DeadWriter scenario;
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(scenario.cluster.meta());
  scenario.write_at(7000, "stray");
  scenario.lose_session();
  SimProcess& machine = scenario.cluster.new_client();
  const auto next = scenario.mount(machine);
  client::OpenFlags flags;
  flags.write = true;
  const InodeNumber inode = run(scenario.world, next->lookup(kRootInode, "file"))->inode;
  const client::HandleId opened = run(scenario.world, next->open(inode, flags))->handle;
  scenario.put(*next, opened, 0, record('a', 6800));
  REQUIRE(run(scenario.world, next->fsync(opened, false)).ok());
  scenario.lose_session_of(machine);
  CHECK(scenario.content() == record('a', 6800));
}

TEST_CASE("a restore finds a dead writer's gap while a dataserver is too full to catch up", "[dead_writer]") {
  DeadWriter scenario;
  Cluster& cluster = scenario.cluster;
  scenario.write_at(0, record('a'));
  REQUIRE(scenario.sync().ok());
  scenario.cut_off(cluster.meta());
  scenario.write_at(7000, "stray");
  scenario.lose_session();
  const auto other = scenario.mount(cluster.new_client());
  REQUIRE(run(scenario.world, make_path(*other, "/unsynced", S_IFREG | 0644, record('u', 1U << 20), false)).ok());
  cluster.data(1).power_cut();
  SimDisk& disk = cluster.data(1).disk();
  disk.set_capacity(disk.capacity() - disk.space()->free_bytes + (16 << 10));
  cluster.start(cluster.data(1));
  scenario.world.run_for(5s);
  REQUIRE(cluster.has_too_full_holder());

  MetaOperator(cluster).restore_in_place();
  cluster.start(cluster.meta());
  REQUIRE(scenario.world.run_until([&] { return cluster.meta_host()->server().is_serving(); }, 60s));
  CHECK(cluster.has_too_full_holder());
  CHECK(scenario.read("file") == record('a'));
  CHECK(run(scenario.world, find_path(*scenario.mount(cluster.new_client()), "/file"))->size == kRecordSize);
}

TEST_CASE("a dead writer's file is cloned only after all its dataservers have told its size", "[dead_writer]") {
  DeadWriter scenario;
  Cluster& cluster = scenario.cluster;
  scenario.write_at(0, record('a'));
  REQUIRE(scenario.sync().ok());
  cluster.data(0).kill();
  scenario.filesystem.reset();
  const Time died = scenario.world.now();
  scenario.world.run_for(60s);

  scenario.filesystem = scenario.mount(cluster.new_client());
  client::Filesystem& other = *scenario.filesystem;
  const InodeNumber inode = run(scenario.world, other.lookup(kRootInode, "file"))->inode;
  const Result<client::Opened> source = run(scenario.world, other.open(inode, client::OpenFlags()));
  REQUIRE(source.ok());
  CHECK(source->is_written_elsewhere);
  const client::HandleId target = scenario.make("clone");
  const Result<void> refused = run(scenario.world, other.clone(*other.offer(source->handle), target));
  REQUIRE(refused.code() == ErrorCode::Busy);
  CHECK_THAT(refused.error().message, Catch::Contains("open for writing"));

  cluster.start(cluster.data(0));
  REQUIRE(scenario.world.run_until([&] { return cluster.is_recovered(scenario.machine.name(), died); }, 60s));
  REQUIRE(run(scenario.world, other.clone(*other.offer(source->handle), target)).ok());
  CHECK(scenario.read("clone") == record('a'));
}

TEST_CASE("a file with gaps that was synced or closed keeps its size when its writer dies", "[dead_writer]") {
  // Less than a page is no hole.
  const std::size_t gap = GENERATE(std::size_t{1500}, std::size_t{100'000});
  DeadWriter scenario;
  scenario.write_at(0, "a");
  scenario.write_at(1 + gap, "b");
  SECTION("synced") { REQUIRE(scenario.sync().ok()); }
  SECTION("closed") { REQUIRE(run(scenario.world, scenario.filesystem->flush(scenario.handle)).ok()); }
  scenario.lose_session();
  CHECK(scenario.content() == "a" + record('\0', gap) + "b");
}

}  // namespace mendfs::sim
