// Processes of several mounts count together in one file, each step under a lock, while the metaserver is killed and
// loses power, and mounts are killed and stand still. No step is lost, and nobody is let in beside somebody else.
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <cstring>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim::locks_test {
namespace {

using client::LockOutcome;
using protocol::LockType;

constexpr std::uint32_t kMounts = 3;
constexpr std::uint32_t kProcesses = 2;  // of each mount
constexpr int kSteps = 15;               // of each process

struct Tally {
  InodeNumber inode = 0;
  std::uint64_t count = 0;      // in the file, at least
  std::uint64_t doubtful = 0;   // steps of those who died, or lost their lock, on the way
  const void* owner = nullptr;  // the process that has the lock exclusively
  int sharers = 0;
  std::string failure;

  void fail(std::string what) {
    if (failure.empty()) failure = std::move(what);
  }
};

class Counting {
 public:
  Counting(Env& env, client::Options mount, Tally& tally) : env_(env), mount_(std::move(mount)), tally_(tally) {
    scope_.spawn(live(this));
  }
  Counting(const Counting&) = delete;
  Counting& operator=(const Counting&) = delete;
  ~Counting() {
    scope_.cancel_all();
    filesystem_.reset();
  }

  bool is_done() const { return done_ == kProcesses; }
  /// Its locks may go to others from now on.
  void lose_locks() {
    ++losses_;
    for (Process& process : processes_) {
      if (tally_.owner == &process) {
        tally_.owner = nullptr;
        ++tally_.doubtful;
      }
      if (process.shares) --tally_.sharers;
      process.shares = false;
    }
  }

 private:
  struct Process {
    std::uint64_t number = 0;
    client::HandleId handle = 0;
    bool shares = false;
  };

  static Task<void> live(Counting* self) {
    client::Options mount = self->mount_;
    self->filesystem_ = co_await mount_patiently(self->env_, std::move(mount));
    if (self->tally_.inode == 0) {
      protocol::MakeRequest request;
      request.parent = kRootInode;
      request.name = "count";
      request.mode = 0100644;
      client::OpenFlags flags;
      flags.write = true;
      const Result<client::Opened> made = co_await self->filesystem_->create(std::move(request), flags);
      if (made.ok()) {
        const bool is_written = co_await self->write(made->handle, 0);
        if (!is_written) co_return self->tally_.fail("the file cannot be made");
        self->filesystem_->release(made->handle);
        self->tally_.inode = made->attributes.inode;
      }
    }
    while (self->tally_.inode == 0) co_await sleep_for(self->env_.loop, 50ms);
    for (std::uint32_t i = 0; i < kProcesses; ++i) {
      self->processes_[i].number = i + 1;
      self->scope_.spawn(work(self, &self->processes_[i]));
    }
  }

  static Task<void> work(Counting* self, Process* process) {
    for (int step = 0; step < kSteps && self->tally_.failure.empty(); ++step) {
      client::OpenFlags flags;
      flags.write = true;
      const Result<client::Opened> opened = co_await self->filesystem_->open(self->tally_.inode, flags);
      if (!opened.ok()) co_return self->tally_.fail("open: " + opened.error().message);
      process->handle = opened->handle;
      if (self->env_.random.next() % 4 == 0) co_await self->give_up(process);
      const bool shares = self->env_.random.next() % 4 == 0;
      const int losses = self->losses_;
      const Result<LockOutcome> locked =
          co_await self->filesystem_->lock(self->wish(process, shares ? LockType::Shared : LockType::Exclusive));
      if (!locked.ok()) co_return self->tally_.fail("lock: " + locked.error().message);
      if (*locked != LockOutcome::Granted)
        co_return self->tally_.fail(fmt::format("a lock is refused: {}", static_cast<int>(*locked)));
      // A mount that stood still may hear of a grant when others have the lock already.
      const bool is_sure = losses == self->losses_;
      if (shares)
        co_await self->look(process, is_sure);
      else
        co_await self->count(process, is_sure);
      co_await self->leave(process);
      co_await sleep_for(self->env_.loop, std::chrono::milliseconds(self->env_.random.next() % 300));
    }
    ++self->done_;
  }

  static protocol::LockOwner owner(const Process* process) { return {.session = {}, .number = process->number}; }
  client::LockWish wish(const Process* process, LockType type) const {
    return {.handle = process->handle,
            .inode = tally_.inode,
            .lock = {.owner = owner(process), .type = type, .bytes = {}, .pid = 0, .since = 0},
            .waits = true};
  }

  /// A signal ends the wait, perhaps in the moment in which the lock is granted: the process does not have it.
  Task<void> give_up(Process* process) {
    std::optional<Result<LockOutcome>> result;
    {
      Scope waiting;
      waiting.spawn(detail::keep_result(filesystem_->lock(wish(process, LockType::Exclusive)), &result));
      co_await sleep_for(env_.loop, std::chrono::microseconds(env_.random.next() % 3000));
    }
    if (result) (void)co_await filesystem_->unlock(tally_.inode, owner(process), {});
  }

  /// Releases the lock, or closes a descriptor of which another process has a copy, or the only one.
  Task<void> leave(Process* process) {
    const std::uint64_t how = env_.random.next() % 3;
    if (how == 0) (void)co_await filesystem_->unlock(tally_.inode, owner(process), {});
    if (how > 0) co_await filesystem_->end_locks(tally_.inode, process->number);
    if (how == 1) co_await sleep_for(env_.loop, 2500ms);
    filesystem_->release(process->handle);
  }

  Task<void> count(Process* process, bool is_sure) {
    if (is_sure && (tally_.owner != nullptr || tally_.sharers > 0)) tally_.fail("somebody else has the lock");
    if (is_sure)
      tally_.owner = process;
    else
      ++tally_.doubtful;
    const std::optional<std::uint64_t> found = co_await read(process->handle);
    // Not if the lock is lost: what is read then counts for nothing.
    if (found && tally_.owner == process) check(*found);
    if (found) {
      const bool is_written = co_await write(process->handle, *found + 1);
      if (tally_.owner == process && is_written) ++tally_.count;
      if (tally_.owner == process && !is_written) ++tally_.doubtful;
    }
    if (tally_.owner == process) tally_.owner = nullptr;
  }

  Task<void> look(Process* process, bool is_sure) {
    if (!is_sure) co_return;
    if (tally_.owner != nullptr) tally_.fail("somebody else has the lock exclusively");
    process->shares = true;
    ++tally_.sharers;
    for (int i = 0; i < 2; ++i) {
      const std::optional<std::uint64_t> found = co_await read(process->handle);
      if (found && process->shares) check(*found);
      co_await sleep_for(env_.loop, 5ms);
    }
    if (process->shares) --tally_.sharers;
    process->shares = false;
  }

  void check(std::uint64_t found) {
    if (found < tally_.count || found > tally_.count + tally_.doubtful)
      tally_.fail(fmt::format("the file says {}, not {} and up to {} more", found, tally_.count, tally_.doubtful));
    tally_.count = found;
    tally_.doubtful = 0;
  }

  Task<std::optional<std::uint64_t>> read(client::HandleId handle) {
    const Result<Buffer> bytes = co_await filesystem_->read(handle, 0, 8);
    if (!bytes.ok()) co_return std::nullopt;
    std::uint64_t number = 0;
    if (bytes->size() != sizeof number) tally_.fail("the file is too short");
    if (bytes->size() == sizeof number) std::memcpy(&number, bytes->data(), sizeof number);
    co_return number;
  }
  Task<bool> write(client::HandleId handle, std::uint64_t number) {
    std::string text(sizeof number, '\0');
    std::memcpy(text.data(), &number, sizeof number);
    client::PreparedWrite prepared = client::prepare_write(0, Buffer::copy_of(bytes_of(text)), kBlockSizeDefault);
    const Result<std::uint32_t> written = co_await filesystem_->write(handle, std::move(prepared));
    if (!written.ok()) co_return false;
    const Result<void> synced = co_await filesystem_->fsync(handle, true);
    co_return synced.ok();
  }

  Env& env_;
  client::Options mount_;
  Tally& tally_;
  std::unique_ptr<client::Filesystem> filesystem_;
  Process processes_[kProcesses];
  std::uint32_t done_ = 0;
  int losses_ = 0;
  Scope scope_;
};

class Run {
 public:
  explicit Run(std::uint64_t seed) : world_(seed), cluster_(world_, 3) {}

  std::string execute() {
    cluster_.start_all();
    for (std::uint32_t i = 0; i < kMounts; ++i) start(i);
    if (!world_.run_until([&] { return tally_.inode != 0 || !tally_.failure.empty(); }, 60s))
      return "the filesystem cannot be mounted";
    const Time faults_end = world_.now() + 40s;
    while (world_.now() < faults_end && !is_over()) {
      world_.run_for(std::chrono::milliseconds(world_.random().below(4000)));
      strike();
    }
    cluster_.start_all();
    for (std::uint32_t i = 0; i < kMounts; ++i) machine_of(i).loop().set_paused(false);
    if (!world_.run_until([&] { return is_over(); }, 200s)) return "somebody waits for ever: " + cluster_.describe();
    return tally_.failure;
  }

 private:
  SimProcess& machine_of(std::uint32_t which) {
    while (machines_.size() <= which) machines_.push_back(&cluster_.new_client());
    return *machines_[which];
  }

  void start(std::uint32_t which) {
    SimProcess& machine = machine_of(which);
    client::Options mount = cluster_.mount_options(machine);
    machine.start([&](Env& env) {
      auto program = std::make_shared<Counting>(env, std::move(mount), tally_);
      programs_[which] = program;
      return program;
    });
  }

  bool is_over() const {
    return !tally_.failure.empty() || std::all_of(std::begin(programs_), std::end(programs_), [](const auto& program) {
      return !program.expired() && program.lock()->is_done();
    });
  }

  void strike() {
    const auto which = static_cast<std::uint32_t>(world_.random().below(kMounts));
    SimProcess& mount = machine_of(which);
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
        programs_[which].lock()->lose_locks();
        mount.kill();
        start(which);
        break;
      case 3:
        pause(which, 2s);
        break;
      case 4:
        pause(which, 25s);
        break;
    }
  }

  /// For long: its session ends.
  void pause(std::uint32_t which, Duration duration) {
    SimProcess& mount = machine_of(which);
    if (mount.loop().paused()) return;
    mount.loop().set_paused(true);
    if (duration > 10s) programs_[which].lock()->lose_locks();
    world_.after(duration, [&mount] { mount.loop().set_paused(false); });
  }

  Tally tally_;
  SimWorld world_;
  Cluster cluster_;
  std::vector<SimProcess*> machines_;
  std::weak_ptr<Counting> programs_[kMounts];
};

}  // namespace

TEST_CASE("locks let in one at a time whatever fails, and no step under them is lost", "[locks]") {
  const std::uint64_t seed = GENERATE(range(1, 61));
  INFO("seed " << seed);
  CHECK(Run(seed).execute() == "");
}

}  // namespace mendfs::sim::locks_test
