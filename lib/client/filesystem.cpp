#include "client/filesystem.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/ops/appends.h"
#include "client/ops/copier.h"
#include "client/ops/file_io.h"
#include "client/ops/handles.h"
#include "client/ops/locks.h"
#include "client/ops/metaserver_watch.h"
#include "client/ops/names.h"
#include "client/read/holes.h"
#include "client/read/kept_checks.h"
#include "client/read/read_ahead.h"
#include "client/read/reader.h"
#include "client/session/look_up.h"
#include "client/state/metaserver_finder.h"
#include "client/state/mount.h"
#include "client/state/servers.h"
#include "client/write/reporter.h"
#include "client/write/sender.h"
#include "client/write/syncer.h"
#include "client/write/writer.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {

using namespace protocol;

/// Each uses only those before it.
struct Filesystem::Parts {
  Parts(Mount& its_mount, const RingInfo& ring, HelloRequest hello)
      : mount(its_mount),
        servers(mount, std::move(hello)),
        syncer(mount, servers),
        sender(mount, servers),
        writer(mount, sender, syncer, [this](const File& file, const Error& error) { on_loss(file, error); }),
        reporter(mount, writer),
        watch(mount, writer, reporter),
        finder(mount.loop, mount.network, mount.meta, servers),
        reader(mount, servers),
        kept_checks(mount, reader.auditor()),
        read_ahead(mount.loop, reader),
        names(mount, writer, syncer, reporter),
        handles(mount, names, reporter, watch, read_ahead),
        locks(mount, writer, reporter, handles),
        holes(mount, servers),
        appends(mount, writer, reporter, locks),
        io(mount, handles, writer, syncer, reporter, read_ahead, appends),
        copier(mount, handles, holes, io) {
    mount.background.spawn(watch.watch_changes());
    mount.background.spawn(finder.run());
    mount.background.spawn(run_housekeeping());
    mount.background.spawn(watch_waits());
    follow(ring);
  }

  /// Dataservers may have come, moved or left.
  void follow(const RingInfo& ring) {
    const Slot first_new = servers.count();
    const std::uint64_t known_lists = servers.lists()->newest();
    servers.follow(ring);
    for (Slot slot = first_new; slot < servers.count(); ++slot) mount.background.spawn(watch_server(slot));
    if (servers.lists()->newest() == known_lists) return;
    // Or un-synced bytes would rest on fewer and fewer copies as holders leave, until somebody calls fsync.
    syncer.sync_in_background(open_files());
  }

  std::vector<File> open_files() const {
    std::vector<File> files;
    for (const auto& [inode, file] : mount.inodes.open_files()) files.push_back(file);
    return files;
  }

  Task<Result<Opened>> open(InodeNumber inode, OpenFlags flags, Handles::Came came);
  void on_loss(const File& file, const Error& error);
  Task<void> run_housekeeping();
  Task<void> watch_waits();
  Task<void> watch_server(Slot slot);
  Task<void> drain(Time deadline);

  Mount& mount;
  Servers servers;
  Syncer syncer;
  Sender sender;
  Writer writer;
  Reporter reporter;
  MetaserverWatch watch;
  MetaserverFinder finder;
  Reader reader;
  KeptChecks kept_checks;
  ReadAhead read_ahead;
  Names names;
  Handles handles;
  Locks locks;
  Holes holes;
  Appends appends;
  FileIo io;
  Copier copier;
};

Task<Result<Opened>> Filesystem::Parts::open(InodeNumber inode, OpenFlags flags, Handles::Came came) {
  Result<Opened> opened = co_await handles.open(inode, flags, came);
  // The kernel answers reads by itself: this is all that is heard of them.
  if (opened && opened->keep_cache && flags.read) kept_checks.check(inode);
  co_return opened;
}

/// Bytes of the file were given up.
void Filesystem::Parts::on_loss(const File& file, const Error& error) {
  reporter.cut_off_given_up(file);
  const bool is_for_user = error.code == ErrorCode::NoSpace || error.code == ErrorCode::FileTooBig ||
                           error.code == ErrorCode::StaleHandle || error.code == ErrorCode::ReadOnly;
  handles.record_loss(file, Error{is_for_user ? error.code : ErrorCode::Io, error.message});
  if (error.code == ErrorCode::StaleHandle && file->use().handle_count == 0) return;  // deleted, and nobody looks
  mount.log.error("write lost file={} name=\"{}\" error={} reason=\"{}\"", file->inode,
                  mount.inodes.name_of(file->inode), to_string(error.code), error.message);
  mount.kept_pages.forget(file->inode);
  mount.hooks.invalidate(file->inode);
  mount.cache.forget_given(file->inode);
}

