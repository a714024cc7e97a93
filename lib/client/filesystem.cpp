#include "client/filesystem.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "client/parts.h"
#include "client/session/look_up.h"
#include "client/succession.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::client {

using namespace protocol;

namespace {

template <class T>
Task<Result<T>> at_once(T value) {
  co_return value;
}

}  // namespace

Filesystem::Filesystem(Loop& loop, Network& network, Random& random, Logger& log, Options options, Hooks hooks)
    : parts_(std::make_unique<Parts>(loop, network, random, log, std::move(options), std::move(hooks))) {}

Filesystem::~Filesystem() = default;

Task<Result<void>> Filesystem::mount() {
  OpenSessionRequest request = parts_->opening();
  MENDFS_CO_TRY(const OpenSessionRequest::Answer answer, co_await parts_->meta.open_session(std::move(request)));
  MENDFS_CO_TRY_VOID(co_await look_up_all(parts_->network, answer.ring, parts_->loop.now() + timing::kMountTimeout));
  if (answer.ring.slots.size() < 2)
    co_return Error{ErrorCode::Malformed, "the metaserver named fewer than 2 dataservers"};
  parts_->start(answer);
  co_return Result<void>{};
}

Task<Result<void>> Filesystem::mount(Ledger& ledger, bool waits) {
  Succession succession(*parts_);
  MENDFS_CO_TRY(const bool is_heir, succession.read(ledger));
  if (is_heir) co_return co_await succession.take_over();
  if (!waits) co_return co_await mount();
  co_return co_await succession.begin_patiently();
}

std::vector<InodeNumber> Filesystem::written_files() const { return parts_->handles.written_files(); }

Task<void> Filesystem::prepare_hand_over() {
  Succession succession(*parts_);
  co_await succession.prepare_hand_over();
}

bool Filesystem::settle() { return Succession(*parts_).settle(); }

bool Filesystem::hand_over() { return Succession(*parts_).hand_over(); }

void Filesystem::cancel_hand_over() { Succession(*parts_).cancel_hand_over(); }

Task<void> Filesystem::unmount(Time deadline) {
  if (!parts_->is_started) co_return;
  co_await parts_->drain(deadline);
  parts_->background.cancel_all();
  co_await parts_->meta.close_session(std::max(deadline, parts_->loop.now() + timing::kRetryBackoffMax));
}

Task<Result<Attributes>> Filesystem::lookup(InodeNumber parent, std::string name) {
  return parts_->names.lookup(parent, std::move(name));
}
Task<Result<Attributes>> Filesystem::get_attributes(InodeNumber inode) { return parts_->inodes.get_attributes(inode); }
Task<Result<Attributes>> Filesystem::set_attributes(SetAttributesRequest request, std::optional<HandleId> handle) {
  if (request.size) return parts_->io.truncate(std::move(request), handle);
  return parts_->setter.set_attributes(std::move(request), nullptr);
}
Task<Result<Attributes>> Filesystem::make(MakeRequest request) { return parts_->names.make(std::move(request)); }
Task<Result<Opened>> Filesystem::create(MakeRequest request, OpenFlags flags) {
  return parts_->handles.create(std::move(request), flags);
}
Task<Result<void>> Filesystem::remove(RemoveRequest request) { return parts_->names.remove(std::move(request)); }
Task<Result<Attributes>> Filesystem::link(LinkRequest request) { return parts_->names.link(std::move(request)); }
Task<Result<void>> Filesystem::rename(RenameRequest request) { return parts_->names.rename(std::move(request)); }
Task<Result<std::string>> Filesystem::read_link(InodeNumber inode) {
  parts_->read_times.record(inode);
  return parts_->names.read_link(inode);
}
Task<Result<ReadDirectoryReply>> Filesystem::read_directory(InodeNumber inode, std::uint64_t cookie,
                                                            std::uint32_t count_max, ListForm form) {
  if (cookie == 0) parts_->read_times.record(inode);
  return parts_->names.read_directory(inode, cookie, count_max, form);
}
Task<Result<protocol::ChangedNamesRequest::Answer>> Filesystem::changed_names(InodeNumber inode,
                                                                              protocol::FeedPosition since) {
  return parts_->names.changed_names(inode, since);
}
Task<Result<SeeRequest::Answer>> Filesystem::see(InodeNumber inode, std::string name) {
  SeeRequest request;
  request.inode = inode;
  request.name = std::move(name);
  MENDFS_CO_TRY(auto answer, co_await parts_->meta.call(std::move(request), inode));
  co_return std::move(answer.reply);
}
Task<Result<CompareRequest::Answer>> Filesystem::compare(CompareRequest request) {
  MENDFS_CO_TRY(auto answer, co_await parts_->meta.call(request));
  co_return std::move(answer.reply);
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
Task<Result<StatFsReply>> Filesystem::statfs(InodeNumber at) { return parts_->names.statfs(at); }
Task<Result<FolderReply>> Filesystem::ask_folder(FolderRequest request) {
  return parts_->names.ask_folder(std::move(request), parts_->loop.now());
}

Task<Result<void>> Filesystem::sync_all() {
  const std::uint64_t reported = parts_->io.given_up_reported();
  const Result<void> files = co_await parts_->io.sync_all();
  MENDFS_CO_TRY_VOID(parts_->io.report_given_up(reported));
  co_return files;
}

Task<std::uint64_t> Filesystem::used_size(Attributes attributes) {
  return parts_->holes.used_size(std::move(attributes));
}

Duration Filesystem::may_keep(const Attributes& attributes) {
  if (!protocol::may_have_holes(attributes.mode)) return parts_->cache.give(attributes);
  // Then the kernel asks how much space it uses.
  parts_->cache.give_once(attributes.inode);
  return Duration::zero();
}
void Filesystem::must_not_keep(InodeNumber inode) { parts_->cache.give_once(inode); }
Duration Filesystem::may_keep_name(InodeNumber parent, const std::string& name, InodeNumber inode) {
  return parts_->cache.give_name(parent, name, inode);
}
bool Filesystem::was_kept_under_other_name(InodeNumber parent, const std::string& name, InodeNumber inode) const {
  return parts_->cache.was_kept_under_other_name(parent, name, inode);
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
  // The copy ends where this mount takes the files to end.
  const std::array<HandleId, 2> both{from.handle, to.handle};
  for (const HandleId id : both) {
    MENDFS_CO_TRY(const std::shared_ptr<Handle> handle, parts_->handles.find(id));
    if (handle->file->is_only_noted()) MENDFS_CO_TRY_VOID(co_await parts_->inodes.refresh_uncut(handle->file));
  }
  co_return co_await parts_->copier.copy(from, to, size);
}

Result<Uuid> Filesystem::offer(HandleId source) { return parts_->cloner.offer(source); }

Task<Result<void>> Filesystem::clone(Uuid offer, HandleId target, protocol::CloneUse use) {
  return parts_->cloner.clone(offer, target, use);
}

Task<Result<DataMap>> Filesystem::map_layers(Attributes file, std::size_t layer_count, std::uint64_t offset) {
  return parts_->holes.map_layers(ref_of(file), layer_count, offset);
}

Task<Result<DataMap>> Filesystem::map_stored(HandleId handle, std::uint64_t offset) {
  MENDFS_CO_TRY(std::shared_ptr<Handle> found, parts_->handles.find(handle));
  co_return co_await parts_->holes.map_stored(std::move(found), offset);
}

Task<Result<Buffer>> Filesystem::read_stored(HandleId handle, std::uint64_t offset, std::uint32_t size) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> found, parts_->handles.find(handle));
  co_return co_await parts_->reader.read(found->file, offset, size);
}

