// Several mounts, each with a kernel that caches, make, remove, rename and chmod in the same directories, while the
// metaserver is killed and mounts stand still. Whoever looks after such a call has returned sees what it did.
#include <fmt/core.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <set>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/kernel_cache.h"
#include "tests/sim/models/register_model.h"

namespace mendfs::sim {
namespace {

using Place = KernelCache::Place;

constexpr std::uint32_t kMounts = 3;
constexpr std::uint32_t kProcesses = 2;  // of each mount
constexpr int kSteps = 60;               // of each process
const std::vector<std::string> kNames{"a", "b", "c", "d"};

/// What all mounts work on.
struct Tree {
  std::vector<InodeNumber> directories;
  std::map<Place, RegisterModel> names;
  std::map<InodeNumber, RegisterModel> modes;  // of files that stay
  RegisterModel::Moment clock = 0;
  std::uint64_t from_kernel = 0;  // of what was seen
  std::uint64_t seen = 0;
  Duration longest{};  // change
  std::string failure;

  void fail(std::string what) {
    if (failure.empty()) failure = std::move(what);
  }
  void check_name(const char* who, const Place& place, std::uint64_t inode, RegisterModel::Moment since) {
    ++seen;
    if (!names.at(place).sees(inode, since, ++clock))
      fail(fmt::format("{} sees {:x}/{} lead to {:x}, not {:x}", who, place.first, place.second, inode,
                       names.at(place).newest()));
  }
  void check_mode(const char* who, InodeNumber inode, std::uint64_t mode, RegisterModel::Moment since) {
    ++seen;
    if (!modes.at(inode).sees(mode, since, ++clock))
      fail(fmt::format("{} sees mode {:o} of {:x}, not {:o}", who, mode, inode, modes.at(inode).newest()));
  }
};

class Mount {
 public:
  Mount(Env& env, client::Options options, Tree& tree)
      : env_(env),
        tree_(tree),
        kernel_(env.loop),
        filesystem_(env.loop, env.network, env.random, env.log, std::move(options), kernel_.hooks()) {
    scope_.spawn(live(this));
  }
  Mount(const Mount&) = delete;
  Mount& operator=(const Mount&) = delete;
  ~Mount() { scope_.cancel_all(); }

  bool is_done() const { return done_ == kProcesses; }

  /// The kernel answers at any time, also while the mount stands still.
  void look_into_kernel() {
    const RegisterModel::Moment now = ++tree_.clock;
    // specification/faults.md: until its own change has returned, "other programs on that mount can see the old name or
    // attributes".
    for (const auto& [place, kept] : kernel_.names())
      if (const auto inode = kernel_.find(kernel_.names(), place); inode && !being_changed_.contains(place)) {
        ++tree_.from_kernel;
        tree_.check_name("a kernel", place, *inode, now);
      }
    if (chmods_under_way_ > 0) return;
    for (const auto& [inode, kept] : kernel_.modes())
      if (const auto mode = kernel_.find(kernel_.modes(), inode); mode && tree_.modes.contains(inode)) {
        ++tree_.from_kernel;
        tree_.check_mode("a kernel", inode, *mode, now);
      }
  }

 private:
  static Task<void> live(Mount* self) {
    for (;;) {
      const Result<void> mounted = co_await self->filesystem_.mount();
      if (mounted.ok()) break;
      co_await sleep_for(self->env_.loop, 100ms);
    }
    if (self->tree_.directories.empty()) co_await self->make_tree();
    while (self->tree_.directories.size() < 2) co_await sleep_for(self->env_.loop, 50ms);
    for (std::uint32_t i = 0; i < kProcesses; ++i) self->scope_.spawn(work(self));
  }

  Task<void> make_tree() {
    tree_.directories.push_back(kRootInode);
    protocol::MakeRequest request;
    request.parent = kRootInode;
    request.name = "directory";
    request.mode = 0040755;
    const Result<protocol::Attributes> directory = co_await filesystem_.make(request);
    request.name = "file";
    request.mode = 0100644;
    const Result<protocol::Attributes> file = co_await filesystem_.make(request);
    if (!directory.ok() || !file.ok()) co_return tree_.fail("the tree cannot be made");
    tree_.modes.emplace(file->inode, RegisterModel(file->mode));
    for (const InodeNumber parent : {kRootInode, directory->inode})
      for (const std::string& name : kNames) tree_.names[{parent, name}];
    tree_.directories.push_back(directory->inode);
  }

  static Task<void> work(Mount* self) {
    for (int i = 0; i < kSteps && self->tree_.failure.empty(); ++i) {
      const std::uint64_t what = self->env_.random.next() % 8;
      const Time begun = self->env_.loop.now();
      if (what == 0)
        co_await self->chmod();
      else if (what == 1)
        co_await self->rename();
      else if (what < 4)
        co_await self->make_or_remove();
      if (what < 4) self->tree_.longest = std::max(self->tree_.longest, self->env_.loop.now() - begun);
      if (what == 4) co_await self->list();
      if (what > 4) co_await self->look();
      // Mostly at once; now and then long enough for a kernel to be trusted again.
      const std::uint64_t pause_ms = self->env_.random.next() % 10 == 0 ? 2500 : 20;
      co_await sleep_for(self->env_.loop, std::chrono::milliseconds(self->env_.random.next() % pause_ms));
    }
    ++self->done_;
  }

