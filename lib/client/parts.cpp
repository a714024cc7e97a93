#include "client/parts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/session/load_reports.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

Filesystem::Parts::Parts(Loop& its_loop, Network& its_network, Random& random, Logger& its_log, Options its_options,
                         Hooks its_hooks)
    : loop(its_loop),
      network(its_network),
      log(its_log),
      options(std::move(its_options)),
      hooks(std::move(its_hooks)),
      background(loop),
      waits(loop, log, [this](InodeNumber inode) { return inodes.name_of(inode); }),
      forgetting(loop),
      cache(cache_hooks()),
      kernel(loop, hooks, cache),
      meta(loop, network, random, log, waits, options.metaservers, options.timeout),
      inodes(loop, meta, cache),
      read_times(loop, meta, inodes, !options.noatime && !options.read_only),
      servers(loop, network, meta, [this] { on_server_return(); }),
      syncer(loop, waits, servers, options.timeout),
      sender(loop, network, waits, meta, inodes, servers, options.timeout),
      writer(loop, first_versions, sender, syncer,
             [this](const File& file, const Error& error) { on_loss(file, error); }),
      reporter(loop, background, meta, cache, inodes, writer),
      setter(loop, options, background, meta, inodes, read_times, writer, reporter),
      rollback(background, meta, cache, writer),
      watch(loop, background, meta, cache, forgetting, inodes, writer, reporter),
      finder(loop, network, meta, servers),
      auditor(loop, servers, log, random.next(), options.audit),
      reader(loop, log, waits, inodes, servers, auditor, options.timeout, options.verifiers),
      kept_checks(loop, options, kernel.kept_pages, inodes, auditor),
      read_ahead(loop, reader),
      names(options, background, meta, cache, inodes, writer, syncer, reporter),
      handles(loop, options, background, meta, cache, kernel, inodes, first_versions, names, reporter, setter, watch,
              read_ahead),
      lock_table(loop),
      lock_calls(loop, meta, reporter, lock_table),
      lock_flusher(inodes, writer, reporter),
      lock_invalidator(cache, kernel, inodes, handles),
      lock_decider(loop, meta, cache, lock_table, lock_calls, lock_flusher, lock_invalidator),
      lock_protocol(loop, lock_table, lock_calls, lock_decider, lock_invalidator),
      locks(lock_table, lock_calls, lock_flusher, lock_invalidator, lock_decider, lock_protocol),
      holes(loop, kernel, inodes, servers),
      appends(loop, background, inodes, writer, reporter, lock_protocol),
      io(loop, options, background, meta, cache, kernel, inodes, read_times, handles, writer, syncer, reporter, setter,
         read_ahead, appends),
      cloner(options, random, background, meta, cache, kernel, handles, writer, reporter),
      copier(loop, handles, holes, io, cloner) {
  meta.set_hooks(meta_hooks());
}

MetaCache::Hooks Filesystem::Parts::cache_hooks() {
  using Span = MetaCache::Span;
  return {
      .now = [this] { return loop.now(); },
      .forget_attributes = [this](InodeNumber inode,
                                  Span given) { hooks.forget_attributes(inode, forgetting.begin(inode, given.until)); },
      .forget_name =
          [this](InodeNumber parent, const std::string& name, Span given) {
            hooks.forget_name(parent, name, given.from, forgetting.begin(parent, given.until));
          },
      .outlast_name = [this](InodeNumber parent, Span given) { (void)forgetting.begin(parent, given.until); }};
}

/// These hooks can run before start(): the session is kept from its opening on, even if the mount then fails.
MetaClient::Hooks Filesystem::Parts::meta_hooks() {
  MetaClient::Hooks from_meta;
  from_meta.is_open = [this](InodeNumber inode) { return handles.is_open(inode); };
  from_meta.on_new_epoch = [this] {
    cache.reset();
    kernel.kept_pages.forget_all();  // a restore may have taken changes back, and their numbers with them
    watch.look_again_at_all(false);
    if (is_started) lock_calls.claim_all();
  };
  from_meta.on_new_view = [this] { cache.forget_before(0); };
  from_meta.on_lost_session = [this] {
    if (is_started) locks.revoke_all();
  };
  from_meta.on_new_session = [this] {
    cache.reset();
    if (is_started) locks.lose_all();  // first: what was written under them must not be sent
    if (is_started) save();
    watch.look_again_at_all(true);
  };
  from_meta.newest_list = [this] { return servers.lists()->newest(); };
  from_meta.ring_digest = [this] { return servers.digest(); };
  from_meta.on_broken_locks = [this](const std::vector<InodeNumber>& broken) {
    if (is_started) locks.break_locks(broken);
  };
  from_meta.on_ring = [this](const protocol::RingInfo& ring) {
    if (is_started) follow(ring);
  };
  from_meta.on_changed = [this](const protocol::MetaReply& reply) {
    inodes.rooms.learn(reply.rooms, reply.epoch);
    inodes.rooms.learn(reply.touched);
    // What a change of ours touched goes into the cache.
    if (reply.repeated)
      cache.forget_before(reply.index);
    else
      cache.changed_here(reply.touched, reply.index);
  };
  return from_meta;
}

