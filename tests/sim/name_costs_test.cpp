// What calls on names cost in syncs and round trips, and what they need not wait for. Disks and links take fixed times
// here, so virtual time counts them.
#include <sys/stat.h>

#include <algorithm>
#include <catch2/catch.hpp>

#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim {
namespace {

constexpr Duration kOneSync = 20ms;

struct CountedCluster {
  explicit CountedCluster(std::size_t member_count) : cluster(world, 3, member_count), machine(cluster.new_client()) {
    cluster.start_all();
    filesystem = run(world, mount_patiently(machine.env(), cluster.mount_options(machine)));
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
    world.run_for(2s);
    protocol::Metaservers group(machine.env().loop, machine.env().network, cluster.meta_addresses());
    REQUIRE(run(world, group.find_leader(world.now() + 10s)) == protocol::Search::Found);
    leader = &cluster.meta(static_cast<std::size_t>(group.leader().port - cluster.meta_address().port));
    leader->disk().set_fault([this](DiskOperation operation, const std::string& name) {
      if (operation == DiskOperation::Sync && name.starts_with("log/")) ++log_syncs;
      return std::nullopt;
    });
  }

  void slow_down_disks(Duration sync) {
    for (std::size_t i = 0; i < cluster.member_count(); ++i) cluster.meta(i).disk().set_latency(sync, sync);
  }
  std::unique_ptr<client::Filesystem> mount_another() {
    SimProcess& other = cluster.new_client();
    std::unique_ptr<client::Filesystem> mounted =
        run(world, mount_patiently(other.env(), cluster.mount_options(other)));
    world.run_for(2s);  // until it hears of changes, and caches
    return mounted;
  }
  protocol::MakeRequest new_name(InodeNumber parent, std::uint32_t mode) {
    protocol::MakeRequest request;
    request.parent = parent;
    request.name = std::to_string(++name_count);
    request.mode = mode | 0755;
    return request;
  }
  Task<Result<protocol::Attributes>> make(InodeNumber parent, std::uint32_t mode = S_IFREG) {
    return filesystem->make(new_name(parent, mode));
  }
  std::vector<InodeNumber> make_together(InodeNumber parent, std::size_t count, std::uint32_t mode = S_IFREG) {
    std::vector<Task<Result<protocol::Attributes>>> calls;
    calls.reserve(count);
    for (std::size_t i = 0; i < count; ++i) calls.push_back(make(parent, mode));
    std::vector<InodeNumber> inodes;
    for (const Result<protocol::Attributes>& made : run(world, all_of(machine.loop(), std::move(calls)))) {
      REQUIRE(made.ok());
      inodes.push_back(made->inode);
    }
    return inodes;
  }
  std::size_t count_names(client::Filesystem& lister, InodeNumber directory) {
    std::size_t count = 0;
    for (std::uint64_t cookie = 0;;) {
      const Result<protocol::ReadDirectoryReply> page = run(world, lister.read_directory(directory, cookie, 16));
      REQUIRE(page.ok());
      count += page->entries.size();
      if (page->end) return count;
      cookie = page->entries.back().cookie;
    }
  }
  Duration time_of(const std::function<void()>& work) {
    const Time begun = world.now();
    work();
    return world.now() - begun;
  }
  /// Once a second, a member notes what it has acknowledged, and a change waits behind that.
  Duration usual_time_of(const std::function<void()>& work) {
    std::vector<Duration> times(7);
    for (Duration& time : times) time = time_of(work);
    std::sort(times.begin(), times.end());
    return times[times.size() / 2];
  }

  SimWorld world{1};
  Cluster cluster;
  SimProcess& machine;
  SimProcess* leader = nullptr;
  std::size_t log_syncs = 0;  // of the leader
  std::size_t name_count = 0;
  std::unique_ptr<client::Filesystem> filesystem;
};

}  // namespace

TEST_CASE("a change waits for one sync, in a group and at a single metaserver", "[costs]") {
  CountedCluster counted(GENERATE(1, 3));
  counted.slow_down_disks(kOneSync);
  const Duration taken = counted.usual_time_of([&] { counted.make_together(kRootInode, 1); });
  CHECK(taken / kOneSync == 1);
}

TEST_CASE("callers that come together share their syncs", "[costs]") {
  CountedCluster counted(GENERATE(1, 3));
  counted.slow_down_disks(kOneSync);
  // The first to arrive does not wait for the others.
  const Duration taken = counted.usual_time_of([&] { counted.make_together(kRootInode, 32); });
  CHECK(taken / kOneSync <= 2);
  CHECK(counted.log_syncs >= 7);
  CHECK(counted.log_syncs < 21);  // for 7 times 32 changes
}

TEST_CASE("a change does not wait for the round trip of the one before it", "[costs]") {
  constexpr Duration kOneWay = 10ms;
  CountedCluster counted(3);
  counted.slow_down_disks(100us);
  for (std::size_t from = 0; from < 3; ++from)
    for (std::size_t to = 0; to < 3; ++to)
      counted.world.network().clog(counted.cluster.meta(from).id(), counted.cluster.meta(to).id(), kOneWay);
  std::optional<Result<protocol::Attributes>> first;
  Scope scope;
  scope.spawn(detail::keep_result(counted.make(kRootInode), &first));
  counted.world.run_for(2ms);
  CHECK(counted.time_of([&] { counted.make_together(kRootInode, 1); }) / kOneWay == 2);
}

