// A machine is suspended with an unlinked file open, longer than its session lives. Servers are killed meanwhile. When
// the machine is back, its programs read what they had written, and go on writing.
#include <fmt/core.h>

#include <catch2/catch.hpp>

#include "client/base/prepared_write.h"
#include "metaserver/group/restore.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/layered_files.h"

namespace mendfs::sim::sleep_test {
namespace {

constexpr std::size_t kSize = 5000;

class Sleeper {
 public:
  Sleeper(Env& env, client::Options mount) : env_(env), mount_(std::move(mount)) { scope_.spawn(live(this)); }
  Sleeper(const Sleeper&) = delete;
  Sleeper& operator=(const Sleeper&) = delete;
  ~Sleeper() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  bool is_ready = false;               // to be suspended
  bool is_awake = false;               // it has been
  std::optional<std::string> outcome;  // empty: all is well

 private:
  static Task<void> live(Sleeper* self) {
    std::string outcome = co_await self->work();
    self->outcome = std::move(outcome);
  }

  Task<std::string> work() {
    client::Options mount = mount_;
    filesystem_ = co_await mount_patiently(env_, std::move(mount));
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = "temporary";
    request.mode = 0100644;
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> made = co_await filesystem_->create(std::move(request), flags);
    if (!made.ok()) co_return "create: " + made.error().message;
    const std::string before(kSize, 'a');
    std::string why = co_await write(made->handle, 0, before);
    if (!why.empty()) co_return why;
    protocol::RemoveRequest remove;
    remove.parent = kRootInode;
    remove.name = "temporary";
    const Result<void> removed = co_await filesystem_->remove(std::move(remove));
    if (!removed.ok()) co_return "remove: " + removed.error().message;
    is_ready = true;
    while (!is_awake) co_await sleep_for(env_.loop, 10ms);
    const std::string after(kSize, 'b');
    for (int round = 0; round < 3; ++round) {
      const Result<Buffer> bytes = co_await filesystem_->read(made->handle, 0, 3 * kSize);
      if (!bytes.ok()) co_return "read: " + bytes.error().message;
      if (text_of(*bytes) != (round == 0 ? before : before + after)) co_return "other bytes are read";
      why = co_await write(made->handle, kSize, after);
      if (!why.empty()) co_return why;
      co_await sleep_for(env_.loop, 10s);
    }
    filesystem_->release(made->handle);
    co_return std::string();
  }

  Task<std::string> write(client::HandleId handle, std::uint64_t offset, std::string text) {
    Buffer bytes = Buffer::copy_of(bytes_of(text));
    client::PreparedWrite prepared = client::prepare_write(offset, std::move(bytes), kBlockSizeDefault);
    const Result<std::uint32_t> written = co_await filesystem_->write(handle, std::move(prepared));
    if (!written.ok()) co_return "write: " + written.error().message;
    const Result<void> synced = co_await filesystem_->fsync(handle, false);
    co_return synced.ok() ? std::string() : "fsync: " + synced.error().message;
  }