/// Reports how far files have come, and forgets what is not needed any more.
Task<void> Filesystem::Parts::run_housekeeping() {
  for (;;) {
    co_await sleep_for(mount.loop, timing::kSizeReportEvery);
    for (const auto& [inode, file] : mount.inodes.open_files())
      if (file->is_to_report() && !Reporter::is_told_soon(*file) && !file->metadata.is_locked())
        mount.background.spawn(reporter.report_progress(file));
    const Time now = mount.loop.now();
    mount.inodes.forget([now](const OpenFile& file) {
      if (file.use().handle_count > 0 || file.writes().has_queued() || Reporter::is_busy(file)) return false;
      // An fsync through another handle is for the bytes of closed ones too, while these may not be durable.
      return file.unsynced().empty() || file.is_gone() || now - file.use().last_used > 2 * timing::kDataSyncEvery;
    });
    names.forget_durable();
    handles.forget_old_read_ahead();
    appends.give_back_unused();
    locks.forget_unused();
  }
}

/// A server may hang although it is connected: then nobody hears that others have taken its place.
Task<void> Filesystem::Parts::watch_waits() {
  for (;;) {
    co_await sleep_for(mount.loop, timing::kListsLookEvery);
    if (mount.waits.has_blocked()) servers.expect_new_lists();
  }
}

/// A server that comes back may have lost what it had not synced: the others are asked to sync that at once, so that
/// only machines that go down together can take un-synced bytes with them.
Task<void> Filesystem::Parts::watch_server(Slot slot) {
  Channel& channel = servers.channel(slot);
  Time handled = channel.since();
  for (;;) {
    if (!channel.is_up() || channel.since() == handled) {
      auto changed = channel.changed().next();
      (void)co_await changed;
      continue;
    }
    handled = channel.since();
    mount.kept_pages.forget_all();  // they may have what a power cut took from the servers
    syncer.sync_in_background(open_files());
  }
}

/// Brings home what is queued and not reported, or drops it at the deadline.
Task<void> Filesystem::Parts::drain(Time deadline) {
  const auto& files = mount.inodes.open_files();
  const auto is_dirty = [](const auto& entry) {
    return entry.second->writes().has_queued() || Reporter::is_busy(*entry.second);
  };
  // Times of reads are not worth a long wait.
  mount.background.spawn(mount.read_times.tell());
  const Time reads_deadline = std::min(deadline, mount.loop.now() + timing::kReadTimesReport);
  while (mount.loop.now() < reads_deadline && mount.read_times.has_untold())
    co_await sleep_for(mount.loop, timing::kRetryBackoffMin);
  while (mount.loop.now() < deadline && std::any_of(files.begin(), files.end(), is_dirty)) {
    for (const auto& [inode, file] : files)
      if (!file->writes().has_queued() && file->is_to_report() && !Reporter::is_told_soon(*file) &&
          !file->metadata.is_locked())
        mount.background.spawn(reporter.report_progress(file));
    mount.background.spawn(reporter.report_closed());
    co_await sleep_for(mount.loop, timing::kRetryBackoffMin);
  }
  co_await reader.finish_audits(deadline);
  const auto left = files;
  for (const auto& [inode, file] : left) {
    if (!file->writes().has_queued()) continue;
    mount.log.error("dropped at unmount: bytes not delivered file={} name=\"{}\" size={}", inode,
                    mount.inodes.name_of(inode), file->writes().cost());
    writer.drop(file, Error{ErrorCode::Io, "unmounted"});
  }
}

Filesystem::Filesystem(Loop& loop, Network& network, Random& random, Logger& log, Options options, Hooks hooks)
    : mount_(std::make_unique<Mount>(loop, network, random, log, std::move(options), std::move(hooks))) {
  MetaClient::Hooks from_meta;
  from_meta.is_open = [this](InodeNumber inode) { return parts_ != nullptr && parts_->handles.is_open(inode); };
  from_meta.on_new_epoch = [this] {
    mount_->cache.reset();
    mount_->kept_pages.forget_all();  // a power cut may have taken changes back, and their numbers with them
    if (parts_ == nullptr) return;
    parts_->watch.look_again_at_all(false);
    parts_->locks.claim_all();
  };
  from_meta.on_new_view = [this] { mount_->cache.forget_before(0); };
  from_meta.on_new_session = [this] {
    mount_->cache.reset();
    if (parts_ == nullptr) return;
    parts_->locks.lose_all();  // first: what was written under them must not be sent
    parts_->watch.look_again_at_all(true);
  };
  from_meta.newest_list = [this] { return parts_ == nullptr ? 0 : parts_->servers.lists()->newest(); };
  from_meta.on_broken_locks = [this](const std::vector<InodeNumber>& inodes) {
    if (parts_ != nullptr) parts_->locks.break_locks(inodes);
  };
  from_meta.on_ring = [this](const RingInfo& ring) {
    if (parts_ != nullptr) parts_->follow(ring);
  };
  from_meta.on_changed = [this](const MetaReply& reply) {
    // What a change of ours touched goes into the cache.
    if (reply.repeated)
      mount_->cache.forget_before(reply.index);
    else
      mount_->cache.changed_here(reply.touched, reply.index);
  };
  mount_->meta.set_hooks(std::move(from_meta));
}