TEST_CASE("calls that change nothing wait for no disk", "[costs]") {
  CountedCluster counted(GENERATE(1, 3));
  SimWorld& world = counted.world;
  const InodeNumber folder = counted.make_together(kRootInode, 1, S_IFDIR).front();
  const InodeNumber file = counted.make_together(folder, 1).front();
  const std::unique_ptr<client::Filesystem> reader = counted.mount_another();
  counted.slow_down_disks(5s);
  std::optional<Result<protocol::Attributes>> made;
  Scope scope;
  scope.spawn(detail::keep_result(counted.make(kRootInode), &made));
  world.run_for(1s);  // longer than a leader's lease
  CHECK_FALSE(made.has_value());
  const Duration taken = counted.time_of([&] {
    CHECK(run(world, reader->get_attributes(file)).ok());
    CHECK(run(world, reader->lookup(folder, "none")).code() == ErrorCode::NotFound);
    CHECK(counted.count_names(*reader, folder) == 1);
    CHECK(run(world, reader->open_found(file, client::OpenFlags())).ok());
    CHECK(run(world, reader->statfs()).ok());
  });
  CHECK(taken < 10ms);
}

TEST_CASE("a folder is listed again without a question, until somebody changes it", "[costs]") {
  CountedCluster counted(1);
  const InodeNumber folder = counted.make_together(kRootInode, 1, S_IFDIR).front();
  counted.make_together(folder, 50);
  const std::unique_ptr<client::Filesystem> other = counted.mount_another();
  client::Filesystem& lister = GENERATE(true, false) ? *other : *counted.filesystem;
  for (const std::size_t count : {50, 51, 52}) {
    CHECK(counted.time_of([&] { CHECK(counted.count_names(lister, folder) == count); }) > 0s);
    CHECK(counted.time_of([&] { CHECK(counted.count_names(lister, folder) == count); }) == 0s);
    counted.make_together(folder, 1);
  }
}

TEST_CASE("a name whose creation has timed out is listed, if it was made", "[costs]") {
  CountedCluster counted(1);
  SimWorld& world = counted.world;
  SimProcess& machine = counted.cluster.new_client();
  client::Options options = counted.cluster.mount_options(machine);
  options.timeout = 2s;
  const std::unique_ptr<client::Filesystem> impatient = run(world, mount_patiently(machine.env(), std::move(options)));
  world.run_for(2s);
  const InodeNumber folder = counted.make_together(kRootInode, 1, S_IFDIR).front();
  REQUIRE(counted.count_names(*impatient, folder) == 0);
  REQUIRE(counted.count_names(*counted.filesystem, folder) == 0);
  // The answer waits for a mount that is cut off.
  world.network().block_both_ways(counted.machine.id(), counted.leader->id());
  REQUIRE(run(world, impatient->make(counted.new_name(folder, S_IFDIR))).code() == ErrorCode::Io);
  world.run_for(5s);
  CHECK(counted.count_names(*impatient, folder) == 1);
}

TEST_CASE("a mount that keeps the names of a folder is waited for, also after a chmod of the folder", "[costs]") {
  CountedCluster counted(1);
  SimWorld& world = counted.world;
  const InodeNumber folder = counted.make_together(kRootInode, 1, S_IFDIR).front();
  const std::unique_ptr<client::Filesystem> other = counted.mount_another();
  REQUIRE(counted.count_names(*other, folder) == 0);
  protocol::SetAttributesRequest chmod;
  chmod.inode = folder;
  chmod.mode = 0700;
  REQUIRE(run(world, counted.filesystem->set_attributes(chmod)).ok());
  counted.make_together(folder, 1);
  CHECK(run(world, other->lookup(folder, std::to_string(counted.name_count))).ok());
}

TEST_CASE("small files follow their folders many at once, and people go on meanwhile", "[costs]") {
  constexpr std::size_t kFiles = 128;
  CountedCluster counted(3);
  SimWorld& world = counted.world;
  const std::vector<InodeNumber> folders = counted.make_together(kRootInode, GENERATE(1, 16), S_IFDIR);
  client::OpenFlags writing;
  writing.write = true;
  std::vector<InodeNumber> files;
  for (std::size_t i = 0; i < kFiles; ++i) {
    const Result<client::Opened> made =
        run(world, counted.filesystem->create(counted.new_name(folders[i % folders.size()], S_IFREG), writing));
    REQUIRE(made.ok());
    const Buffer bytes = Buffer::copy_of(bytes_of(std::to_string(i)));
    REQUIRE(run(world, counted.filesystem->write(made->handle, client::prepare_write(0, bytes, 512))).ok());
    REQUIRE(run(world, counted.filesystem->flush(made->handle)).ok());
    counted.filesystem->release(made->handle);
    files.push_back(made->attributes.inode);
  }
  world.run_for(15s);  // until the files are at rest
  counted.slow_down_disks(kOneSync);
  Operator human(counted.cluster);
  human.set_redundancy(3, kBlockSizeDefault);
  REQUIRE(world.run_until([&] { return !human.is_busy(); }, 60s));

  counted.log_syncs = 0;
  human.await_followers();
  Duration longest{};
  for (const Time end = world.now() + 60s; human.is_busy() && world.now() < end; world.run_for(20ms))
    longest = std::max(longest, counted.time_of([&] { CHECK(run(world, counted.filesystem->statfs()).ok()); }));
  REQUIRE(!human.is_busy());
  CHECK(longest < kOneSync);
  // One after the other, each takes four or more.
  CHECK(counted.log_syncs < kFiles);
  for (std::size_t i = 0; i < kFiles; ++i) {
    const Result<client::Opened> opened = run(world, counted.filesystem->open_found(files[i], client::OpenFlags()));
    REQUIRE(opened.ok());
    CHECK(opened->attributes.layout.copy_count == 3);
    CHECK(text_of(run(world, counted.filesystem->read(opened->handle, 0, 100))->view()) == std::to_string(i));
  }
}

}  // namespace mendfs::sim
