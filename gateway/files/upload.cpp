#include "gateway/files/upload.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <charconv>
#include <utility>

#include "block/checksum.h"
#include "env/within.h"
#include "gateway/files/beside_loop.h"
#include "gateway/files/implied_folders.h"
#include "gateway/files/overdraft.h"
#include "gateway/files/room.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::gateway {
namespace {

constexpr std::string_view kDraftPrefix = ".upload-";
constexpr const char* kVersionName = "user.mendfs.version";
constexpr std::uint32_t kNewFileUmask = 022;
/// In memory for each upload, twice for a moment.
constexpr std::size_t kPieceSize = 1u << 20;
/// Dataservers with less refuse some writes.
constexpr std::uint64_t kSpaceMin = 16u << 20;
/// Hashing more than this takes longer than asking another core.
constexpr std::size_t kHashedHereMax = 64u << 10;
/// Somebody may remove an empty folder just before a file gets there; then it is made again.
constexpr int kFolderAttemptsMax = 8;

/// Whether writes of the file wait, but for no server that is away.
bool is_held_by_live_servers(const client::Filesystem& filesystem, const protocol::Attributes& file) {
  bool is_held = false;
  for (const client::Blocked& wait : filesystem.blocked()) {
    if (wait.inode != file.inode) continue;
    if (!wait.slot || !filesystem.is_reachable(*wait.slot)) return false;
    is_held = true;
  }
  return is_held;
}

/// As Tree::in_time(), for a step that waits for the file's bytes. Its disks may be full while others have room, and
/// the filesystem takes kSpaceWait to say so: servers that answer get that much longer.
template <class T>
Task<Result<T>> stored_in_time(Tree* tree, const protocol::Attributes* file, Task<Result<T>> step) {
  auto pair = make_promise<Result<T>>(tree->loop());
  Scope scope;
  scope.spawn(detail::tell(std::move(step), pair.first));
  const Time end = tree->loop().now() + kServerWaitMax + timing::kSpaceWait;
  do {
    std::optional<Result<T>> result = co_await pair.second.until(tree->loop().now() + kServerWaitMax);
    if (result) co_return std::move(*result);
  } while (tree->loop().now() < end && is_held_by_live_servers(tree->filesystem(), *file));
  co_return Error{ErrorCode::Unavailable, "a server of the filesystem does not answer; try again"};
}

/// If a periodic report has told of a file's last write, then flush() has nothing to say, and the release of the handle
/// raises the change number once more. A tag must be taken after that. Files below `size_min` keep their handle.
Task<Result<void>> end_writing(Tree* tree, client::HandleId handle, InodeNumber inode, std::uint64_t size_min) {
  MENDFS_CO_TRY(const protocol::Attributes file, co_await tree->in_time(tree->filesystem().get_attributes(inode)));
  if (file.size < size_min) co_return Result<void>{};
  tree->filesystem().release(handle);
  // This changes nothing, but has to wait for the report of the release.
  protocol::SetAttributesRequest barrier;
  barrier.inode = inode;
  barrier.clear_suid = true;
  MENDFS_CO_TRY(const protocol::Attributes now, co_await tree->in_time(tree->filesystem().set_attributes(barrier)));
  if (now.change >> kEpochShift == inode >> kEpochShift) co_return Result<void>{};
  // A new leader may have been told again that the file is open. The release of such a file is reported later.
  co_await sleep_for(tree->loop(), 2 * timing::kUnmarkAfter);
  MENDFS_CO_TRY_VOID(co_await tree->in_time(tree->filesystem().set_attributes(barrier)));
  co_return Result<void>{};
}

}  // namespace

bool is_draft_name(std::string_view name) {
  return name.starts_with(kDraftPrefix) && name.size() == kDraftPrefix.size() + 16 &&
         name.find_first_not_of("0123456789abcdef", kDraftPrefix.size()) == std::string_view::npos;
}

std::string mark_in(std::string_view draft_name) { return std::string(draft_name.substr(kDraftPrefix.size(), 8)); }