Task<Result<LockOutcome>> Filesystem::lock(LockWish wish) {
  if (is_in_snapshot(wish.inode)) return at_once(LockOutcome::Granted);
  return parts_->lock_protocol.lock(std::move(wish));
}
Task<Result<LockOutcome>> Filesystem::unlock(InodeNumber inode, LockOwner owner, ByteSpan bytes) {
  if (is_in_snapshot(inode)) return at_once(LockOutcome::Granted);
  return parts_->lock_protocol.unlock(inode, owner, bytes);
}
Task<Result<std::optional<FileLock>>> Filesystem::test_lock(InodeNumber inode, FileLock lock) {
  if (is_in_snapshot(inode)) return at_once(std::optional<FileLock>());
  return parts_->lock_decider.test(inode, lock);
}
bool Filesystem::has_locks(InodeNumber inode, std::uint64_t owner) const {
  return parts_->locks.has_locks(inode, owner);
}
Task<void> Filesystem::end_locks(InodeNumber inode, std::uint64_t owner) {
  return parts_->locks.end_locks(inode, owner);
}

std::shared_ptr<const HolderTable> Filesystem::lists() const { return parts_->servers.lists(); }

std::vector<Blocked> Filesystem::blocked() const { return parts_->waits.blocked(); }

Counters Filesystem::counters() const {
  return {.blocks_verified = parts_->reader.counters().verified,
          .blocks_audited = parts_->auditor.counters().audited,
          .blocks_mended = parts_->auditor.counters().mended,
          .reads_hedged = parts_->reader.counters().hedged,
          .bytes_queued = parts_->writer.queued_size(),
          .cache_hits = parts_->cache.looks().hits,
          .cache_misses = parts_->cache.looks().misses,
          .locks_granted_here = parts_->lock_decider.granted_here(),
          .recalls = parts_->recall_count};
}

bool Filesystem::is_reachable(Slot slot) const { return parts_->servers.is_reachable(slot); }

std::vector<ServerState> Filesystem::servers() const {
  const bool hears_metaserver = parts_->cache.is_kept_true();
  std::vector<ServerState> states{{std::nullopt, parts_->meta.metaservers().front(), hears_metaserver}};
  Servers& known = parts_->servers;
  std::set<Slot> holders;
  for (const auto& [range, list] : known.lists()->lists())
    for (const Holder& holder : list.holders) holders.insert(holder.slot);
  for (const Slot slot : holders) {
    const bool is_up = known.is_up(slot) || (hears_metaserver && known.is_reachable(slot));
    if (is_up || known.is_down(slot)) states.push_back({slot, known.channel(slot).address(), is_up});
  }
  return states;
}

}  // namespace mendfs::client
