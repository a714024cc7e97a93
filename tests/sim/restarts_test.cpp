// A metaserver restarts while one mount is cut off or stands still, and other mounts go on.
#include <catch2/catch.hpp>

#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim {
namespace {

/// A durable, empty file, and a second mount on a machine of its own.
struct TwoMounts : SmallFiles {
  explicit TwoMounts(std::uint64_t seed) : SmallFiles(seed, 2), machine(cluster.new_client()), other(mount(machine)) {
    const client::HandleId handle = make("file");
    REQUIRE(run(world, filesystem->fsync(handle, false)).ok());
    filesystem->release(handle);
    inode = run(world, filesystem->lookup(kRootInode, "file"))->inode;
    world.run_for(1s);
  }

  SimProcess& machine;
  std::unique_ptr<client::Filesystem> other;
  InodeNumber inode = 0;
};

/// A start asks each dataserver whom it obeys, and then to obey itself. That second call is `late` on its way.
void start_with_late_calls(Cluster& cluster, Duration late) {
  SimNetwork& network = cluster.world().network();
  const ProcessId meta = cluster.meta().id();
  std::set<ProcessId> asked;
  network.set_delivery_hook([&](ProcessId from, ProcessId to) {
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      if (from == meta && to == cluster.data(slot).id() && asked.insert(to).second) network.clog(meta, to, late);
  });
  cluster.start(cluster.meta());
  REQUIRE(cluster.world().run_until([&] { return asked.size() == cluster.slot_count(); }, 5s));
  cluster.world().run_for(50ms);
  network.set_delivery_hook({});
  network.heal_all();
}

}  // namespace

TEST_CASE("a metaserver leads though a call of the killed one arrives between its own two", "[leaders]") {
  SmallFiles files(1, 2);
  Cluster& cluster = files.cluster;
  const auto obeyed = [&] { return cluster.store(0)->superblock().leader.epoch; };
  const std::uint64_t first = obeyed();
  cluster.meta().kill();
  files.world.run_for(100ms);
  start_with_late_calls(cluster, 1s);
  start_with_late_calls(cluster, 1500ms);
  REQUIRE(obeyed() == first);
  REQUIRE(files.world.run_until([&] { return obeyed() == first + 1; }, 5s));
  REQUIRE(files.world.run_until([&] { return obeyed() == first + 2; }, 5s));
  files.make("file");
}

TEST_CASE("a power cut right after the answer loses no change of a single metaserver", "[lost]") {
  const std::uint64_t seed = GENERATE(range(1, 5));
  INFO("seed " << seed);
  SmallFiles files(seed, 2);
  SimWorld& world = files.world;
  // A sync takes much longer than an answer, so the power cut would come before a sync that the answer did not await.
  files.cluster.meta().disk().set_latency(10ms, 10ms);
  const auto find_after_power_cut = [&](const std::string& path) {
    files.cluster.meta().power_cut();
    files.cluster.start(files.cluster.meta());
    const auto witness = files.mount(files.cluster.new_client());
    const Result<protocol::Attributes> found = run(world, find_path(*witness, path));
    run(world, witness->unmount(world.now() + 5s));
    REQUIRE(found.ok());
    return *found;
  };

  files.filesystem->release(files.make("made"));
  const InodeNumber inode = find_after_power_cut("/made").inode;

  REQUIRE(run(world, rename_path(*files.filesystem, "/made", "/renamed")).ok());
  CHECK(find_after_power_cut("/renamed").inode == inode);

  protocol::SetAttributesRequest chmod;
  chmod.inode = inode;
  chmod.mode = 0600;
  REQUIRE(run(world, files.filesystem->set_attributes(chmod)).ok());
  CHECK((find_after_power_cut("/renamed").mode & 0777) == 0600);

  protocol::SetAttributesRequest longer;
  longer.inode = inode;
  longer.size = 4096;
  REQUIRE(run(world, files.filesystem->set_attributes(longer)).ok());
  CHECK(find_after_power_cut("/renamed").size == 4096);
}

TEST_CASE("truncated bytes do not come back, however long their writer is away after a power cut", "[lost]") {
  const std::uint64_t seed = GENERATE(range(1, 7));
  const bool does_session_lapse = GENERATE(false, true);
  CAPTURE(seed, does_session_lapse);
  TwoMounts mounts(seed);
  SimWorld& world = mounts.world;
  client::OpenFlags flags;
  flags.write = true;
  const Result<client::Opened> opened = run(world, mounts.other->open(mounts.inode, flags));
  REQUIRE(opened.ok());
  const std::string bytes(SmallFiles::kSize, 'a');
  client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
  const auto written = run(world, mounts.other->write(opened->handle, std::move(prepared)));
  REQUIRE(written.ok());
  REQUIRE(run(world, mounts.other->flush(opened->handle)).ok());
  world.network().block_both_ways(mounts.machine.id(), mounts.cluster.meta().id());
  mounts.cluster.meta().power_cut();
  mounts.cluster.start(mounts.cluster.meta());
  world.after(does_session_lapse ? 14s : 4s, [&world] { world.network().heal_all(); });

  // Through a mount that has no question pending with the machine that went dark.
  const auto third = mounts.mount(mounts.cluster.new_client());
  protocol::SetAttributesRequest shorter;
  shorter.inode = mounts.inode;
  shorter.size = 0;
  REQUIRE(run(world, third->set_attributes(shorter)).ok());
  world.run_for(25s);
  const Result<void> synced = run(world, mounts.other->fsync(opened->handle, true));
  if (!does_session_lapse) REQUIRE(synced.ok());
  CHECK(mounts.read("file").empty());
}

TEST_CASE("nobody sees a change from before a restart while another mount can still answer without it", "[visible]") {
  TwoMounts mounts(1);
  SimWorld& world = mounts.world;
  const std::uint32_t old_mode = run(world, mounts.other->get_attributes(mounts.inode))->mode;
  mounts.machine.loop().set_paused(true);
  protocol::SetAttributesRequest chmod;
  chmod.inode = mounts.inode;
  chmod.mode = 0600;
  std::optional<Result<protocol::Attributes>> changed;
  std::optional<Result<protocol::Attributes>> seen_there;
  Scope scope;
  scope.spawn(detail::keep_result(mounts.filesystem->set_attributes(chmod), &changed));
  world.run_for(200ms);
  REQUIRE_FALSE(changed);
  mounts.cluster.start(mounts.cluster.meta());

  const auto third = mounts.mount(mounts.cluster.new_client());
  const std::uint32_t new_mode = run(world, third->get_attributes(mounts.inode))->mode;
  REQUIRE(new_mode != old_mode);
  // Its cache answers at once, as its kernel would while it stands still.
  scope.spawn(detail::keep_result(mounts.other->get_attributes(mounts.inode), &seen_there));
  mounts.machine.loop().set_paused(false);
  REQUIRE(world.run_until([&] { return seen_there && changed; }, 60s));
  REQUIRE(seen_there->ok());
  CHECK((*seen_there)->mode == new_mode);
}

}  // namespace mendfs::sim