  Place draw() {
    const InodeNumber parent = tree_.directories[env_.random.next() % 2];
    return {parent, kNames[env_.random.next() % kNames.size()]};
  }

  Task<void> make_or_remove() {
    const Place place = draw();
    const Mutex::Lock lock = co_await kernel_.lock_of(place.first).lock();
    RegisterModel& name = tree_.names.at(place);
    if (name.is_changing()) co_return;
    if (name.newest() == 0) {
      protocol::MakeRequest request;
      request.parent = place.first;
      request.name = place.second;
      request.mode = 0100644;
      name.begin(std::nullopt);
      const Result<protocol::Attributes> made = co_await filesystem_.make(std::move(request));
      if (!made.ok()) co_return tree_.fail("make: " + made.error().message);
      kernel_.take_in(filesystem_, place, *made);
      name.returned(made->inode, ++tree_.clock);
    } else {
      protocol::RemoveRequest request;
      request.parent = place.first;
      request.name = place.second;
      name.begin(0);
      being_changed_.insert(place);
      const Result<void> removed = co_await filesystem_.remove(std::move(request));
      being_changed_.erase(place);
      if (!removed.ok()) co_return tree_.fail("remove: " + removed.error().message);
      kernel_.remove(place);
      name.returned(0, ++tree_.clock);
    }
  }

  /// From one directory to the other: both are locked, in one order.
  Task<void> rename() {
    const Place first = draw();
    const Place second{tree_.directories[first.first == kRootInode ? 1 : 0],
                       kNames[env_.random.next() % kNames.size()]};
    const Mutex::Lock lock = co_await kernel_.lock_of(tree_.directories[0]).lock();
    const Mutex::Lock other_lock = co_await kernel_.lock_of(tree_.directories[1]).lock();
    RegisterModel& from = tree_.names.at(first);
    RegisterModel& to = tree_.names.at(second);
    if (from.is_changing() || to.is_changing() || from.newest() == 0) co_return;
    if (!kernel_.find(kernel_.names(), first)) {
      const Result<protocol::Attributes> found = co_await filesystem_.lookup(first.first, first.second);
      if (found.code() == ErrorCode::NotFound) co_return;  // another mount was faster
      if (!found.ok()) co_return tree_.fail("look before a rename: " + found.error().message);
      kernel_.take_in(filesystem_, first, *found);
      if (from.is_changing() || to.is_changing() || from.newest() == 0) co_return;
    }
    protocol::RenameRequest request;
    request.parent = first.first;
    request.name = first.second;
    request.new_parent = second.first;
    request.new_name = second.second;
    const std::uint64_t inode = from.newest();
    from.begin(0);
    to.begin(inode);
    being_changed_.insert({first, second});
    Result<void> renamed = co_await filesystem_.rename(request);
    // Linux then looks the names up again, and tries once more (retry_estale() in fs/namei.c).
    if (renamed.code() == ErrorCode::StaleHandle) {
      const Result<protocol::Attributes> found = co_await filesystem_.lookup(first.first, first.second);
      if (found.ok()) kernel_.take_in(filesystem_, first, *found);
      renamed = co_await filesystem_.rename(std::move(request));
    }
    being_changed_.erase(first);
    being_changed_.erase(second);
    if (!renamed.ok()) co_return tree_.fail("rename: " + renamed.error().message);
    kernel_.move(first, second);
    from.returned(0, ++tree_.clock);
    to.returned(inode, ++tree_.clock);
  }

  Task<void> chmod() {
    auto& [inode, mode] = *tree_.modes.begin();
    if (mode.is_changing()) co_return;
    protocol::SetAttributesRequest request;
    request.inode = inode;
    request.mode = static_cast<std::uint32_t>(env_.random.next() % 0777);
    mode.begin(0100000 | *request.mode);
    ++chmods_under_way_;
    const Result<protocol::Attributes> changed = co_await filesystem_.set_attributes(std::move(request));
    --chmods_under_way_;
    if (!changed.ok()) co_return tree_.fail("chmod: " + changed.error().message);
    kernel_.drop(filesystem_, changed->inode);
    mode.returned(changed->mode, ++tree_.clock);
  }

