#include "client/ops/handles.h"

#include <sys/stat.h>

#include <bit>
#include <utility>

#include "client/base/errors.h"

namespace mendfs::client {

using protocol::Attributes;

std::uint32_t block_size_of(HandleId handle) { return 1u << (handle & 31); }

class Handles::Opening {
 public:
  Opening(Handles& handles, InodeNumber inode) : handles_(handles), inode_(inode) { ++handles_.openings_[inode_]; }
  Opening(const Opening&) = delete;
  Opening& operator=(const Opening&) = delete;
  ~Opening() {
    if (--handles_.openings_[inode_] == 0) handles_.openings_.erase(inode_);
  }

 private:
  Handles& handles_;
  InodeNumber inode_;
};

struct Handles::Claim {
  bool is_wanted = true;
  std::optional<HandleId> handle;

  /// Lives in the frame of whoever waits for the handle.
  struct Waiter {
    explicit Waiter(Handles& owner) : handles(owner), claim(std::make_shared<Claim>()) {}
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;
    ~Waiter() {
      claim->is_wanted = false;
      if (claim->handle && !is_taken) handles.release(*claim->handle);
    }
    Handles& handles;
    std::shared_ptr<Claim> claim;
    bool is_taken = false;
  };
};

Result<std::shared_ptr<Handle>> Handles::find(HandleId id) const {
  const auto found = handles_.find(id);
  if (found == handles_.end()) return Error{ErrorCode::StaleHandle, "not an open handle"};
  if (found->second->file->is_gone()) return Error{ErrorCode::StaleHandle, "the file is gone"};
  if (found->second->has_lost_lock) return lost_lock();
  if (found->second->is_cut_off) return lost_with_a_worker();
  return found->second;
}

Result<std::shared_ptr<Handle>> Handles::find_to_tell(HandleId id) {
  const auto found = handles_.find(id);
  // The handle itself goes on telling it, under all workers.
  if (found != handles_.end() && found->second->is_cut_off && take_untold_loss(found->second->file))
    found->second->file->save();
  return find(id);
}

bool Handles::is_open(InodeNumber inode) const {
  const File file = inodes_.find(inode);
  return (file != nullptr && file->use().handle_count > 0) || openings_.contains(inode);
}

Task<Result<Opened>> Handles::open(InodeNumber inode, OpenFlags flags, Came came) {
  if (flags.write || flags.truncate) MENDFS_CO_TRY_VOID(check_writable(options_));
  Claim::Waiter waiter(*this);
  Task<Result<Opened>> work = do_open(inode, flags, came, waiter.claim);
  Result<Opened> opened = co_await background_.run(std::move(work));
  waiter.is_taken = true;
  if (opened) enter_in_ledger(opened->handle);
  if (!opened || !flags.truncate) co_return opened;
  protocol::SetAttributesRequest cut;
  cut.inode = inode;
  cut.size = 0;
  cut.by = flags.by;
  Result<Attributes> cut_to_nothing = co_await setter_.set_attributes(std::move(cut), nullptr);
  if (!cut_to_nothing) {
    release(opened->handle);
    co_return cut_to_nothing.error();
  }
  opened->attributes = std::move(*cut_to_nothing);
  co_return opened;
}

Task<Result<Opened>> Handles::do_open(InodeNumber inode, OpenFlags flags, Came came, std::shared_ptr<Claim> claim) {
  const Opening opening(*this, inode);
  if (meta_.is_given_up(inode)) co_return Error{ErrorCode::StaleHandle, "the file was deleted"};
  // Not while a close of another handle takes the write mark away.
  std::optional<Mutex::Lock> lock;
  const File known = inodes_.find(inode);
  if (known != nullptr && flags.write) lock.emplace(co_await known->metadata.lock());
  protocol::OpenRequest request;
  request.inode = inode;
  request.write = flags.write;
  // The kernel may have come here by a name that it remembers.
  const std::optional<protocol::NameState> name = came == Came::ByName ? cache_.name_of(inode) : std::nullopt;
  if (name) {
    request.parent = name->parent;
    request.name = name->name;
  } else if (came == Came::ByName && loop_.now() < names_doubted_until_) {
    co_return Error{ErrorCode::StaleHandle, "a worker that has died may have changed the name"};
  }
  // The bytes come while the open is being asked for: they are those of now, or newer.
  std::shared_ptr<AheadPiece> bytes;
  const std::optional<Attributes> cached = cache_.attributes(inode);
  const bool is_small_read = cached && S_ISREG(cached->mode) && flags.read && !flags.write && !flags.truncate;
  // The kernel may have them already.
  if (is_small_read && !kernel_.kept_pages.has(inode)) bytes = read_ahead_.fetch_small(inodes_.open(*cached, 0));
  const SessionId session = meta_.session();
  const std::uint64_t freeze = meta_.newest_freeze();
  const Reporter::Making making(reporter_);
  const Inodes::Listener listener(inodes_, inode);
  auto answer = co_await meta_.call(std::move(request), inode);
  if (!answer) {
    if (name && answer.code() == ErrorCode::StaleHandle) cache_.drop_name(*name);
    co_return answer.error();
  }
  const Attributes& attributes = answer->reply.attributes;
  cache_.learn(attributes, answer->as_of);
  // Whoever gave up holds the inode no more: the last to let it go would wait for its pages, and the loop for him.
  if (claim->is_wanted) kernel_.finish_forgetting(inode);
  // Nobody can have come here by a name that still stands, unless by a descriptor of ours: the kernel looks again.
  const bool has_lost_name =
      attributes.link_count == 0 && came == Came::ByName && (known == nullptr || known->use().handle_count == 0);
  const bool is_second = flags.write && !lock && inodes_.find(inode) != nullptr;
  const File file = inodes_.open(attributes, answer->change.epoch);
  listener.pass_on_to(*file);
  Inodes::record_freeze(*file, freeze);
  reporter_.record_open(file, flags.write, session, answer->change);
  if (flags.write) inodes_.rooms.learn(file, answer->rooms, answer->change.epoch);
  // Another open was asked for at the same time. Its close may have taken the write mark away meanwhile.
  if (is_second) {
    reporter_.forget_mark(file);
    MENDFS_CO_TRY_VOID(co_await reporter_.ensure_mark(file));
  }
  if (answer->change.epoch < meta_.epoch()) watch_.look_again(file);
  Opened opened = add(file, flags);
  if (has_lost_name) {
    // The release removes the write mark, which would otherwise return with the file from the trash.
    release(opened.handle);
    co_return Error{ErrorCode::StaleHandle, "the file has lost its name"};
  }
  opened.is_written_elsewhere = answer->reply.is_written_elsewhere;
  opened.is_unchanged = options_.keep_pages && kernel_.kept_pages.open(opened.handle, answer->reply);
  if (opened.is_unchanged)
    opened.keep_cache = true;
  else if (opened.keep_cache)
    kernel_.kept_pages.forget(inode);  // they stay, and may be old
  if (bytes) handles_.at(opened.handle)->ahead.pieces.push_back(std::move(bytes));
  claim->handle = opened.handle;
  if (!claim->is_wanted) release(opened.handle);
  co_return opened;
}

Task<Result<Opened>> Handles::create(protocol::MakeRequest request, OpenFlags flags) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  Claim::Waiter waiter(*this);
  Task<Result<Opened>> work = do_create(std::move(request), flags, waiter.claim);
  Result<Opened> opened = co_await background_.run(std::move(work));
  waiter.is_taken = true;
  if (opened) enter_in_ledger(opened->handle);
  co_return opened;
}

