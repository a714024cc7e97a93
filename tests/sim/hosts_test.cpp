// Each check that the seeds make of hosts, disks and rings says no to a cluster that deserves it.
#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <ranges>

#include "block/placement.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/file_worker.h"
#include "tests/sim/cluster/operator.h"
#include "tests/sim/seeds/ballast.h"
#include "tests/sim/seeds/disk_watch.h"
#include "tests/sim/seeds/host_audit.h"
#include "tests/sim/seeds/shape.h"

namespace mendfs::sim {
namespace {

using Catch::Contains;

constexpr std::uint64_t kSmall = 1 << 20;

struct Hosts {
  explicit Hosts(const std::vector<Cluster::Seat>& seats, Cluster::Redundancy redundancy = {})
      : cluster(world, seats, 1, redundancy), ballast(cluster), machine(cluster.new_client()) {
    cluster.start_all();
    filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  }
  std::string fill(std::uint64_t percent) {
    return run(world, ballast.fill(machine.loop(), *filesystem, 2, percent, SIZE_MAX));
  }
  std::string misplaced(std::uint64_t copies) {
    return run(world, find_misplaced(machine.loop(), cluster, {}, {copies}));
  }
  /// Whether all can be read while this host is off.
  bool survives_without(std::size_t host) {
    for (const Slot slot : cluster.slots_on(host)) cluster.data(slot).power_cut();
    std::optional<std::string> wrong;
    Scope scope;
    scope.spawn(detail::keep_result(ballast.check(*filesystem), &wrong));
    return world.run_until([&] { return wrong.has_value(); }, 20s) && wrong->empty();
  }

  SimWorld world;
  Cluster cluster;
  Ballast ballast;
  SimProcess& machine;
  std::unique_ptr<client::Filesystem> filesystem;
};

/// Two disks on host 0 and one on host 1, with room for 1000 bytes each, and one range of 400 bytes.
Placement three_disks(Slot first, Slot second) {
  Placement placement;
  placement.disks = {{0, {0, 1000, 400, 600}}, {1, {0, 1000, 400, 600}}, {2, {1, 1000, 400, 600}}};
  placement.lists.update({Range{0}, 1, 2, 2, {{first, 0}, {second, 0}}});
  placement.bytes[Range{0}] = 400;
  return placement;
}

}  // namespace

TEST_CASE("copies on one host are found, and so is their loss with that host", "[hosts]") {
  const bool hides = GENERATE(false, true);
  std::vector<Cluster::Seat> seats{{0}, {0}, {1}, {1}};
  for (Cluster::Seat& seat : seats) seat.hides_host = hides;
  Hosts hosts(seats);
  REQUIRE(run(hosts.world, hosts.ballast.add(*hosts.filesystem, 16 << 10)).ok());
  const std::string wrong = hosts.misplaced(2);
  CHECK((hides ? wrong.find("share a host") != std::string::npos : wrong.empty()));
  CHECK(find_range_within(hosts.cluster, 0).empty() == !hides);
  CHECK(hosts.survives_without(0) == !hides);
}

TEST_CASE("copies may share a host only if no other has room", "[hosts]") {
  CHECK(find_shared_host(three_disks(0, 2)).empty());
  Placement placement = three_disks(0, 1);
  CHECK_THAT(find_shared_host(placement), Contains("data2 has 600 free"));
  placement.disks[2].free = 400;
  CHECK(find_shared_host(placement).empty());
  // The last tenth is used only for the copies that a write needs.
  placement.disks[2].free = 90;
  placement.bytes[Range{0}] = 10;
  CHECK_FALSE(find_shared_host(placement).empty());
  placement.lists.update({Range{0}, 2, 2, 1, {{0, 0}, {1, 0}}});
  CHECK(find_shared_host(placement).empty());
  placement.disks[2].free = 100;
  CHECK_FALSE(find_shared_host(placement).empty());
}

TEST_CASE("a host with most of the space cannot be filled", "[hosts]") {
  Placement placement = three_disks(0, 2);
  CHECK(placement.capacity(1) == 3000);
  CHECK(placement.capacity(2) == 2000);
  placement.disks[1].host = 2;
  CHECK(placement.capacity(2) == 3000);
}

TEST_CASE("a move that fills a disk is found", "[hosts]") {
  Placement placement = three_disks(0, 2);
  placement.lists.update({Range{1}, 2, 2, 2, {{1, 0}, {2, 2}}});
  placement.bytes[Range{1}] = 600;
  CHECK(find_overfull_disk(placement, 2, Range{1}).empty());
  placement.bytes[Range{1}] = 601;
  CHECK_THAT(find_overfull_disk(placement, 2, Range{1}), Contains("a move fills a disk"));
}

TEST_CASE("a dataserver that says it has more room than it has is caught when copies move to it", "[hosts]") {
  const bool lies = GENERATE(false, true);
  Hosts hosts({{0, kSmall}, {1, kSmall}});
  Journal journal;
  const DiskWatch watch(hosts.cluster, journal);
  REQUIRE(hosts.fill(70).empty());
  hosts.world.run_for(5s);
  Operator human(hosts.cluster);
  human.add({{2, kSmall / 4}});
  if (lies) hosts.cluster.data(2).disk().set_capacity(4 * kSmall);
  hosts.world.run_for(60s);
  CHECK(journal.failure.empty() == !lies);
}

TEST_CASE("writes that fail while the disks should have room are found", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}});
  Journal journal;
  const DiskWatch watch(hosts.cluster, journal);
  CHECK(hosts.fill(30).empty());
  CHECK(journal.full_disk_at < Time(0));
  hosts.cluster.data(1).disk().set_capacity(kSmall / 2);
  CHECK_THAT(hosts.fill(85), Contains("writes fail although"));
  CHECK(journal.full_disk_at > Time(0));
}

