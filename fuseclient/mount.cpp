#include "fuseclient/mount.h"

#include <chrono>
#include <utility>

#include "cli/known_metaservers.h"
#include "env/addresses.h"
#include "fuseclient/metrics.h"
#include "fuseclient/system/detach.h"
#include "fuseclient/system/read_ahead.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mount_xattr.h"

namespace mendfs::fuse {

Mount::Mount(Env env, Readiness& readiness, Threads& threads, MountPlan plan, MountEvents events)
    : env_(env),
      readiness_(readiness),
      threads_(threads),
      plan_(std::move(plan)),
      events_(std::move(events)),
      filesystem_(env.loop, env.network, env.random, env.log, core_options(), core_hooks()),
      requests_(env.loop, env.log, filesystem_),
      gone_(env.loop) {}

client::Options Mount::core_options() {
  client::Options options = plan_.client;
  options.load = &calls_.load();
  return options;
}

client::Hooks Mount::core_hooks() {
  client::Hooks hooks;
  hooks.invalidate = [this](InodeNumber inode) {
    if (session_) session_->invalidator().forget_pages(inode);
  };
  hooks.forget_pages = [this](InodeNumber inode, std::function<void()> when_done) {
    if (!session_) return when_done();
    session_->invalidator().forget_pages(
        inode, [this, when_done = std::move(when_done)] { env_.loop.post_from_thread(when_done); });
  };
  hooks.forget_attributes = [this](InodeNumber inode, std::function<void()> when_done) {
    if (!session_) return when_done();
    session_->invalidator().forget_attributes(inode, on_last_use(std::move(when_done)));
  };
  hooks.finish_forgetting = [this](InodeNumber inode) {
    if (session_) session_->invalidator().finish_forgetting(inode);
  };
  hooks.raise_size = [this](InodeNumber inode, std::uint64_t size) {
    if (session_) session_->invalidator().raise_size(inode, size);
  };
  hooks.may_miss_cut = [this](InodeNumber inode, std::uint64_t size) {
    return requests_.cuts().may_miss(inode, size, env_.loop.now());
  };
  hooks.forget_name = [this](InodeNumber parent, const std::string& name, Time given_at,
                             std::function<void()> when_done) {
    if (!session_) return when_done();
    // A kernel that already had the name may still be taking the answer in.
    const bool may_be_on_its_way = env_.loop.now() - given_at < timing::kForgetAgainAfter;
    session_->invalidator().forget_name(parent, name, may_be_on_its_way, on_last_use(std::move(when_done)));
  };
  return hooks;
}

/// Calls it on the loop when nobody has the result any more, whichever way that comes about.
Invalidator::Token Mount::on_last_use(std::function<void()> work) {
  return {nullptr, [&loop = env_.loop, work = std::move(work)](void*) { loop.post_from_thread(work); }};
}

/// The next mount of this host finds the filesystem by them, also if those that it names are off.
Task<void> Mount::remember_metaservers() {
  constexpr auto kLookEvery = std::chrono::seconds(1);
  for (std::string before; !is_gone_;) {
    const Result<std::string> now = co_await filesystem_.get_xattr(kRootInode, protocol::kMetaserverXattr);
    if (now.ok() && std::exchange(before, *now) != *now)
      if (const Result<std::vector<Address>> members = parse_addresses(*now); members.ok())
        cli::remember_metaservers(*members);
    co_await sleep_for(env_.loop, kLookEvery);
  }
}

Task<Result<void>> Mount::begin_session() {
  MENDFS_CO_TRY(const RootFolder root, co_await find_root_folder(&filesystem_, plan_.options));
  auto on_ready = [this] {
    env_.loop.post([this] {
      env_.log.info("mounted mountpoint={}", plan_.mountpoint);
      events_.on_ready();
    });
  };
  SessionParts parts{.loop = env_.loop,
                     .readiness = readiness_,
                     .threads = threads_,
                     .requests = requests_,
                     .calls = calls_,
                     .root = root};
  SessionEvents session_events{.on_ready = on_ready, .on_ended = [this] { be_gone(); }};
  MENDFS_CO_TRY(session_, Session::mount(plan_.mountpoint, plan_.options, parts, std::move(session_events)));
  if (auto raised = raise_read_ahead(plan_.mountpoint); !raised.ok())
    env_.log.debug("the kernel reads ahead in small pieces reason=\"{}\"", raised.error().message);
  if (plan_.options.metrics_port != 0)
    metrics_port_ = std::make_unique<MetricsPort>(env_, plan_.options.metrics_port, [this] { return metrics(); });
  scope_.spawn(remember_metaservers());
  co_return Result<void>();
}

std::string Mount::metrics() const {
  return write_metrics({plan_.mountpoint, filesystem_.counters(), filesystem_.servers(), filesystem_.blocked()},
                       calls_);
}

void Mount::be_gone() {
  is_gone_ = true;
  gone_.notify_all();
}

Task<void> Mount::live(Mount* self) {
  auto found = co_await self->filesystem_.mount();
  if (!found.ok()) {
    self->events_.on_failed(found.error().message);
    co_return;
  }
  const Result<void> begun = co_await self->begin_session();
  if (!begun.ok()) {
    co_await self->filesystem_.unmount(self->env_.loop.now());
    self->events_.on_failed(begun.error().message);
    co_return;
  }
  while (!self->is_gone_) {
    auto gone = self->gone_.next();
    (void)co_await gone;
  }
  self->env_.log.info("unmounted mountpoint={}", self->plan_.mountpoint);
  self->requests_.close();
  self->metrics_port_.reset();  // for the next mount here
  co_await self->filesystem_.unmount(self->env_.loop.now() + timing::kUnmountDrain);
  self->events_.on_ended();
}

void Mount::end() {
  if (auto detached = detach_mount(plan_.mountpoint); !detached.ok()) {
    env_.log.error("cannot unmount mountpoint={} reason=\"{}\"", plan_.mountpoint, detached.error().message);
  }
  // The connection to the kernel ends with this process, which gives an error to those who still use the mount.
  be_gone();
}

}  // namespace mendfs::fuse