Filesystem::~Filesystem() { mount_->background.cancel_all(); }

Task<Result<void>> Filesystem::mount() {
  const Options& options = mount_->options;
  OpenSessionRequest request;
  for (const Address& address : options.dataservers) request.addresses.push_back(to_string(address));
  request.root_uid = options.root_uid;
  request.root_gid = options.root_gid;
  request.client_name = options.client_name;
  Result<OpenSessionRequest::Answer> answer = co_await mount_->meta.open_session(std::move(request));
  if (!answer) co_return answer.error();
  MENDFS_CO_TRY_VOID(co_await look_up_all(mount_->network, answer->ring, mount_->loop.now() + timing::kMountTimeout));
  if (answer->ring.slots.size() < 2)
    co_return Error{ErrorCode::Malformed, "the metaserver named a ring of fewer than 2 servers"};
  HelloRequest hello;
  hello.cluster = answer->cluster;
  hello.ring = answer->ring.number;
  hello.session = mount_->meta.session();
  parts_ = std::make_unique<Parts>(*mount_, answer->ring, std::move(hello));
  // The metaserver may have restarted since an earlier attempt began this session, and wait for its claim.
  parts_->locks.claim_all();
  co_return Result<void>{};
}

Task<void> Filesystem::unmount(Time deadline) {
  if (parts_ == nullptr) co_return;
  co_await parts_->drain(deadline);
  mount_->background.cancel_all();
  co_await mount_->meta.close_session(std::max(deadline, mount_->loop.now() + timing::kRetryBackoffMax));
}

Task<Result<Attributes>> Filesystem::lookup(InodeNumber parent, std::string name) {
  return parts_->names.lookup(parent, std::move(name));
}
Task<Result<Attributes>> Filesystem::get_attributes(InodeNumber inode) { return mount_->inodes.get_attributes(inode); }
Task<Result<Attributes>> Filesystem::set_attributes(SetAttributesRequest request) {
  return parts_->reporter.set_attributes(std::move(request));
}
Task<Result<Attributes>> Filesystem::make(MakeRequest request) { return parts_->names.make(std::move(request)); }
Task<Result<Opened>> Filesystem::create(MakeRequest request, OpenFlags flags) {
  return parts_->handles.create(std::move(request), flags);
}
Task<Result<void>> Filesystem::remove(RemoveRequest request) { return parts_->names.remove(std::move(request)); }
Task<Result<Attributes>> Filesystem::link(LinkRequest request) { return parts_->names.link(std::move(request)); }
Task<Result<void>> Filesystem::rename(RenameRequest request) { return parts_->names.rename(std::move(request)); }
Task<Result<std::string>> Filesystem::read_link(InodeNumber inode) {
  mount_->read_times.record(inode);
  return parts_->names.read_link(inode);
}
Task<Result<ReadDirectoryReply>> Filesystem::read_directory(InodeNumber inode, std::uint64_t cookie,
                                                            std::uint32_t count_max) {
  if (cookie == 0) mount_->read_times.record(inode);
  return parts_->names.read_directory(inode, cookie, count_max);
}
Task<Result<std::string>> Filesystem::get_xattr(InodeNumber inode, std::string name) {
  return parts_->names.get_xattr(inode, std::move(name));
}
Task<Result<std::vector<std::string>>> Filesystem::list_xattrs(InodeNumber inode) {
  return parts_->names.list_xattrs(inode);
}
Task<Result<void>> Filesystem::set_xattr(SetXattrRequest request) {
  return parts_->names.set_xattr(std::move(request));
}
Task<Result<void>> Filesystem::remove_xattr(InodeNumber inode, std::string name) {
  return parts_->names.remove_xattr(inode, std::move(name));
}
Task<Result<StatFsReply>> Filesystem::statfs() { return parts_->names.statfs(); }
Task<Result<void>> Filesystem::sync_directory(InodeNumber inode) { return parts_->names.sync_directory(inode); }

Task<Result<void>> Filesystem::sync_all() {
  const Result<void> files = co_await parts_->io.sync_all();
  const Result<void> names = co_await parts_->names.sync_all();
  if (!names) co_return names;
  co_return files;
}