TEST_CASE("a disk that was rebuilt when nearly full gives back the space of deleted files", "[hosts]") {
  Hosts hosts({{0, 2 * kSmall}, {1, kSmall}});
  REQUIRE(hosts.fill(85).empty());
  hosts.cluster.data(1).kill();
  hosts.cluster.data(1).wipe();
  hosts.cluster.start_all();
  REQUIRE(hosts.world.run_until([&] { return hosts.cluster.healthy(); }, 120s));
  // Few enough that most of each segment stays in use.
  for (int i = 0; i < 80; i += 4)
    REQUIRE(run(hosts.world, remove_path(*hosts.filesystem, "/ballast-" + std::to_string(i))).ok());
  hosts.world.run_for(20s);
  CHECK(hosts.fill(85) == "");
}

TEST_CASE("a dead disk is drained into the space of files that were written among others", "[hosts]") {
  // On a smaller disk so few dead bytes count (protocol::reclaimable) that whole ranges fit only by luck.
  constexpr std::uint64_t kDisk = 128 * kSmall;
  constexpr std::size_t kPiece = 32 << 10;
  constexpr std::size_t kPieces = 16;
  Hosts hosts({{0, kDisk}, {1, kDisk}, {2, kDisk}, {3, kDisk}});
  Cluster& cluster = hosts.cluster;
  client::Filesystem& filesystem = *hosts.filesystem;
  const auto path_of = [](std::size_t file) { return "/" + std::to_string(file); };
  const auto byte_of = [](std::size_t file) { return static_cast<char>('a' + file % 26); };
  std::vector<InodeNumber> files;
  // Three files are written in turns, so each segment keeps two thirds of its bytes when one of them is deleted.
  while (cluster.placement().used() * 100 < cluster.placement().capacity(2) * 87) {
    std::map<std::size_t, client::HandleId> handles;
    client::OpenFlags flags;
    flags.write = true;
    while (handles.size() < 3) {
      files.push_back(run(hosts.world, make_path(filesystem, path_of(files.size()), S_IFREG | 0644)).value());
      handles[files.size() - 1] = run(hosts.world, filesystem.open(files.back(), flags)).value().handle;
    }
    for (std::size_t piece = 0; piece < kPieces; ++piece) {
      for (const auto& [file, handle] : handles) {
        Buffer bytes = Buffer::copy_of(bytes_of(std::string(kPiece, byte_of(file))));
        client::PreparedWrite write = client::prepare_write(piece * kPiece, std::move(bytes), kBlockSizeDefault);
        const Result<std::uint32_t> written = run(hosts.world, filesystem.write(handle, std::move(write)));
        REQUIRE(written.ok());
        REQUIRE(run(hosts.world, filesystem.flush(handle)).ok());
      }
    }
    for (const auto& [file, handle] : handles) filesystem.release(handle);
    hosts.world.run_for(200ms);
  }
  // It never hears of the deletions, so its last figures are too large.
  const std::uint64_t kept = cluster.store(3)->space()->run_bytes / 3 * 2;
  cluster.data(3).kill();
  cluster.retire(3);
  for (std::size_t file = 0; file < files.size(); file += 3)
    REQUIRE(run(hosts.world, remove_path(filesystem, path_of(file))).ok());
  hosts.world.run_for(10s);
  INFO(cluster.describe());
  // Each of the others gets a third of it. What is free does not do, since a move leaves a 32nd of the disk.
  REQUIRE(cluster.store(0)->space()->free_bytes < kept / 3 + kDisk / 32);
  Operator human(cluster);
  human.drain(3);
  const auto is_drained = [&] { return !human.is_busy() && cluster.lists().ranges_of(3).empty() && cluster.healthy(); };
  REQUIRE(hosts.world.run_until(is_drained, kSettlesWithin));
  for (Slot slot = 0; slot < 3; ++slot)
    CHECK(hosts.world.run_until([&] { return cluster.store(slot)->space()->dead_bytes < kDisk / 10; }, 60s));
  cluster.data(0).power_cut();
  for (std::size_t file = 1; file < files.size(); file += 3) {
    const Result<std::string> bytes = run(hosts.world, content_of_inode(filesystem, files[file]));
    REQUIRE((bytes.ok() && *bytes == std::string(kPieces * kPiece, byte_of(file))));
  }
}