  /// As ls(1), a name at a time.
  Task<void> list() {
    const InodeNumber directory = draw().first;
    const RegisterModel::Moment since = ++tree_.clock;
    std::map<std::string, InodeNumber> listed;
    for (std::uint64_t cookie = 0;;) {
      const Result<protocol::ReadDirectoryReply> page = co_await filesystem_.read_directory(directory, cookie, 1);
      if (!page.ok()) co_return tree_.fail("list: " + page.error().message);
      for (const protocol::Dentry& entry : page->entries) listed[entry.name] = entry.attributes.inode;
      if (page->end) break;
      cookie = page->entries.back().cookie;
    }
    for (const std::string& name : kNames) tree_.check_name("a listing", {directory, name}, listed[name], since);
  }

  /// As stat(2): what the kernel has not, it asks for.
  Task<void> look() {
    const RegisterModel::Moment since = ++tree_.clock;
    const InodeNumber file = tree_.modes.begin()->first;
    if (!kernel_.find(kernel_.modes(), file)) {
      const Result<protocol::Attributes> found = co_await filesystem_.get_attributes(file);
      if (!found.ok()) co_return tree_.fail("stat: " + found.error().message);
      tree_.check_mode("a mount", file, found->mode, since);
      kernel_.take_in(filesystem_, *found);
    }
    const Place place = draw();
    if (kernel_.find(kernel_.names(), place)) co_return;
    const RegisterModel::Moment later = ++tree_.clock;
    const Result<protocol::Attributes> found = co_await filesystem_.lookup(place.first, place.second);
    if (!found.ok() && found.code() != ErrorCode::NotFound) co_return tree_.fail("look: " + found.error().message);
    tree_.check_name("a mount", place, found.ok() ? found->inode : 0, later);
    if (found.ok()) kernel_.take_in(filesystem_, place, *found);
  }

  Env& env_;
  Tree& tree_;
  KernelCache kernel_;
  client::Filesystem filesystem_;
  std::uint32_t done_ = 0;
  std::uint32_t chmods_under_way_ = 0;
  std::set<Place> being_changed_;  // by this mount
  Scope scope_;
};

class Run {
 public:
  Run(std::uint64_t seed, bool has_faults) : world_(seed), cluster_(world_, 2), has_faults_(has_faults) {}

  std::string execute() {
    cluster_.start_all();
    for (std::uint32_t i = 0; i < kMounts; ++i) {
      SimProcess& machine = cluster_.new_client();
      machines_.push_back(&machine);
      client::Options options = cluster_.mount_options(machine);
      machine.start([&](Env& env) {
        auto mount = std::make_shared<Mount>(env, std::move(options), tree_);
        mounts_.push_back(mount);
        return mount;
      });
    }
    look_into_kernels();
    if (!world_.run_until([&] { return tree_.directories.size() == 2 || !tree_.failure.empty(); }, 60s))
      return "the filesystem cannot be mounted";
    const Time faults_end = world_.now() + 40s;
    while (has_faults_ && world_.now() < faults_end && !is_over()) {
      world_.run_for(std::chrono::milliseconds(world_.random().below(4000)));
      strike();
    }
    if (!world_.run_until([&] { return is_over(); }, 300s)) return "somebody waits for ever: " + cluster_.describe();
    return tree_.failure;
  }
  const Tree& tree() const { return tree_; }

 private:
  void look_into_kernels() {
    for (const auto& mount : mounts_)
      if (const auto living = mount.lock()) living->look_into_kernel();
    world_.after(5ms, [this] { look_into_kernels(); });
  }

  bool is_over() const {
    return !tree_.failure.empty() ||
           std::all_of(mounts_.begin(), mounts_.end(), [](const auto& mount) { return mount.lock()->is_done(); });
  }

  void strike() {
    SimLoop& loop = machines_[world_.random().below(kMounts)]->loop();
    const std::uint64_t what = world_.random().below(4);
    if (what == 0) {
      cluster_.start(cluster_.meta());  // killed first
    } else if (!loop.paused()) {
      loop.set_paused(true);
      // After the longest its session has ended.
      const Duration duration = what == 1 ? Duration(25s) : std::chrono::milliseconds(world_.random().below(8000));
      world_.after(duration, [&loop] { loop.set_paused(false); });
    }
  }

  Tree tree_;
  SimWorld world_;
  Cluster cluster_;
  bool has_faults_;
  std::vector<SimProcess*> machines_;
  std::vector<std::weak_ptr<Mount>> mounts_;
};

}  // namespace

TEST_CASE("what a finished call did is seen on every mount, whatever stands still or is killed", "[visible]") {
  const std::uint64_t seed = GENERATE(range(1, 41));
  INFO("seed " << seed);
  Run run(seed, true);
  CHECK(run.execute() == "");
  CHECK(run.tree().seen > 0);
}

TEST_CASE("mounts that all run do not wait for each other", "[visible]") {
  const std::uint64_t seed = GENERATE(range(1, 21));
  INFO("seed " << seed);
  Run run(seed, false);
  CHECK(run.execute() == "");
  CHECK(run.tree().from_kernel > 0);
  CHECK(run.tree().longest < 1s);
}

}  // namespace mendfs::sim