  Env& env_;
  client::Options mount_;
  std::unique_ptr<client::Filesystem> filesystem_;
  Scope scope_;
};

std::string run_with(std::uint64_t seed) {
  SimWorld world(seed);
  Cluster cluster(world, 3);
  cluster.start_all();
  SimProcess& machine = cluster.new_client();
  client::Options mount = cluster.mount_options(machine);
  std::shared_ptr<Sleeper> sleeper;
  machine.start([&](Env& env) { return sleeper = std::make_shared<Sleeper>(env, std::move(mount)); });
  if (!world.run_until([&] { return sleeper->is_ready || sleeper->outcome; }, 60s)) return "it does not begin";
  // A renewal has asked about the file, or not yet.
  world.run_for(std::chrono::milliseconds(world.random().below(5000)));
  machine.loop().set_paused(true);
  const Time wakes = world.now() + 15s + std::chrono::milliseconds(world.random().below(25'000));
  while (world.now() < wakes) {
    SimProcess& victim =
        world.random().one_in(2) ? cluster.meta() : cluster.data(static_cast<Slot>(world.random().below(3)));
    if (world.random().one_in(4)) victim.power_cut();
    cluster.start(victim);  // killed first
    world.run_for(std::chrono::milliseconds(world.random().below(12'000)));
  }
  machine.loop().set_paused(false);
  sleeper->is_awake = true;
  if (!world.run_until([&] { return sleeper->outcome.has_value(); }, 120s)) return "it waits for ever";
  return *sleeper->outcome;
}

}  // namespace

TEST_CASE("a machine that was suspended goes on with files that have no name any more", "[sleep]") {
  const std::uint64_t seed = GENERATE(range(1, 41));
  INFO("seed " << seed);
  CHECK(run_with(seed) == "");
}

TEST_CASE_METHOD(LayeredFiles, "a suspended mount keeps a deleted file that is open but not in its cache", "[sleep]") {
  const std::string uncached_by = GENERATE("the unlink", "a restart", "a restore");
  CAPTURE(uncached_by);
  cluster.hold_after_restore(300s);
  SimProcess& machine = cluster.new_client();
  const std::unique_ptr<client::Filesystem> sleeper = mount(machine);
  const client::HandleId handle = open(*sleeper, "base", false);
  if (uncached_by != "a restart") remove("base");
  if (uncached_by != "the unlink") {
    world.run_for(5s);
    cluster.meta().kill();
    if (uncached_by == "a restore") cluster.meta().disk().put(metaserver::kRestoreName, "-\n");
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 200s));
    // Only a mount that is in use says that it has dropped its cache.
    REQUIRE(run(world, sleeper->lookup(kRootInode, "missing")).code() == ErrorCode::NotFound);
    world.run_for(5s);
  }
  machine.loop().set_paused(true);
  if (uncached_by == "a restart") remove("base");
  world.run_for(15s);
  if (uncached_by == "a restore") ask("checkpoint.accept", {});
  world.run_for(20s);
  machine.loop().set_paused(false);
  world.run_for(5s);
  CHECK(read_all(*sleeper, handle) == base);
  sleeper->release(handle);
  world.run_for(20s);
  CHECK(stored().empty());
}

TEST_CASE_METHOD(LayeredFiles, "the trash keeps a file that a suspended mount may have open", "[sleep]") {
  const bool does_wake = GENERATE(true, false);
  keep_trash(20s);
  SimProcess& machine = cluster.new_client();
  const std::unique_ptr<client::Filesystem> sleeper = mount(machine);
  const client::HandleId handle = open(*sleeper, "base", false);
  const InodeNumber data = attributes("base").data();
  remove("base");
  world.run_for(2s);
  machine.loop().set_paused(true);
  world.run_for(13s);
  filesystem->release(make("later"));
  change("later", 0, base);
  remove("later");
  world.run_for(30s);
  CHECK(stored() == std::set<InodeNumber>{data});
  if (does_wake) {
    machine.loop().set_paused(false);
    world.run_for(10s);
    CHECK(read_all(*sleeper, handle) == base);
    sleeper->release(handle);
  }
  world.run_for(20s);
  CHECK(stored().empty());
  machine.loop().set_paused(false);
}

TEST_CASE_METHOD(LayeredFiles, "mounts that vanish one after the other do not hold the trash for ever", "[sleep]") {
  keep_trash(20s);
  remove("base");
  std::vector<std::unique_ptr<client::Filesystem>> mounts;
  std::vector<SimProcess*> machines;
  // It may leave the trash just as one of them sleeps, and then waits for that one.
  const Time leaves_at = world.now() + 20s + kUnlinkedKeptFor;
  for (; world.now() < leaves_at + kUnlinkedKeptFor + 30s; world.run_for(15s)) {
    machines.push_back(&cluster.new_client());
    mounts.push_back(mount(*machines.back()));
    world.run_for(8s);  // it says what it has open
    machines.back()->loop().set_paused(true);
    if (world.now() < leaves_at) CHECK_FALSE(stored().empty());
  }
  CHECK(stored().empty());
  for (SimProcess* machine : machines) machine->loop().set_paused(false);
}

TEST_CASE_METHOD(LayeredFiles, "a lost session drops queued writes only for the truncate of another mount", "[sleep]") {
  const bool is_emptied_elsewhere = GENERATE(false, true);
  const auto later = std::chrono::milliseconds(GENERATE(range(0, 3000, 150)));
  SimProcess& machine = cluster.new_client();
  const std::unique_ptr<client::Filesystem> writer = mount(machine);
  const client::HandleId handle = open(*writer, "base", true);
  protocol::SetAttributesRequest request;
  request.inode = attributes("base").inode;
  request.size = 2 * kBlock;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
    world.network().block_both_ways(machine.id(), cluster.data(slot).id());
  std::optional<Result<std::uint32_t>> written;
  std::optional<Result<protocol::Attributes>> truncated;
  Scope scope;
  scope.spawn(detail::keep_result(
      writer->write(handle, client::prepare_write(0, Buffer::copy_of(bytes_of("new")), kBlock)), &written));
  world.run_for(5s);
  // The truncate is made, and its answer does not arrive.
  world.network().block(cluster.meta().id(), machine.id());
  scope.spawn(detail::keep_result(writer->set_attributes(request), &truncated));
  world.run_for(1s);
  world.network().block(machine.id(), cluster.meta().id());
  world.run_for(30s + later);
  REQUIRE(attributes("base").size == request.size);
  if (is_emptied_elsewhere) truncate("base", 0);
  world.network().heal_all();
  REQUIRE(world.run_until([&] { return written && truncated; }, 60s));
  const bool is_kept = written->ok() && run(world, writer->fsync(handle, false)).ok();
  CHECK(is_kept == !is_emptied_elsewhere);
  CHECK(content("base") == (is_kept ? with(base.substr(0, 2 * kBlock), 0, "new") : std::string()));
}

}  // namespace mendfs::sim::sleep_test