TEST_CASE("a drain whose space is taken says so, and ends when there is space again", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}, {2, kSmall}});
  REQUIRE(hosts.fill(40).empty());
  hosts.world.run_for(3s);
  Operator human(hosts.cluster);
  human.drain(2);
  REQUIRE(hosts.world.run_until([&] { return !human.is_busy(); }, 10s));
  // The drain was accepted, and now others take the space.
  for (const Slot slot : {0U, 1U}) {
    SimDisk& disk = hosts.cluster.data(slot).disk();
    disk.set_capacity(kSmall - hosts.cluster.placement().disks.at(slot).free + kSmall / 16);
  }
  REQUIRE(hosts.world.run_until([&] { return hosts.cluster.is_drain_short(); }, 30s));
  const auto has_left = [&] {
    human.switch_off_left();
    return hosts.cluster.is_retired(2);
  };
  CHECK_FALSE(hosts.world.run_until(has_left, 20s));
  for (const Slot slot : {0U, 1U}) hosts.cluster.data(slot).disk().set_capacity(kSmall);
  CHECK(hosts.world.run_until(has_left, 60s));
  CHECK_FALSE(hosts.cluster.is_drain_short());
  CHECK(run(hosts.world, hosts.ballast.check(*hosts.filesystem)).empty());
}

TEST_CASE("a ring without files is found, unless new files are made in it", "[hosts]") {
  Hosts hosts({{0}, {1}}, {});
  CHECK(hosts.misplaced(2).empty());
  // As if the folder were set to three copies, and the ring for two had stayed.
  CHECK_THAT(hosts.misplaced(3), Contains("has not ended"));
}