Task<std::uint64_t> Filesystem::used_size(Attributes attributes) {
  return parts_->holes.used_size(std::move(attributes));
}

Duration Filesystem::may_keep(const Attributes& attributes) {
  if (!protocol::may_have_holes(attributes.mode)) return mount_->cache.give(attributes);
  // Then the kernel asks how much space it uses.
  mount_->cache.give_once(attributes.inode);
  return Duration::zero();
}
void Filesystem::must_not_keep(InodeNumber inode) { mount_->cache.give_once(inode); }
Duration Filesystem::may_keep_name(InodeNumber parent, const std::string& name, InodeNumber inode) {
  return mount_->cache.give_name(parent, name, inode);
}
bool Filesystem::was_kept_under_other_name(InodeNumber parent, const std::string& name, InodeNumber inode) const {
  return mount_->cache.was_kept_under_other_name(parent, name, inode);
}

Task<Result<Opened>> Filesystem::open(InodeNumber inode, OpenFlags flags) {
  return parts_->open(inode, flags, Handles::Came::ByName);
}
Task<Result<Opened>> Filesystem::open_found(InodeNumber inode, OpenFlags flags) {
  return parts_->open(inode, flags, Handles::Came::ByInode);
}
Task<Result<Buffer>> Filesystem::read(HandleId handle, std::uint64_t offset, std::uint32_t size) {
  return parts_->io.read(handle, offset, size);
}
Task<Result<std::uint32_t>> Filesystem::write(HandleId handle, PreparedWrite bytes, WriteFlags flags) {
  return parts_->io.write(handle, std::move(bytes), flags);
}
Task<Result<void>> Filesystem::flush(HandleId handle) { return parts_->io.flush(handle); }
Task<Result<void>> Filesystem::fsync(HandleId handle, bool data_only) { return parts_->io.fsync(handle, data_only); }
void Filesystem::release(HandleId handle) {
  parts_->locks.release(handle);
  parts_->handles.release(handle);
}
Task<Result<std::optional<std::uint64_t>>> Filesystem::seek(HandleId handle, std::uint64_t offset, SeekTo what) {
  MENDFS_CO_TRY(std::shared_ptr<Handle> found, parts_->handles.find(handle));
  co_return co_await parts_->holes.seek(std::move(found), offset, what);
}
Task<Result<void>> Filesystem::allocate(HandleId handle, AllocateMode mode, std::uint64_t offset,
                                        std::uint64_t length) {
  return parts_->io.allocate(handle, mode, offset, length);
}
Task<Result<std::uint64_t>> Filesystem::copy(FilePlace from, FilePlace to, std::uint64_t size) {
  return parts_->copier.copy(from, to, size);
}

Task<Result<LockOutcome>> Filesystem::lock(LockWish wish) { return parts_->locks.lock(std::move(wish)); }
Task<Result<LockOutcome>> Filesystem::unlock(InodeNumber inode, LockOwner owner, ByteSpan bytes) {
  return parts_->locks.unlock(inode, owner, bytes);
}
Task<Result<std::optional<FileLock>>> Filesystem::test_lock(InodeNumber inode, FileLock lock) {
  return parts_->locks.test(inode, lock);
}
bool Filesystem::has_locks(InodeNumber inode, std::uint64_t owner) const {
  return parts_->locks.has_locks(inode, owner);
}
Task<void> Filesystem::end_locks(InodeNumber inode, std::uint64_t owner) {
  return parts_->locks.end_locks(inode, owner);
}

std::shared_ptr<const HolderTable> Filesystem::lists() const { return parts_->servers.lists(); }

std::vector<Blocked> Filesystem::blocked() const { return mount_->waits.blocked(); }

Counters Filesystem::counters() const {
  if (parts_ == nullptr) return {};
  return {.blocks_verified = parts_->reader.counters().verified,
          .blocks_audited = parts_->reader.audit_counters().audited,
          .blocks_mended = parts_->reader.audit_counters().mended,
          .reads_hedged = parts_->reader.counters().hedged,
          .bytes_queued = parts_->writer.queued_size(),
          .cache_hits = mount_->cache.looks().hits,
          .cache_misses = mount_->cache.looks().misses};
}

std::vector<ServerState> Filesystem::servers() const {
  std::vector<ServerState> states{{std::nullopt, mount_->meta.metaservers().front(), mount_->cache.is_kept_true()}};
  if (parts_ == nullptr) return states;
  std::set<Slot> holders;
  for (const auto& [range, list] : parts_->servers.lists()->lists())
    for (const Holder& holder : list.holders) holders.insert(holder.slot);
  for (const Slot slot : holders)
    states.push_back({slot, parts_->servers.channel(slot).address(), parts_->servers.is_up(slot)});
  return states;
}

}  // namespace mendfs::client