protocol::OpenSessionRequest Filesystem::Parts::opening() const {
  protocol::OpenSessionRequest request;
  for (const Address& address : options.dataservers) request.addresses.push_back(to_string(address));
  request.root_uid = options.root_uid;
  request.root_gid = options.root_gid;
  request.client_name = options.client_name;
  request.client_kind = options.client_kind;
  return request;
}

void Filesystem::Parts::save() {
  note.session = meta.session();
  if (inodes.ledger != nullptr) inodes.ledger->put(0, note);
}

void Filesystem::Parts::start(const protocol::OpenSessionRequest::Answer& session) {
  protocol::HelloRequest hello;
  hello.cluster = session.cluster;
  hello.ring = session.ring.number;
  hello.session = meta.session();
  servers.set_hello(hello);
  is_started = true;
  note.cluster = session.cluster;
  save();
  background.spawn(watch.watch_changes([this](const auto& recalls) { on_recalls(recalls); }));
  background.spawn(finder.run());
  background.spawn(run_housekeeping());
  background.spawn(watch_waits());
  if (options.load != nullptr) background.spawn(keep_reporting_load(loop, meta, *options.load));
  follow(session.ring);
  // The metaserver may have restarted since an earlier attempt began this session, and wait for its claim.
  lock_calls.claim_all();
}

std::vector<File> Filesystem::Parts::open_files() const {
  std::vector<File> files;
  files.reserve(inodes.open_files().size());
  for (const auto& [inode, file] : inodes.open_files()) files.push_back(file);
  return files;
}

/// Dataservers may have come, moved or left.
void Filesystem::Parts::follow(const protocol::RingInfo& ring) {
  const std::uint64_t known_lists = servers.lists()->newest();
  servers.follow(ring);
  // Without this sync, un-synced bytes would rest on fewer and fewer copies as holders leave, until somebody calls
  // fsync.
  if (servers.lists()->newest() != known_lists) syncer.sync_in_background(open_files());
}

/// A server that comes back may have lost what it had not synced: the others are asked to sync that at once, so that
/// only machines that go down together can take un-synced bytes with them.
void Filesystem::Parts::on_server_return() {
  kernel.kept_pages.forget_all();  // they may have what a power cut took from the servers
  syncer.sync_after_return(open_files());
}

void Filesystem::Parts::on_recalls(const std::vector<protocol::Recall>& recalls) {
  recall_count += recalls.size();
  std::vector<InodeNumber> sizes;
  for (const auto& [inode, right] : recalls) {
    // The recall may have overtaken the answer to an open, whose write mark must stay. The metaserver asks again.
    const bool is_being_opened = inodes.find(inode) == nullptr && handles.is_open(inode);
    if (right == protocol::Right::Size && !is_being_opened) sizes.push_back(inode);
    if (right == protocol::Right::Append) appends.recall(inode);
    if (right == protocol::Right::Locks) lock_decider.recall(inode);
  }
  reporter.report_wanted(sizes);
}

Task<Result<Opened>> Filesystem::Parts::open(InodeNumber inode, OpenFlags flags, Handles::Came came) {
  Result<Opened> opened = co_await handles.open(inode, flags, came);
  // The kernel answers reads of kept pages by itself, so the open is the only occasion to check their copies.
  if (opened && opened->keep_cache && flags.read) kept_checks.check(inode);
  co_return opened;
}