TEST_CASE("the seeds have all shapes of clusters", "[hosts]") {
  std::size_t several = 0;
  std::size_t full = 0;
  std::size_t wide = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Shape shape = original_shape_of(seed);
    several += shape.host_count() > 1 ? 1U : 0U;
    full += shape.is_full ? 1U : 0U;
    wide += shape.seats.size() > 8 ? 1U : 0U;
  }
  CHECK(several >= 100);
  CHECK(several <= 150);
  CHECK(full >= 20);
  CHECK(wide >= 10);
}

TEST_CASE("a dead host is drained although it has all copies of rings without a file", "[hosts]") {
  const bool has_file = GENERATE(false, true);
  const std::uint32_t copies = GENERATE(2U, 3U);
  CAPTURE(has_file, copies);
  Hosts hosts({{0}, {0}}, {});
  Cluster& cluster = hosts.cluster;
  Operator human(cluster);
  const auto until_done = [&] { REQUIRE(hosts.world.run_until([&] { return !human.is_busy(); }, 60s)); };
  if (has_file)
    REQUIRE(run(hosts.world, hosts.ballast.fill(hosts.machine.loop(), *hosts.filesystem, 2, 50, 1)).empty());
  for (const Slot slot : {0, 1}) cluster.data(slot).kill();
  human.add({{1}, {1}, {2}, {2}});
  until_done();
  human.set_redundancy(copies, kBlockSizeDefault);
  until_done();
  human.drain({0, 1});
  until_done();
  hosts.world.run_for(90s);
  CHECK(cluster.store(2)->superblock().addresses.at(0).empty() == !has_file);

  // The only copies of a file are waited for.
  cluster.start_all();
  CHECK(hosts.world.run_until([&] { return human.switch_off_left() && cluster.healthy(); }, 120s));
  CHECK(run(hosts.world, hosts.ballast.check(*hosts.filesystem)).empty());
}

TEST_CASE("writes that fail early are excused if records have the space, and not if it is lost", "[hosts]") {
  const bool has_records = GENERATE(false, true);
  Hosts hosts({{0, kSmall}, {1, kSmall}});
  REQUIRE(hosts.fill(10) == "");
  for (const Slot slot : {0, 1}) {
    store::BlockStore& store = *hosts.cluster.store(slot);
    protocol::CutRecord record;
    record.inode = *hosts.ballast.inodes().rbegin() + 10'000;
    record.cuts.add({1, kEndless});
    for (; has_records && store.space()->live_bytes < kSmall / 3; ++record.inode) REQUIRE(store.add_cuts(record));
    if (!has_records) hosts.cluster.data(slot).disk().set_capacity(kSmall * 3 / 4);
  }
  Journal journal;
  const std::string wrong =
      run(hosts.world, hosts.ballast.fill(hosts.machine.loop(), *hosts.filesystem, 2, 80, SIZE_MAX, &journal));
  CHECK(wrong.empty() == has_records);
  CHECK(journal.excused.contains("records of files and layers have filled the disks") == has_records);
}

TEST_CASE("a holder that is too full to catch up does not keep another one from coming back", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}, {2, kSmall}}, {.copy_count = 3, .write_min = 1});
  Cluster& cluster = hosts.cluster;
  for (const Slot slot : {0, 1}) cluster.data(slot).kill();
  hosts.world.run_for(5s);
  for (const char* path : {"/a", "/b", "/c", "/d"})
    REQUIRE(run(hosts.world, make_path(*hosts.filesystem, path, S_IFREG | 0644, std::string(kSmall / 8, 'x'))).ok());
  cluster.data(0).disk().set_capacity(kSmall / 8);
  cluster.start(cluster.data(0));
  hosts.world.run_for(30s);
  REQUIRE(cluster.has_too_full_holder());
  cluster.start(cluster.data(1));
  hosts.world.run_for(60s);
  for (const auto& [range, complete] : cluster.complete_holders()) CHECK(complete.size() >= 2);
}

