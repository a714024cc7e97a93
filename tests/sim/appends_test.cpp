// Several mounts append records to one file, while the metaserver is killed and loses power, and mounts are killed and
// stand still. Each record that was acknowledged is in the file, whole and once.
#include <fmt/core.h>

#include <catch2/catch.hpp>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/small_files.h"

namespace mendfs::sim::appends_test {
namespace {

constexpr std::uint32_t kMounts = 3;
constexpr std::uint32_t kWriters = 2;  // of each mount
constexpr int kRecords = 20;           // of each writer

struct Log {
  InodeNumber inode = 0;
  std::uint64_t last = 0;                 // numbers records
  std::vector<std::string> acknowledged;  // fsync or close has succeeded
  std::vector<std::string> doubtful;      // their writer died, or got an error
  std::string failure;

  void fail(std::string what) {
    if (failure.empty()) failure = std::move(what);
  }
};

std::string new_record(Log& log, SimRandom& random) {
  std::string record = fmt::format("<{}:", ++log.last);
  // Some span several blocks.
  const std::uint64_t size = random.one_in(4) ? random.between(500, 3000) : random.between(1, 100);
  record.append(size, static_cast<char>('a' + log.last % 26));
  return record + ">\n";
}

class Appending {
 public:
  Appending(Env& env, client::Options mount, Log& log, bool syncs)
      : env_(env), mount_(std::move(mount)), log_(log), syncs_(syncs), random_(env.random.next()) {
    scope_.spawn(live(this));
  }
  Appending(const Appending&) = delete;
  Appending& operator=(const Appending&) = delete;
  ~Appending() {
    log_.doubtful.insert(log_.doubtful.end(), under_way_.begin(), under_way_.end());
    scope_.cancel_all();
    filesystem_.reset();
  }

  bool is_done() const { return done_ == kWriters; }

 private:
  static Task<void> live(Appending* self) {
    client::Options mount = self->mount_;
    self->filesystem_ = co_await mount_patiently(self->env_, std::move(mount));
    if (self->log_.inode == 0) co_await self->make();
    while (self->log_.inode == 0) co_await sleep_for(self->env_.loop, 50ms);
    for (std::uint32_t i = 0; i < kWriters; ++i) self->scope_.spawn(self->work());
  }

  Task<void> make() {
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = "log";
    request.mode = 0100644;
    const Result<client::Opened> made = co_await filesystem_->create(std::move(request), client::OpenFlags());
    if (!made.ok()) co_return;  // another mount has made it
    filesystem_->release(made->handle);
    log_.inode = made->attributes.inode;
  }

  Task<void> work() {
    std::optional<client::HandleId> handle;
    for (int i = 0; i < kRecords && log_.failure.empty(); ++i) {
      if (!handle) {
        client::OpenFlags flags;
        flags.write = true;
        const Result<client::Opened> opened = co_await filesystem_->open(log_.inode, flags);
        if (!opened.ok()) co_return log_.fail("open: " + opened.error().message);
        handle = opened->handle;
      }
      const std::string record = new_record(log_, random_);
      under_way_.insert(record);
      const bool is_kept = co_await append(*handle, record);
      under_way_.erase(record);
      (is_kept ? log_.acknowledged : log_.doubtful).push_back(record);
      if (!syncs_ || random_.one_in(4)) {
        filesystem_->release(*handle);
        handle.reset();
      }
      co_await sleep_for(env_.loop, std::chrono::milliseconds(random_.below(400)));
    }
    if (handle) filesystem_->release(*handle);
    ++done_;
  }