Task<Result<Opened>> Handles::do_create(protocol::MakeRequest request, OpenFlags flags, std::shared_ptr<Claim> claim) {
  request.open_for_write = flags.write;
  const SessionId session = meta_.session();
  const std::uint64_t made_after = first_versions_.count();
  const std::uint64_t freeze = meta_.newest_freeze();
  const Reporter::Making making(reporter_);
  const Inodes::Listener listener(inodes_, Inodes::Listener::kAny);
  MENDFS_CO_TRY(const auto answer, co_await names_.make_inode(std::move(request)));
  const File file = inodes_.open(answer.reply, answer.change.epoch);
  listener.pass_on_to(*file);
  Inodes::record_freeze(*file, freeze);
  file->use_.made_after = made_after;
  reporter_.record_open(file, flags.write, session, answer.change);
  reporter_.record_made(file);
  inodes_.rooms.learn(file, answer.rooms, answer.change.epoch);
  if (answer.change.epoch < meta_.epoch()) watch_.look_again(file);
  Opened opened = add(file, flags);
  claim->handle = opened.handle;
  if (!claim->is_wanted) release(opened.handle);
  co_return opened;
}

Opened Handles::add(const File& file, const OpenFlags& flags) {
  const auto size_bits = static_cast<HandleId>(std::countr_zero(file->layout().block_size));
  const HandleId id = next_number_++ << 5 | size_bits;
  handles_.emplace(id, std::make_shared<Handle>(file, flags));
  if (std::exchange(file->ledger_, inodes_.ledger) == nullptr) file->save();
  ++file->use_.handle_count;
  if (flags.write) ++file->use_.writer_count;
  return {.handle = id, .attributes = file->view(), .keep_cache = file->reads.has_waiting()};
}