// specification/undo.md: "A snapshot also stays pending while a dataserver is too full to catch up. In that
// case, delete snapshots or files."
TEST_CASE("a dataserver without a free byte catches up after a power cut, once files are deleted", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}}, {.copy_count = 2, .write_min = 1});
  Cluster& cluster = hosts.cluster;
  const auto make = [&](const char* path, std::uint64_t size) {
    REQUIRE(run(hosts.world, make_path(*hosts.filesystem, path, S_IFREG | 0644, std::string(size, 'x'))).ok());
  };
  make("/old", kSmall / 2);
  hosts.world.run_for(10s);
  SimDisk& disk = cluster.data(0).disk();
  // A kernel has committed the spare file by now. The simulated disk does nothing by itself.
  REQUIRE((*disk.open("spare", OpenMode::Existing))->sync_now().ok());
  cluster.data(0).power_cut();
  make("/new", kSmall / 8);
  const DiskSpace before = disk.space().value();
  disk.set_capacity(before.total_bytes - before.free_bytes);
  cluster.start(cluster.data(0));
  hosts.world.run_for(30s);
  REQUIRE(cluster.has_too_full_holder());
  protocol::RemoveRequest removal;
  removal.parent = kRootInode;
  removal.name = "old";
  SECTION("they are deleted") { REQUIRE(run(hosts.world, hosts.filesystem->remove(removal)).ok()); }
  SECTION("or its disk grows") { cluster.grow_disks(); }
  CHECK(hosts.world.run_until([&] { return cluster.healthy(); }, 120s));
}

TEST_CASE("a lost dataserver that nobody had room for is drained when there is room", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}});
  REQUIRE(hosts.fill(85).empty());
  Cluster& cluster = hosts.cluster;
  Operator human(cluster);
  cluster.retire(1);
  human.replace(1);
  cluster.data(2).disk().set_capacity(kSmall / 2);
  REQUIRE(hosts.world.run_until([&] { return !human.is_busy(); }, 60s));
  human.drain_refused();
  hosts.world.run_for(30s);
  CHECK(human.is_told_to_make_room());
  CHECK_FALSE(cluster.healthy());
  cluster.grow_disks();
  REQUIRE(hosts.world.run_until([&] { return !human.is_busy() && cluster.healthy(); }, kSettlesWithin));
  CHECK(hosts.survives_without(0));
}

TEST_CASE("a dead dataserver for which files wait after a power cut is given up, though nobody has room", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}, {2, kSmall}}, {.copy_count = 2, .write_min = 1});
  REQUIRE(hosts.fill(85).empty());
  Cluster& cluster = hosts.cluster;
  const bool loses_power = GENERATE(true, false);
  cluster.retire(2);
  if (loses_power) {
    for (const Slot slot : {0, 1}) cluster.data(slot).power_cut();
    for (const Slot slot : {0, 1}) cluster.start(cluster.data(slot));
  }
  hosts.world.run_for(20s);
  Operator human(cluster);
  human.drain({2});
  hosts.world.run_for(60s);
  CHECK(hosts.world.process("operator").log().contains("dataserver 2 cannot be emptied") == !loses_power);
  CHECK(run(hosts.world, hosts.ballast.check(*hosts.filesystem)).empty());
}

TEST_CASE("a dead dataserver is not given up without room if writes would then be on one host", "[hosts]") {
  Hosts hosts({{0, kSmall}, {0, kSmall}, {1, kSmall}, {1, kSmall}}, {.copy_count = 2, .write_min = 2});
  REQUIRE(hosts.fill(60).empty());
  Cluster& cluster = hosts.cluster;
  cluster.retire(3);
  for (const Slot slot : {0, 1, 2}) cluster.data(slot).power_cut();
  for (const Slot slot : {0, 1, 2}) cluster.start(cluster.data(slot));
  hosts.world.run_for(20s);
  Operator human(cluster);
  human.drain({3});
  hosts.world.run_for(120s);
  CHECK(hosts.world.process("operator").log().contains("dataserver 3 cannot be emptied"));
  CHECK(find_range_within(cluster, 0).empty());
}

