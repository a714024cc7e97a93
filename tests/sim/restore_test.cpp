// A checkpoint is restored after dataservers have come and gone, died and lost their disks: files have their newest
// bytes, can be written, and get all their copies again. MENDFS_SEED=7 runs that seed alone.
#include <fmt/core.h>
#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <cstdlib>

#include "rpc/client.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"

namespace mendfs::sim {
namespace {

constexpr std::size_t kFiles = 4;
constexpr std::size_t kFileSize = 12 * kBlockSizeDefault;  // each dataserver has some of it

/// Overwrites its files, one after the other, and knows what they have.
class Overwriting {
 public:
  Overwriting(Env& env, client::Options mount) : env_(env), mount_(std::move(mount)) { scope_.spawn(live(this)); }
  Overwriting(const Overwriting&) = delete;
  Overwriting& operator=(const Overwriting&) = delete;
  ~Overwriting() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  std::size_t written_count() const { return written_count_; }
  void pause(bool is_paused) { is_paused_ = is_paused; }
  bool is_idle() const { return is_idle_; }
  /// When it is idle: the inode of each file, and the byte of which it is full.
  const std::vector<std::pair<InodeNumber, char>>& files() const { return files_; }

 private:
  static Task<void> live(Overwriting* self) {
    self->filesystem_ = co_await mount_patiently(self->env_, self->mount_);
    while (self->files_.size() < kFiles) {
      protocol::MakeRequest request;
      request.parent = kRootInode;
      request.name = std::to_string(self->files_.size());
      request.mode = S_IFREG | 0644;
      const Result<protocol::Attributes> made = co_await self->filesystem_->make(std::move(request));
      if (made.ok()) self->files_.emplace_back(made->inode, '\0');
    }
    for (std::size_t round = 0;; ++round) {
      while (self->is_paused_) {
        self->is_idle_ = true;
        co_await sleep_for(self->env_.loop, 10ms);
      }
      self->is_idle_ = false;
      auto& [inode, byte] = self->files_[round % kFiles];
      byte = static_cast<char>('a' + round % 26);
      while (!co_await self->overwrite(inode, byte)) co_await sleep_for(self->env_.loop, 100ms);
      ++self->written_count_;
      co_await sleep_for(self->env_.loop, 50ms);
    }
  }

  Task<bool> overwrite(InodeNumber inode, char byte) {
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> opened = co_await filesystem_->open(inode, flags);
    if (!opened.ok()) co_return false;
    const std::string bytes(kFileSize, byte);
    client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(bytes)), kBlockSizeDefault);
    const Result<std::uint32_t> written = co_await filesystem_->write(opened->handle, std::move(prepared));
    const Result<void> synced = co_await filesystem_->fsync(opened->handle, false);
    filesystem_->release(opened->handle);
    co_return written.ok() && synced.ok();
  }

  Env& env_;
  client::Options mount_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::vector<std::pair<InodeNumber, char>> files_;
  std::size_t written_count_ = 0;
  bool is_paused_ = false;
  bool is_idle_ = false;
  Scope scope_;
};

/// What is wrong with the files, as a new mount sees them.
Task<std::string> find_wrong(Env* env, client::Options mount, std::vector<std::pair<InodeNumber, char>> files) {
  const std::unique_ptr<client::Filesystem> filesystem = co_await mount_patiently(*env, std::move(mount));
  for (const auto& [inode, byte] : files) {
    const Result<client::Opened> opened = co_await filesystem->open(inode, client::OpenFlags());
    if (!opened.ok()) co_return std::to_string(inode) + ": " + opened.error().message;
    const Result<Buffer> bytes = co_await filesystem->read(opened->handle, 0, kFileSize + 1);
    filesystem->release(opened->handle);
    if (!bytes.ok()) co_return std::to_string(inode) + ": " + bytes.error().message;
    const std::string_view found = text_of(*bytes);
    if (found != std::string(kFileSize, byte))
      co_return fmt::format("{}: {} bytes, first '{}', expected '{}'", inode, found.size(), found.substr(0, 1), byte);
  }
  co_return std::string();
}

Cluster::Redundancy redundancy_for(std::uint64_t seed) {
  return {.copy_count = 2, .write_min = static_cast<std::uint32_t>(1 + seed % 2), .replace_after = 8s};
}