  /// Where the kernel takes the end to be does not matter.
  Task<bool> append(client::HandleId handle, std::string record) {
    Buffer bytes = Buffer::copy_of(bytes_of(record));
    client::PreparedWrite prepared = client::prepare_write(random_.below(5000), std::move(bytes), kBlockSizeDefault);
    client::WriteFlags flags;
    flags.append = true;
    const Result<std::uint32_t> written = co_await filesystem_->write(handle, std::move(prepared), flags);
    if (!written.ok()) co_return false;
    Result<void> kept;
    if (syncs_)
      kept = co_await filesystem_->fsync(handle, random_.one_in(2));
    else
      kept = co_await filesystem_->flush(handle);
    co_return kept.ok();
  }

  Env& env_;
  client::Options mount_;
  Log& log_;
  const bool syncs_;
  SimRandom random_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::set<std::string> under_way_;
  std::uint32_t done_ = 0;
  Scope scope_;
};

/// Reads the file when all is over.
class Audit {
 public:
  Audit(Env& env, client::Options mount, Log& log) : env_(env), mount_(std::move(mount)), log_(log) {
    scope_.spawn(live(this));
  }
  Audit(const Audit&) = delete;
  Audit& operator=(const Audit&) = delete;
  ~Audit() {
    scope_.cancel_all();
    filesystem_.reset();
  }
  bool is_done() const { return is_done_; }

 private:
  static Task<void> live(Audit* self) {
    client::Options mount = self->mount_;
    self->filesystem_ = co_await mount_patiently(self->env_, std::move(mount));
    const Result<client::Opened> opened = co_await self->filesystem_->open(self->log_.inode, client::OpenFlags());
    if (!opened.ok()) co_return self->log_.fail("the log cannot be opened: " + opened.error().message);
    const Result<Buffer> bytes = co_await self->filesystem_->read(opened->handle, 0, 1u << 20);
    if (!bytes.ok()) co_return self->log_.fail("the log cannot be read: " + bytes.error().message);
    self->check(std::string(text_of(*bytes)));
    self->is_done_ = true;
  }

  void check(const std::string& content) {
    for (const std::string& record : log_.acknowledged) {
      const std::size_t place = content.find(record);
      const std::string name = record.substr(0, record.find(':'));
      if (place == std::string::npos) return log_.fail(name + " is lost");
      if (content.find(record, place + 1) != std::string::npos) return log_.fail(name + " is there twice");
    }
  }

  Env& env_;
  client::Options mount_;
  Log& log_;
  std::unique_ptr<client::Filesystem> filesystem_;
  bool is_done_ = false;
  Scope scope_;
};

class Run {
 public:
  explicit Run(std::uint64_t seed) : world_(seed), cluster_(world_, 3), syncs_(seed % 2 == 0) {}

  std::string execute() {
    cluster_.start_all();
    for (std::uint32_t i = 0; i < kMounts; ++i) {
      machines_.push_back(&cluster_.new_client());
      start(i);
    }
    if (!world_.run_until([&] { return log_.inode != 0; }, 60s)) return "the filesystem cannot be mounted";
    const Time faults_end = world_.now() + 40s;
    while (world_.now() < faults_end && !is_over()) {
      world_.run_for(std::chrono::milliseconds(world_.random().below(6000)));
      strike();
    }
    cluster_.start_all();
    for (SimProcess* machine : machines_) machine->loop().set_paused(false);
    if (!world_.run_until([&] { return is_over(); }, 300s)) return "somebody waits for ever: " + cluster_.describe();
    return log_.failure.empty() ? audit() : log_.failure;
  }

 private:
  void start(std::uint32_t which) {
    client::Options mount = cluster_.mount_options(*machines_[which]);
    machines_[which]->start([&](Env& env) {
      auto program = std::make_shared<Appending>(env, std::move(mount), log_, syncs_);
      programs_[which] = program;
      return program;
    });
  }

  bool is_over() const {
    return !log_.failure.empty() || std::all_of(std::begin(programs_), std::end(programs_), [](const auto& program) {
      return !program.expired() && program.lock()->is_done();
    });
  }