void Handles::release(HandleId id) {
  const auto found = handles_.find(id);
  if (found == handles_.end()) return;
  const std::shared_ptr<Handle> handle = found->second;
  handles_.erase(found);
  if (inodes_.ledger != nullptr) inodes_.ledger->erase(NoteKind::Handle, id);
  --handle->file->use_.handle_count;
  if (handle->is_writer()) --handle->file->use_.writer_count;
  background_.spawn(close(handle->file));
}

Task<void> Handles::close(File file) {
  co_await reporter_.close(file);
  file->use_.last_used = loop_.now();
}

void Handles::record_loss(const File& file, const Error& error) {
  file->use_.last_loss = std::make_shared<const Error>(error);
  for (auto& [id, handle] : handles_) {
    if (handle->file != file) continue;
    handle->record_loss(error);
    save(id, *handle);
  }
}

void Handles::record_unsynced_loss(const File& file, const Error& error) {
  // Several syncs may have waited for the same bytes. Only the first one brings news.
  const std::uint64_t count = file->unsynced().loss_count();
  if (std::exchange(file->use_.unsynced_losses_told, count) == count) return;
  for (auto& [id, handle] : handles_) {
    if (handle->file != file || !handle->flags.write) continue;
    handle->record_loss(error);
    save(id, *handle);
  }
}

void Handles::record_lost_lock(HandleId id) {
  const auto found = handles_.find(id);
  if (found == handles_.end()) return;
  found->second->has_lost_lock = true;
  save(id, *found->second);
}

void Handles::forget_old_read_ahead() {
  for (const auto& [id, handle] : handles_) read_ahead_.forget_old(*handle);
}

void Handles::enter_in_ledger(HandleId id) {
  if (inodes_.ledger != nullptr) inodes_.ledger->put(id, handles_.at(id)->note());
}

/// The front end erases a handle's note as soon as its release arrives, which may be in the middle of a takeover. If
/// the note came back and this worker died, nobody would release the handle again.
void Handles::save(HandleId id, const Handle& handle) {
  if (inodes_.ledger != nullptr && inodes_.ledger->has(NoteKind::Handle, id)) inodes_.ledger->put(id, handle.note());
}

Task<void> Handles::save_later(HandleId id) {
  if (inodes_.ledger == nullptr) co_return;
  co_await turn_for_long(loop_);  // behind what the caller posts
  const auto found = handles_.find(id);
  if (found == handles_.end()) co_return;
  save(id, *found->second);
  found->second->file->save();
}

void Handles::save_all() {
  for (const auto& [id, handle] : handles_) save(id, *handle);
}

void Handles::inherit(HandleId id, const HandleNote& note) {
  const auto handle = std::make_shared<Handle>(inodes_.find(note.inode), note);
  MENDFS_ASSERT(handle->file != nullptr);
  handles_.emplace(id, handle);
  number_from((id >> 5) + 1);
  ++handle->file->use_.handle_count;
  if (!handle->is_writer()) return;
  ++handle->file->use_.writer_count;
  // Bytes may have arrived after the last report. Only a close that says so makes other mounts drop their pages.
  handle->file->report_.is_written = true;
}

void Handles::cut_off(const std::set<InodeNumber>& files) {
  for (auto& [id, handle] : handles_) {
    if (!files.contains(handle->file->inode)) continue;
    handle->is_cut_off = handle->flags.write;
    handle->record_loss(lost_with_a_worker());
    save(id, *handle);
  }
  // Not before: this takes "queued" from their notes.
  for (const InodeNumber inode : files) {
    const File file = inodes_.find(inode);
    file->use_.writer_count = 0;
    file->use_.has_untold_loss = true;
    file->save();
  }
}

std::vector<InodeNumber> Handles::written_files() const {
  std::vector<InodeNumber> inodes;
  for (const auto& [id, handle] : handles_)
    if (handle->flags.write) inodes.push_back(handle->file->inode);
  return inodes;
}

}  // namespace mendfs::client