TEST_CASE("a dead dataserver for which files wait leaves no replica set on one of two hosts", "[hosts]") {
  const std::uint32_t copies = GENERATE(2U, 3U);
  const bool loses_room = GENERATE(false, true);
  CAPTURE(copies, loses_room);
  Hosts hosts({{0, kSmall}, {0, kSmall}, {1, kSmall}, {1, kSmall}}, {.copy_count = copies, .write_min = 2});
  REQUIRE(hosts.fill(25).empty());
  Cluster& cluster = hosts.cluster;
  cluster.retire(3);
  for (const Slot slot : {0, 1, 2}) cluster.data(slot).power_cut();
  for (const Slot slot : {0, 1, 2}) cluster.start(cluster.data(slot));
  hosts.world.run_for(5s);
  Operator human(cluster);
  human.drain({3});
  hosts.world.run_for(10s);
  REQUIRE_FALSE(hosts.world.process("operator").log().contains("dataserver 3 cannot be emptied"));
  if (loses_room) {
    const DiskSpace space = cluster.data(2).disk().space().value();
    cluster.data(2).disk().set_capacity(space.total_bytes - space.free_bytes);
  }
  const auto is_on_one_host = [&] { return !find_range_within(cluster, 0).empty(); };
  CHECK_FALSE(hosts.world.run_until(is_on_one_host, 120s));
  CHECK(cluster.lists().ranges_of(3).empty() == !loses_room);
  cluster.grow_disks();
  CHECK(hosts.world.run_until([&] { return cluster.lists().ranges_of(3).empty() && cluster.healthy(); }, 120s));
  CHECK(hosts.survives_without(0));
}

TEST_CASE("the files that wait for a dead dataserver get the room that its deleted files would take", "[hosts]") {
  Hosts hosts({{0, 2 * kSmall}, {0, 2 * kSmall}, {1, 2 * kSmall}, {1, 2 * kSmall}});
  Cluster& cluster = hosts.cluster;
  client::Filesystem& files = *hosts.filesystem;
  REQUIRE(run(hosts.world, files.ask_folder(folder_request(folder_op::Set{{.trash = Duration(24h).count()}}))).ok());
  // Each file has one block, so it has a copy on either dataserver 2 or dataserver 3.
  Operator human(cluster);
  human.set_redundancy(2, 16U << 10);
  REQUIRE(hosts.world.run_until([&] { return !human.is_busy(); }, 120s));
  std::vector<std::string> on_dead_disk;
  for (int i = 0; cluster.placement().disks.at(2).used < 1100U << 10; ++i) {
    const std::string path = "/" + std::to_string(i);
    REQUIRE(run(hosts.world, make_path(files, path, S_IFREG | 0644, std::string(16U << 10, 'x'))).ok());
    const Layout layout = run(hosts.world, find_path(files, path))->layout;
    if (cluster.lists().find(range_of(0, layout))->has(3)) on_dead_disk.push_back(path);
    hosts.world.run_for(100ms);
  }
  const std::string kept = std::exchange(on_dead_disk.back(), on_dead_disk.front());
  for (const std::string& path : on_dead_disk | std::views::drop(1))
    REQUIRE(run(hosts.world, remove_path(files, path)).ok());
  hosts.world.run_for(10s);
  cluster.retire(3);
  for (const Slot slot : {0, 1, 2}) cluster.data(slot).power_cut();
  for (const Slot slot : {0, 1, 2}) cluster.start(cluster.data(slot));
  hosts.world.run_for(5s);
  human.drain({3});
  hosts.world.run_for(10s);
  REQUIRE_FALSE(hosts.world.process("operator").log().contains("dataserver 3 cannot be emptied"));
  // The other disk of that host has nothing in the trash, and now has room only for the file that is left.
  SimDisk& target = cluster.data(2).disk();
  const Placement::Disk room = cluster.placement().disks.at(2);
  target.set_capacity(target.capacity() - room.free + room.room / 32 + (32U << 10));
  REQUIRE(hosts.world.run_until([&] { return cluster.lists().ranges_of(3).empty(); }, 600s));
  const InodeNumber inode = run(hosts.world, find_path(files, kept))->inode;
  CHECK((run(hosts.world, content_of_inode(files, inode)).value() == std::string(16U << 10, 'x')));
}