  void strike() {
    const auto which = static_cast<std::uint32_t>(world_.random().below(kMounts));
    SimProcess& mount = *machines_[which];
    switch (world_.random().below(5)) {
      case 0:
        cluster_.start(cluster_.meta());  // killed first
        break;
      case 1:
        cluster_.meta().power_cut();
        cluster_.start(cluster_.meta());
        break;
      case 2:
        if (mount.loop().paused()) break;
        mount.kill();
        start(which);
        break;
      default:
        if (mount.loop().paused()) break;
        mount.loop().set_paused(true);
        // After the longer pause its session has ended.
        world_.after(world_.random().one_in(2) ? 2s : 25s, [&mount] { mount.loop().set_paused(false); });
        break;
    }
  }

  std::string audit() {
    SimProcess& machine = cluster_.new_client();
    client::Options mount = cluster_.mount_options(machine);
    std::weak_ptr<Audit> audit;
    machine.start([&](Env& env) {
      auto program = std::make_shared<Audit>(env, std::move(mount), log_);
      audit = program;
      return program;
    });
    const auto is_audited = [&] { return !log_.failure.empty() || audit.lock()->is_done(); };
    if (!world_.run_until(is_audited, 100s)) return "the log cannot be read: " + cluster_.describe();
    return log_.failure;
  }

  Log log_;
  SimWorld world_;
  Cluster cluster_;
  const bool syncs_;
  std::vector<SimProcess*> machines_;
  std::weak_ptr<Appending> programs_[kMounts];
};

/// One mount appends without an fsync, and then another one. How long the second append takes.
Duration append_by_turns(std::uint64_t seed, std::optional<Duration> power_cut_after) {
  SmallFiles files(seed, 2);
  SimWorld& world = files.world;
  const client::HandleId first = files.make("log");
  REQUIRE(run(world, files.filesystem->fsync(first, false)).ok());
  const auto other = files.mount(files.cluster.new_client());
  client::OpenFlags writing;
  writing.write = true;
  const InodeNumber inode = run(world, other->lookup(kRootInode, "log"))->inode;
  const client::HandleId second = run(world, other->open(inode, writing))->handle;
  const auto append = [](client::Filesystem& mount, client::HandleId handle, std::string_view record) {
    client::WriteFlags flags;
    flags.append = true;
    return mount.write(handle, client::prepare_write(0, Buffer::copy_of(bytes_of(record)), kBlockSizeDefault), flags);
  };
  REQUIRE(run(world, append(*files.filesystem, first, "first,")).ok());
  std::optional<Result<std::uint32_t>> appended;
  Scope scope;
  scope.spawn(detail::keep_result(append(*other, second, "second"), &appended));
  const Time begun = world.now();
  if (power_cut_after) {
    world.run_for(*power_cut_after);
    files.cluster.meta().power_cut();
    files.cluster.start(files.cluster.meta());
    // Both hear of the restart at once.
    REQUIRE(run(world, files.filesystem->statfs()).ok());
    REQUIRE(run(world, other->statfs()).ok());
  }
  REQUIRE(world.run_until([&] { return appended.has_value(); }, 60s));
  const Duration taken = world.now() - begun;
  REQUIRE(run(world, other->fsync(second, false)).ok());
  REQUIRE(run(world, files.filesystem->fsync(first, false)).ok());
  CHECK(files.read("log") == "first,second");
  return taken;
}

}  // namespace

TEST_CASE("what several mounts append is there once, whatever fails", "[appends]") {
  const std::uint64_t seed = GENERATE(range(1, 61));
  INFO("seed " << seed);
  CHECK(Run(seed).execute() == "");
}

TEST_CASE("an append is not written over because the metaserver loses power as the right changes hands", "[appends]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed " << seed);
    // Just before the second mount gets the right to append.
    const Duration taken = append_by_turns(seed, std::nullopt);
    append_by_turns(seed, taken - seed * 100us);
  }
}

}  // namespace mendfs::sim::appends_test