/// Runs when bytes of the file were given up.
void Filesystem::Parts::on_loss(const File& file, const Error& error) {
  rollback.begin(file);
  const bool is_for_user = error.code == ErrorCode::NoSpace || error.code == ErrorCode::FileTooBig ||
                           error.code == ErrorCode::StaleHandle || error.code == ErrorCode::ReadOnly;
  const Error loss{is_for_user ? error.code : ErrorCode::Io, error.message};
  handles.record_loss(file, loss);
  if (error.code != ErrorCode::StaleHandle) io.record_given_up(loss);
  if (error.code == ErrorCode::StaleHandle && file->use().handle_count == 0) return;  // deleted, and nobody looks
  log.error("write lost file={} name=\"{}\" error={} reason=\"{}\"", file->inode, inodes.name_of(file->inode),
            to_string(error.code), error.message);
  kernel.invalidate(file->inode);
}

/// Reports how far files have come, and forgets what is not needed any more.
Task<void> Filesystem::Parts::run_housekeeping() {
  for (;;) {
    co_await sleep_for(loop, timing::kSizeReportEvery);
    for (const auto& [inode, file] : inodes.open_files()) {
      if (file->is_to_report() && !Reporter::is_told_soon(*file) && !file->metadata.is_locked())
        background.spawn(reporter.report_progress(file));
      // After a restore its writes wait for a new mark, and a metaserver that is still read-only refuses that.
      const bool lacks_mark = file->writes().has_queued() && file->mark_epoch() < meta.epoch();
      const bool is_looked_at = file->epoch() == meta.epoch() && file->session() == meta.session();
      if (lacks_mark && is_looked_at && !file->metadata.is_locked()) watch.look_again(file);
    }
    const Time now = loop.now();
    inodes.forget([this, now](const OpenFile& file) {
      if (file.use().handle_count > 0 || file.writes().has_queued() || Reporter::is_busy(file)) return false;
      if (file.use().has_untold_loss && !file.is_gone()) return false;
      // An fsync through another handle also covers the bytes of closed ones, so the file is kept while these may not
      // be durable.
      if (file.unsynced().empty() || file.is_gone()) return true;
      // A power cut takes longer than the servers need to sync by themselves.
      constexpr Duration kKeptIfMaybeLost = std::chrono::hours(24);
      return now - file.use().last_used >
             (syncer.may_be_lost(file) ? kKeptIfMaybeLost : Duration(2 * timing::kDataSyncEvery));
    });
    inodes.rooms.forget_unused();
    handles.forget_old_read_ahead();
    appends.give_back_unused();
    lock_decider.give_back_unused();
    lock_table.forget_unused();
  }
}

/// A server may hang although it is connected: then nobody hears that others have taken its place.
Task<void> Filesystem::Parts::watch_waits() {
  for (;;) {
    co_await sleep_for(loop, timing::kListsLookEvery);
    if (waits.has_blocked()) servers.expect_new_lists();
  }
}

bool Filesystem::Parts::is_drained() const {
  return std::ranges::none_of(inodes.open_files(), [](const auto& entry) {
    return entry.second->writes().has_queued() || Reporter::is_busy(*entry.second);
  });
}

void Filesystem::Parts::report_delivered() {
  for (const auto& [inode, file] : inodes.open_files())
    if (!file->writes().has_queued() && file->is_to_report() && !Reporter::is_told_soon(*file) &&
        !file->metadata.is_locked())
      background.spawn(reporter.report_progress(file));
  background.spawn(reporter.report_closed());
}

Task<void> Filesystem::Parts::drain(Time deadline) {
  // Times of reads are not worth a long wait.
  background.spawn(read_times.tell());
  const Time reads_deadline = std::min(deadline, loop.now() + timing::kReadTimesReport);
  while (loop.now() < reads_deadline && read_times.has_untold()) co_await sleep_for(loop, timing::kRetryBackoffMin);
  while (loop.now() < deadline && !is_drained()) {
    report_delivered();
    co_await sleep_for(loop, timing::kRetryBackoffMin);
  }
  co_await auditor.finish(deadline);
  const auto left = inodes.open_files();
  for (const auto& [inode, file] : left) {
    if (!file->writes().has_queued()) continue;
    log.error("dropped at unmount: bytes not delivered file={} name=\"{}\" size={}", inode, inodes.name_of(inode),
              file->writes().cost());
    writer.drop(file, Error{ErrorCode::Io, "unmounted"});
  }
}

}  // namespace mendfs::client