struct Restoring {
  explicit Restoring(std::uint64_t seed)
      : world(seed),
        random(seed),
        cluster(world, static_cast<std::uint32_t>(3 + seed % 2), 1, redundancy_for(seed)),
        people(cluster),
        machine(cluster.new_client()) {
    cluster.start_all();
    client::Options mount = cluster.mount_options(machine);
    machine.start([&](Env& env) {
      auto started = std::make_shared<Overwriting>(env, std::move(mount));
      program = started;
      return started;
    });
    REQUIRE(goes_on());
  }

  /// Each file is overwritten.
  bool goes_on() {
    const std::size_t before = program.lock()->written_count();
    return world.run_until([&] { return program.lock()->written_count() > before + kFiles; }, 120s);
  }
  bool is_whole() {
    people.switch_off_left();
    return !people.is_busy() && cluster.healthy();
  }

  Result<rpc::Value> ask(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return run(world, rpc::call(machine.env().network, cluster.meta_address(), method, std::move(parameters),
                                world.now() + 20s));
  }

  void start_later(SimProcess& process) {
    const Duration down = std::chrono::milliseconds(random.below(15'000));
    world.after(down, [this, &process] {
      if (!process.alive()) cluster.start(process);
    });
  }

  void disturb() {
    const auto slot = static_cast<Slot>(random.below(cluster.slot_count()));
    SimProcess& process = cluster.data(slot);
    people.switch_off_left();
    const bool is_there = !cluster.is_retired(slot) && process.alive();
    switch (random.below(6)) {
      case 0:
        if (!people.is_busy() && cluster.slot_count() < 7) people.add();
        break;
      case 1:
        if (!people.is_busy() && is_there) people.drain(slot);
        break;
      case 2:  // its machine burns
        if (!is_there || !is_whole()) break;
        cluster.retire(slot);
        people.replace(slot);
        break;
      case 3:  // its disk is exchanged
        if (!is_there || !is_whole()) break;
        process.kill();
        process.wipe();
        start_later(process);
        break;
      case 4:
        if (!is_there) break;
        process.kill();
        start_later(process);
        break;
      default:
        cluster.start(cluster.meta());
    }
  }

  /// Nobody waits for a machine that is gone for good once others have what it had.
  bool needs_retired() {
    const HolderTable lists = cluster.lists();
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot)
      if (cluster.is_retired(slot) && !lists.ranges_of(slot).empty()) return true;
    return false;
  }

  void restore(const std::string& name) {
    REQUIRE(world.run_until([&] { return !needs_retired(); }, 200s));
    program.lock()->pause(true);
    REQUIRE(world.run_until([&] { return program.lock()->is_idle(); }, 120s));
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
    REQUIRE(ask("checkpoint.restore", {rpc::Value(name)}).ok());
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    cluster.start(cluster.meta());
    INFO(cluster.describe());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 200s));
    CHECK(wrong() == "");
    program.lock()->pause(false);
  }
  std::string wrong() {
    SimProcess& other = cluster.new_client();
    return run(world, find_wrong(&other.env(), cluster.mount_options(other), program.lock()->files()), 200s);
  }

  SimWorld world;
  SimRandom random;
  Cluster cluster;
  Operator people;
  SimProcess& machine;
  std::weak_ptr<Overwriting> program;
};

}  // namespace

TEST_CASE("files have their newest bytes after a restore, whatever has become of the dataservers", "[restore]") {
  const char* only = std::getenv("MENDFS_SEED");
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    if (only != nullptr && std::to_string(seed) != only) continue;
    INFO("seed " << seed);
    Restoring scenario(seed);
    const Result<rpc::Value> made = scenario.ask("checkpoint.create");
    REQUIRE(made.ok());
    const std::string name = *made->get<std::string>();
    // As a copy of a store is a directory on a real disk.
    REQUIRE(scenario.cluster.meta().disk().make_directory("checkpoints/" + name).ok());
    for (int round = 0; round < 2; ++round) {
      for (int i = 0; i < 6; ++i) {
        scenario.disturb();
        scenario.world.run_for(std::chrono::milliseconds(scenario.random.below(12'000)));
      }
      scenario.restore(name);
      CHECK(scenario.goes_on());
    }
    const bool is_whole = scenario.world.run_until([&] { return scenario.is_whole(); }, 200s);
    INFO(scenario.cluster.describe());
    CHECK(is_whole);
    scenario.program.lock()->pause(true);
    REQUIRE(scenario.world.run_until([&] { return scenario.program.lock()->is_idle(); }, 120s));
    CHECK(scenario.wrong() == "");
  }
}

}  // namespace mendfs::sim
