#include "fuseclient/mount.h"

#include <chrono>
#include <cstdlib>
#include <utility>

#include "cli/known_metaservers.h"
#include "client/base/retry.h"
#include "env/addresses.h"
#include "fuseclient/hand_over.h"
#include "fuseclient/keeper/shared_files.h"
#include "fuseclient/metrics.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mount_xattr.h"

namespace mendfs::fuse {

Mount::Mount(Env env, Readiness& readiness, Threads& threads, MountPlan plan, const Link& keeper)
    : env_(env),
      readiness_(readiness),
      threads_(threads),
      plan_(std::move(plan)),
      keeper_(keeper),
      filesystem_(env.loop, env.network, env.random, env.log, core_options(), core_hooks()),
      requests_(env.loop, env.log, filesystem_),
      changed_(env.loop) {}

client::Options Mount::core_options() {
  client::Options options = plan_.client;
  options.load = &calls_.load();
  return options;
}

client::Hooks Mount::core_hooks() {
  client::Hooks hooks;
  hooks.invalidate = [this](InodeNumber inode) {
    if (has_kernel()) session_->invalidator().forget_pages(inode);
  };
  hooks.forget_pages = [this](InodeNumber inode, std::function<void()> when_done) {
    if (!has_kernel()) return when_done();
    session_->invalidator().forget_pages(
        inode, [this, when_done = std::move(when_done)] { env_.loop.post_from_thread(when_done); });
  };
  hooks.forget_attributes = [this](InodeNumber inode, std::function<void()> when_done) {
    if (!has_kernel()) return when_done();
    session_->invalidator().forget_attributes(inode, on_last_use(std::move(when_done)));
  };
  hooks.finish_forgetting = [this](InodeNumber inode) {
    if (has_kernel()) session_->invalidator().finish_forgetting(inode);
  };
  hooks.raise_size = [this](InodeNumber inode, std::uint64_t size) {
    if (has_kernel()) session_->invalidator().raise_size(inode, size);
  };
  hooks.may_miss_cut = [this](InodeNumber inode, std::uint64_t size) {
    return requests_.cuts().may_miss(inode, size, env_.loop.now());
  };
  hooks.forget_name = [this](InodeNumber parent, const std::string& name, Time given_at,
                             std::function<void()> when_done) {
    if (!has_kernel()) return when_done();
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

/// The next worker, and the next mount of this host, find the filesystem by them, also if those that it names are off.
Task<void> Mount::remember_metaservers() {
  constexpr auto kLookEvery = std::chrono::seconds(1);
  for (std::string before; !is_gone_;) {
    const Result<std::string> now = co_await filesystem_.get_xattr(kRootInode, protocol::kMetaserverXattr);
    if (now.ok() && std::exchange(before, *now) != *now)
      if (const Result<std::vector<Address>> members = parse_addresses(*now); members.ok()) {
        cli::remember_metaservers(*members);
        keeper_.send(Word::Metaservers, *now);
      }
    co_await sleep_for(env_.loop, kLookEvery);
  }
}

void Mount::start() {
  keeper_watch_ = readiness_.watch(keeper_.descriptor(), [this] { hear_keeper(); });
  scope_.spawn(live());
}

void Mount::hear_keeper() {
  if (!keeper_.has_news()) return;
  std::optional<LinkMessage> message = keeper_.receive();
  if (!message) leave(Word::Failed);
  const Word word = message->word;
  if (word == Word::End) return be_gone();
  told_[word] = std::move(*message);
  changed_.notify_all();
}

Task<LinkMessage> Mount::until_told(Word word) {
  while (!told_.contains(word)) (void)co_await changed_.next();
  LinkMessage message = std::move(told_.at(word));
  told_.erase(word);
  co_return message;
}

void Mount::leave(Word last, const std::string& text) {
  metrics_port_.reset();
  keeper_.send(last, text);
  // Threads may still wait in the kernel and use what destructors would take from them.
  std::_Exit(last == Word::Failed ? EXIT_FAILURE : EXIT_SUCCESS);
}

Task<void> Mount::live() {
  work_.spawn(work());
  while (!is_gone_) (void)co_await changed_.next();
  work_.cancel_all();
  env_.log.info("unmounted mountpoint={}", plan_.mountpoint);
  requests_.close();
  metrics_port_.reset();  // for the next mount here
  co_await filesystem_.unmount(env_.loop.now() + timing::kUnmountDrain);
  leave(Word::Ended);
}

Task<void> Mount::work() {
  const Result<void> is_up = co_await come_up();
  if (!is_up.ok()) {
    // Once it is mounted, the next worker needs the session.
    if (note_.init.empty()) co_await filesystem_.unmount(env_.loop.now());
    leave(Word::Failed, is_up.error().message);
  }
  serve();
  for (;;) {
    (void)co_await until_told(Word::HandOver);
    if (ledger_->has_overflowed()) {
      keeper_.send(Word::Stays, "it has had too many files in use to remember them: mount it anew");
      continue;
    }
    const Result<void> rests = co_await come_to_rest(*session_, calls_, env_.log);
    if (rests.ok()) break;
    keeper_.send(Word::Stays, rests.error().message);
  }
  note_.parked = session_->lock_waits().take_parked();
  ledger_->put(0, note_);
  leave(Word::HandedOver);
}

Task<Result<void>> Mount::come_up() {
  if (plan_.is_candidate) MENDFS_CO_TRY_VOID(co_await try_servers());
  MENDFS_CO_TRY_VOID(co_await take_turn());
  Scope meanwhile;
  if (plan_.options.wait || !note_.init.empty()) {
    MENDFS_CO_TRY_VOID(co_await begin_session());
    if (note_.root != 0) session_->set_root(RootFolder(note_.root));
    meanwhile.spawn(let_calls_wait());
  }
  MENDFS_CO_TRY_VOID(co_await filesystem_.mount(*ledger_, plan_.options.wait));
  if (has_kernel()) co_return Result<void>();
  MENDFS_CO_TRY_VOID(co_await find_root());
  if (!session_) MENDFS_CO_TRY_VOID(co_await begin_session());
  session_->set_root(RootFolder(note_.root));
  co_return Result<void>();
}

/// The old worker goes on unless this program has a key and a level with which it is let in.
Task<Result<void>> Mount::try_servers() {
  client::Options options = plan_.client;
  options.dataservers.clear();
  client::Filesystem trial(env_.loop, env_.network, env_.random, env_.log, std::move(options));
  MENDFS_CO_TRY_VOID(co_await trial.mount());
  co_await trial.unmount(env_.loop.now() + timing::kUnmountDrain);
  keeper_.send(Word::Fit, own_release().version);
  co_return Result<void>();
}

Task<Result<void>> Mount::take_turn() {
  const LinkMessage begin = co_await until_told(Word::Begin);
  MENDFS_CO_TRY(turn_, unpack<WorkerTurn>(begin.text));
  MENDFS_CO_TRY(const std::span<std::uint64_t> memory, map_ledger_file(begin.files.at(0).get()));
  ledger_.emplace(memory.first(memory.size() - LastRequest::kWordCount));
  last_request_ = LastRequest(memory.last<LastRequest::kWordCount>());
  if (const auto handle = last_request_.released_handle()) ledger_->erase(client::NoteKind::Handle, *handle);
  MENDFS_CO_TRY(auto notes, ledger_->read<KernelNote>());
  note_ = std::move(notes[0]);
  MENDFS_CO_TRY_VOID(requests_.second_opens().attach(*ledger_));
  MENDFS_CO_TRY_VOID(requests_.last_lookups().attach(*ledger_));
  if (turn_.follows_crash) note_.parked.clear();  // the kernel has taken them back
  co_return Result<void>();
}

Task<Result<void>> Mount::find_root() {
  for (client::Retry retry(env_.loop);;) {
    const Result<RootFolder> root = co_await find_root_folder(&filesystem_, plan_.options);
    if (root.ok()) {
      note_.root = root->swapped(kRootInode);
      ledger_->put(0, note_);
      co_return Result<void>();
    }
    if (!plan_.options.wait) co_return root.error();
    const std::string& reason = root.error().message;
    if (retry.reason() != reason) env_.log.warn("calls wait reason=\"{}\"", reason);
    retry.failed(reason);
    co_await retry.pause();
  }
}

Task<Result<void>> Mount::begin_session() {
  keeper_.send(Word::WantsDevice);
  LinkMessage given = co_await until_told(Word::Device);
  device_ = std::move(given.files);
  auto on_ready = [this](std::string init) {
    note_.init = std::move(init);
    ledger_->put(0, note_);
    env_.loop.post([this] {
      env_.log.info("mounted mountpoint={}", plan_.mountpoint);
      keeper_.send(Word::Mounted);
    });
  };
  SessionDevice device{given.text, device_.at(0).get(), device_.at(1).get(), plan_.loop_descriptors, last_request_};
  const SessionParts parts{
      .loop = env_.loop, .readiness = readiness_, .threads = threads_, .requests = requests_, .calls = calls_};
  SessionEvents events{.on_ready = on_ready, .on_ended = [this] { be_gone(); }};
  MENDFS_CO_TRY(session_, Session::open(std::move(device), note_.init, plan_.options, parts, std::move(events)));
  co_return Result<void>();
}

/// A take-over is mostly quick, and requests that the kernel still has are safe from another crash.
Task<void> Mount::let_calls_wait() {
  if (has_kernel()) co_await sleep_for(env_.loop, timing::kCallerLookEvery);
  // Should this worker die too, the kernel may not send the release again.
  session_->let_wait(plan_.options.timeout,
                     [this](std::uint64_t handle) { ledger_->erase(client::NoteKind::Handle, handle); });
}

void Mount::serve() {
  for (const InodeNumber inode : filesystem_.written_files()) {
    session_->writing().opened(inode);
    session_->writing().wrote(inode, 0);
  }
  if (plan_.options.metrics_port != 0)
    metrics_port_ = std::make_unique<MetricsPort>(env_, plan_.options.metrics_port, [this] { return metrics(); });
  if (!note_.init.empty())
    env_.log.info("serving version={} crashes={} upgrades={}", own_release().version, turn_.crashes, turn_.upgrades);
  keeper_.send(Word::Serves);
  session_->serve(std::exchange(note_.parked, {}));
  work_.spawn(remember_metaservers());
  work_.spawn(tell_when_steady());
}

Task<void> Mount::tell_when_steady() {
  co_await sleep_for(env_.loop, std::chrono::seconds(1));
  keeper_.send(Word::IsSteady);
}

std::string Mount::metrics() const {
  return write_metrics({plan_.mountpoint, filesystem_.counters(), filesystem_.servers(), filesystem_.blocked(),
                        turn_.crashes, turn_.upgrades},
                       calls_);
}

void Mount::be_gone() {
  is_gone_ = true;
  changed_.notify_all();
}

}  // namespace mendfs::fuse