std::string draft_mark(const std::string& client_name) {
  return fmt::format("{:08x}", checksum64(bytes_of(client_name)) & 0xffff'ffff);
}

/// In such an order that the rights of the group never count for another group.
Task<Result<void>> copy_rights(Tree& tree, protocol::Attributes from, InodeNumber to) {
  client::Filesystem& filesystem = tree.filesystem();
  const std::string acl_name(protocol::kAccessAclName);
  const bool has_acl = (from.mode & protocol::kHasAccessAcl) != 0;
  if (!has_acl) {
    const Result<void> inherited = co_await tree.in_time(filesystem.remove_xattr(to, acl_name));
    if (!inherited && inherited.code() != ErrorCode::NoAttribute) co_return inherited.error();
  }
  protocol::SetAttributesRequest owner;
  owner.inode = to;
  owner.uid = from.uid;
  owner.gid = from.gid;
  owner.mode = from.mode & (has_acl ? 0700U : 0777U);
  MENDFS_CO_TRY_VOID(co_await tree.in_time(filesystem.set_attributes(owner)));
  if (!has_acl) co_return Result<void>{};
  // The rest of the mode follows the ACL.
  MENDFS_CO_TRY(std::string acl, co_await tree.in_time(filesystem.get_xattr(from.inode, acl_name)));
  co_return co_await tree.set_xattr(to, acl_name, std::move(acl));
}

Draft::~Draft() {
  if (uploads_ == nullptr) return;
  if (!is_in_place_)
    uploads_->background_.spawn(uploads_->discard(std::move(file_)));
  else if (file_.handle)
    uploads_->tree_.filesystem().release(*file_.handle);
}

Task<void> Uploads::discard(Draft::File file) {
  client::Filesystem& filesystem = tree_.filesystem();
  protocol::RemoveRequest request;
  request.parent = file.directory;
  request.name = file.name;
  request.directory = !file.handle;
  request.is_final = true;
  const Result<void> removed = co_await filesystem.remove(std::move(request));
  if (!file.handle) co_return;
  // A server may be away: its bytes need not be kept for it. If the name is gone, the file may be in its place after
  // all.
  if (removed) {
    protocol::SetAttributesRequest cut;
    cut.inode = file.inode;
    cut.size = 0;
    (void)co_await filesystem.set_attributes(std::move(cut));
  }
  filesystem.release(*file.handle);
  if (file.tree) co_await remove_implied(*file.tree, std::move(file.folder));
}

std::string Uploads::draft_name() {
  return fmt::format("{}{}{:08x}", kDraftPrefix, mark_, tree_.random().next() & 0xffff'ffff);
}

Task<Result<client::Opened>> Uploads::begin(const Tree::Place* place, std::string name) {
  protocol::MakeRequest request;
  request.parent = place->directory.inode;
  request.name = std::move(name);
  // Nobody can read it before it is in place who could not read the file that it replaces.
  request.mode =
      place->now ? protocol::with_umask(S_IFREG | 0600, 0) : protocol::with_umask(S_IFREG | 0666, kNewFileUmask);
  request.uid = tree_.user().uid;
  request.gid = tree_.user().gid;
  client::OpenFlags flags;
  flags.read = false;
  flags.write = true;
  return tree_.in_time(tree_.filesystem().create(std::move(request), flags));
}

Task<client::PreparedWrite> Uploads::prepare(std::uint64_t offset, Buffer bytes, std::uint32_t block_size) {
  if (bytes.size() <= kHashedHereMax) co_return client::prepare_write(offset, std::move(bytes), block_size);
  std::function<client::PreparedWrite()> work = [=] { return client::prepare_write(offset, bytes, block_size); };
  co_return co_await beside_loop(tree_.loop(), threads_, std::move(work));
}

/// Bytes that wait for servers that are away stay in memory for a while, also when their upload has been refused: so
/// only one upload at a time tries whether they can be stored, and none that would give up soon.
Task<Result<std::uint32_t>> Uploads::write_alone(client::HandleId handle, client::PreparedWrite bytes) {
  const Time begun = tree_.loop().now();
  const Mutex::Lock turn = co_await first_.doubtful_.lock();
  if (tree_.loop().now() - begun > kServerWaitMax / 2)
    co_return Error{ErrorCode::Unavailable, "too few servers of the filesystem are there to store this; try again"};
  co_return co_await tree_.filesystem().write(handle, std::move(bytes), write_flags_);
}

Task<Result<std::uint32_t>> Uploads::write_piece(const client::Opened* file, std::uint64_t offset, Buffer bytes) {
  MENDFS_CO_TRY_VOID(co_await tree_.check_account());
  const client::HandleId handle = file->handle;
  const std::uint64_t size = bytes.size();
  client::PreparedWrite write = co_await prepare(offset, std::move(bytes), client::block_size_of(handle));
  const bool is_doubtful = !tree_.is_writable(file->attributes.layout, {offset, size});
  Task<Result<std::uint32_t>> work = is_doubtful ? write_alone(handle, std::move(write))
                                                 : tree_.filesystem().write(handle, std::move(write), write_flags_);
  co_return co_await stored_in_time(&tree_, &file->attributes, std::move(work));
}

Task<Result<void>> Uploads::fill(const client::Opened* file, const Path* folder, ByteSource* source) {
  const client::HandleId handle = file->handle;
  std::uint64_t offset = 0;
  while (true) {
    const Buffer piece = Buffer::allocate(kPieceSize);
    MENDFS_CO_TRY(const std::size_t size, co_await source->read(piece));
    if (size == 0) break;
    const auto write = [&] { return write_piece(file, offset, piece.slice(0, size)); };
    MENDFS_CO_TRY_VOID(co_await despite_overdrafts(tree_, folder, size, write));
    offset += size;
    if (size < kPieceSize) break;
  }
  // The size of a new file is reported some time after its close, unless its times were set. That would raise the
  // change number, and with it change a tag that was given out.
  protocol::SetAttributesRequest end;
  end.inode = file->attributes.inode;
  end.mtime = protocol::TimeChange{.now = true};
  MENDFS_CO_TRY_VOID(
      co_await stored_in_time(&tree_, &file->attributes, tree_.filesystem().set_attributes(std::move(end))));
  MENDFS_CO_TRY_VOID(co_await stored_in_time(&tree_, &file->attributes, tree_.filesystem().flush(handle)));
  co_return Result<void>{};
}

/// While files are deleted, a write to a full disk waits for their space: longer than a client does.
Task<Result<void>> Uploads::check_space() {
  const Result<protocol::StatFsReply> space = co_await tree_.in_time(tree_.filesystem().statfs());
  const bool is_known = space && space->total_bytes > 0;  // not before the dataservers' first reports
  if (is_known && space->room_max() < kSpaceMin)
    co_return Error{ErrorCode::NoSpace, "the filesystem is full; delete files, or give its servers larger disks"};
  co_return Result<void>{};
}

/// As a write through a mount would leave them.
Task<Result<void>> Uploads::copy_attributes(protocol::Attributes from, InodeNumber to) {
  client::Filesystem& filesystem = tree_.filesystem();
  MENDFS_CO_TRY(const std::vector<std::string> names, co_await tree_.in_time(filesystem.list_xattrs(from.inode)));
  for (const std::string& name : names) {
    const bool is_right = name == protocol::kCapabilityName || name == protocol::kAccessAclName;
    if (is_right || name.starts_with(protocol::kS3RecordName)) continue;
    MENDFS_CO_TRY(std::string value, co_await tree_.in_time(filesystem.get_xattr(from.inode, name)));
    MENDFS_CO_TRY_VOID(co_await tree_.set_xattr(to, name, std::move(value)));
  }
  co_return co_await copy_rights(tree_, std::move(from), to);
}

Task<Result<void>> Uploads::put_in_place(Draft* draft, const Tree::Place* place, bool is_new,
                                         std::optional<protocol::Expected> expected) {
  MENDFS_CO_TRY_VOID(co_await tree_.check_account());
  protocol::RenameRequest request;
  request.parent = draft->file_.directory;
  request.name = draft->file_.name;
  request.new_parent = place->directory.inode;
  request.new_name = place->name;
  request.no_replace = is_new;
  request.new_expected = expected;
  request.by.uid = tree_.user().uid;
  MENDFS_CO_TRY_VOID(co_await tree_.in_time(tree_.filesystem().rename(std::move(request))));
  draft->is_in_place_ = true;
  co_return Result<void>{};
}

Task<Result<Stored>> Uploads::store(Path path, ByteSource& source, Condition condition) {
  MENDFS_CO_TRY(Draft draft, co_await receive_for(path, source, condition));
  // A single piece is flushed as soon as it is written.
  MENDFS_CO_TRY_VOID(co_await end_writing(&tree_, draft.file_.handle.value_or(0), draft.inode(), kPieceSize));
  co_return co_await put(std::move(draft), std::move(path), std::move(condition));
}

/// Folders are made when the whole file is there. It begins in the one that they will inherit from.
Task<Result<Tree::Place>> Uploads::place_for_draft(Path path) {
  Result<Tree::Place> found = co_await tree_.place_for_file(path);
  if (found.code() != ErrorCode::NotFound) co_return found;
  path.pop_back();
  MENDFS_CO_TRY(Path there, co_await tree_.existing_part(std::move(path)));
  Tree::Place place;
  MENDFS_CO_TRY(place.directory, co_await tree_.find_open_directory(std::move(there)));
  co_return place;
}

Task<Result<Draft>> Uploads::receive_for(Path path, ByteSource& source, Condition condition, Folders folders) {
  for (int attempt = 1;; ++attempt) {
    Task<Result<Tree::Place>> search = folders == Folders::None ? tree_.place_for_file(path) : place_for_draft(path);
    const Result<Tree::Place> place = co_await std::move(search);
    const bool may_repeat = attempt < kFolderAttemptsMax;
    if (may_repeat && is_gone(place.code())) continue;
    if (!place) co_return place.error();
    MENDFS_CO_TRY_VOID(co_await tree_.check_condition(condition, place->now));
    std::string name = draft_name();
    Result<client::Opened> opened = co_await begin(&*place, name);
    if (may_repeat && is_gone(opened.code())) continue;
    if (!opened) co_return opened.error();
    Draft draft = draft_of(*opened, *place, std::move(name));
    Path folder(path.begin(), path.end() - 1);
    if (folders == Folders::Implied) {
      draft.file_.tree = std::make_shared<Tree>(tree_.without_account());
      draft.file_.folder = folder;
    }
    MENDFS_CO_TRY_VOID(co_await receive_into(&*opened, &*place, std::move(folder), &source));
    co_return std::move(draft);
  }
}

Task<Result<Draft>> Uploads::receive(Tree::Place place, ByteSource& source) {
  std::string name = draft_name();
  MENDFS_CO_TRY(client::Opened opened, co_await begin(&place, name));
  Draft draft = draft_of(opened, place, std::move(name));
  MENDFS_CO_TRY_VOID(co_await receive_into(&opened, &place, Path(), &source));
  co_return std::move(draft);
}

Draft Uploads::draft_of(const client::Opened& opened, const Tree::Place& place, std::string name) {
  Draft draft(first_, {opened.handle, opened.attributes.inode, place.directory.inode, std::move(name)});
  if (place.now) draft.file_.mode = place.now->mode & 0777;
  return draft;
}

Task<Result<void>> Uploads::check_room(const Tree::Place* place, std::uint64_t size) {
  // A small file is not worth the question: its first write is refused about as soon.
  if (size <= kPieceSize) co_return Result<void>{};
  Result<void> fits = co_await check_room_for_file(tree_, place->directory, size);
  if (fits.code() == ErrorCode::OverQuota && write_flags_.ignores_quotas) co_return Result<void>{};
  co_return fits;
}

/// `folder` is the one that the file is to be in, as far as that is known.
Task<Result<void>> Uploads::receive_into(const client::Opened* file, const Tree::Place* place, Path folder,
                                         ByteSource* source) {
  const std::uint64_t size = source->size_min();
  const auto check = [&] { return check_room(place, size); };
  MENDFS_CO_TRY_VOID(co_await despite_overdrafts(tree_, &folder, size, check));
  Result<void> filled = co_await fill(file, &folder, source);
  if (filled.code() == ErrorCode::NoSpace)
    co_return Error{ErrorCode::NoSpace, "a disk that is to hold this file is full; delete files, or add a dataserver"};
  const bool may_be_full = filled.code() == ErrorCode::Unavailable;
  if (may_be_full) MENDFS_CO_TRY_VOID(co_await check_space());
  co_return filled;
}

/// `now` has the attributes of the old file.
Task<Result<std::uint32_t>> Uploads::count_version(InodeNumber old, InodeNumber now) {
  std::uint32_t version = 1;
  const Result<std::string> last = co_await tree_.in_time(tree_.filesystem().get_xattr(old, kVersionName));
  if (!last && last.code() != ErrorCode::NoAttribute) co_return last.error();
  if (last) (void)std::from_chars(last->data(), last->data() + last->size(), version);
  ++version;
  MENDFS_CO_TRY_VOID(co_await tree_.set_xattr(now, kVersionName, std::to_string(version)));
  co_return version;
}

Task<Result<void>> Uploads::sync(const Draft* draft) {
  MENDFS_ASSERT(draft->file_.handle.has_value());
  protocol::Attributes file;
  file.inode = draft->file_.inode;
  const client::HandleId handle = draft->file_.handle.value_or(0);
  MENDFS_CO_TRY_VOID(co_await stored_in_time(&tree_, &file, tree_.filesystem().fsync(handle, false)));
  co_return co_await end_writing(&tree_, handle, file.inode, 1);
}

/// Those that the file at `path` is to be in. Not for a draft that somebody has deleted, perhaps with its folder.
Task<Result<void>> Uploads::make_folders(const Draft* draft, Path path) {
  MENDFS_CO_TRY_VOID(co_await tree_.in_time(tree_.filesystem().lookup(draft->file_.directory, draft->file_.name)));
  path.pop_back();
  const char* const mark = draft->file_.tree ? kImpliedName : "";
  co_return co_await make_directories_despite_overdrafts(tree_, std::move(path), mark);
}

Task<Result<Stored>> Uploads::put(Draft draft, Path path, Condition condition, Versions versions) {
  for (int attempt = 1;; ++attempt) {
    Result<Stored> stored = co_await replace(&draft, path, condition, versions);
    if (draft.is_in_place_ || !is_gone(stored.code()) || attempt == kFolderAttemptsMax) co_return stored;
    if (condition.if_match && stored.code() == ErrorCode::NotFound) co_return condition.check(std::nullopt).error();
    const Result<void> made = co_await make_folders(&draft, path);
    if (!made && !is_gone(made.code())) co_return made.error();
  }
}

Task<Result<Stored>> Uploads::replace(Draft* draft, Path path, Condition condition, Versions versions) {
  MENDFS_CO_TRY(Tree::Place place, co_await tree_.place_for_file(path));
  const NameLocks::Lock lock = co_await tree_.locks().lock({place.directory.inode, place.name});
  MENDFS_CO_TRY(place, co_await tree_.place_for_file(std::move(path)));
  MENDFS_CO_TRY(const std::optional<protocol::Expected> expected, co_await tree_.check_condition(condition, place.now));
  const InodeNumber inode = draft->file_.inode;
  Stored stored;
  stored.is_new = !place.now;
  if (place.now) MENDFS_CO_TRY_VOID(co_await copy_attributes(*place.now, inode));
  // What it was to replace has been deleted meanwhile.
  if (!place.now && draft->file_.mode) MENDFS_CO_TRY_VOID(co_await tree_.set_mode(inode, *draft->file_.mode));
  if (place.now && versions == Versions::Counted) {
    MENDFS_CO_TRY(stored.version, co_await count_version(place.now->inode, inode));
  }
  const bool must_be_new = condition.wants_new() || (!place.now && condition.names_version());
  const Result<void> placed = co_await put_in_place(draft, &place, must_be_new, expected);
  if (placed.code() == ErrorCode::Exists) co_return Error{ErrorCode::Stale, "there is such a file already"};
  MENDFS_CO_TRY_VOID(placed);
  MENDFS_CO_TRY(stored.attributes, co_await tree_.in_time(tree_.filesystem().get_attributes(inode)));
  co_return stored;
}

Task<Result<protocol::Attributes>> Uploads::make_folder(Path path, Keeping keeping) {
  MENDFS_CO_TRY(const Tree::Place place, co_await tree_.find_changeable(std::move(path)));
  if (place.now) co_return Error{ErrorCode::Exists, "the name is taken"};
  std::string name = draft_name();
  MENDFS_CO_TRY(const protocol::Attributes made, co_await tree_.make_directory_in(place.directory.inode, name));
  Draft draft(first_, {std::nullopt, made.inode, place.directory.inode, std::move(name)});
  const std::pair<std::string_view, std::uint32_t> settings[] = {{protocol::kCopiesName, keeping.copies},
                                                                 {protocol::kWriteMinName, keeping.write_min}};
  for (const auto& [attribute, number] : settings) {
    const Result<void> set = co_await tree_.set_xattr(made.inode, attribute, std::to_string(number));
    if (set.code() == ErrorCode::InvalidArgument) break;  // there are fewer dataservers
    if (!set) co_return set.error();
  }
  MENDFS_CO_TRY_VOID(co_await put_in_place(&draft, &place, true, std::nullopt));
  co_return made;
}

}  // namespace mendfs::gateway