TEST_CASE("df counts half of the trash as free while a replica is missing", "[hosts]") {
  constexpr std::uint64_t kDeleted = 400 << 10;
  Hosts hosts({{0, 8 * kSmall}, {1, 8 * kSmall}, {2, 8 * kSmall}}, {.copy_count = 3, .write_min = 2});
  client::Filesystem& files = *hosts.filesystem;
  REQUIRE(run(hosts.world, files.ask_folder(folder_request(folder_op::Set{{.trash = Duration(24h).count()}}))).ok());
  REQUIRE(run(hosts.world, make_path(files, "/deleted", S_IFREG | 0644, std::string(kDeleted, 'x'))).ok());
  REQUIRE(run(hosts.world, remove_path(files, "/deleted")).ok());
  hosts.world.run_for(5s);
  CHECK(run(hosts.world, files.statfs())->contested_bytes == 0);
  hosts.cluster.data(2).kill();
  hosts.world.run_for(10s);
  CHECK(run(hosts.world, files.statfs())->contested_bytes == Approx(kDeleted / 2.0).epsilon(0.05));
}

TEST_CASE("a new leader lets the disks of a lost host go one at a time, if the others have room for all", "[hosts]") {
  const bool has_room = GENERATE(true, false);
  Hosts hosts({{0, kSmall}, {0, kSmall}, {1, kSmall}, {1, kSmall}});
  REQUIRE(hosts.fill(has_room ? 20 : 85).empty());
  Cluster& cluster = hosts.cluster;
  for (const Slot slot : {2, 3}) cluster.retire(slot);
  cluster.start(cluster.meta());
  Operator human(cluster);
  human.drain({2, 3});
  REQUIRE(hosts.world.run_until([&] { return !human.is_busy(); }, 60s));
  CHECK(hosts.world.process("operator").log().contains("dataserver 2 cannot be emptied") == !has_room);
  const auto are_gone = [&] { return cluster.lists().ranges_of(2).empty() && cluster.lists().ranges_of(3).empty(); };
  CHECK(hosts.world.run_until([&] { return are_gone() && cluster.healthy(); }, 120s) == has_room);
  CHECK(run(hosts.world, hosts.ballast.check(*hosts.filesystem)).empty());
}

TEST_CASE("a worker whose last write is refused leaves the true size to the oracle", "[hosts]") {
  Hosts hosts({{0, kSmall}, {1, kSmall}});
  Journal journal;
  const HolderTable lists = hosts.cluster.lists();
  for (const auto& [range, list] : lists.lists()) journal.full_holder_at[range] = Time::max();
  for (const Slot slot : {0, 1}) hosts.cluster.data(slot).disk().set_capacity(hosts.cluster.seat(slot).reserve_size());
  hosts.world.run_for(5s);
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    FileWorker worker(hosts.machine.env(), *hosts.filesystem, journal, std::to_string(seed), seed,
                      {.file_count = 1, .operation_count = 1, .client = {}});
    run(hosts.world, worker.run({}));
    const Journal::File& file = *journal.files.back();
    CHECK(run(hosts.world, hosts.filesystem->get_attributes(file.inode))->size == file.model.size());
  }
  CHECK(journal.failure.empty());
  CHECK(journal.full_disks > 0);
}

TEST_CASE("a drain lacks room if the other holders share a host, and the only further host is full", "[hosts]") {
  Hosts hosts({{0, 4 * kSmall}, {0, 4 * kSmall}, {1, kSmall}}, {.replace_after = 8s});
  REQUIRE(hosts.fill(85).empty());
  Cluster& cluster = hosts.cluster;
  cluster.retire(2);
  hosts.world.run_for(60s);
  REQUIRE(cluster.lists().lists().begin()->second.holders.size() == 3);
  Operator human(cluster);
  human.replace(2);
  cluster.data(3).disk().set_capacity(kSmall / 2);
  hosts.world.run_for(60s);
  CHECK(human.is_told_to_make_room());
}

}  // namespace mendfs::sim
