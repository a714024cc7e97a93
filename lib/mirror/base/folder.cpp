#include "mirror/base/folder.h"

#include <fmt/chrono.h>
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "block/checksum.h"
#include "env/future.h"
#include "mirror/base/paths.h"
#include "mirror/base/stream.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::mirror {
namespace {

namespace folder_op = protocol::folder_op;
using protocol::SnapshotInfo;

constexpr Duration kAskAgainAfter = std::chrono::milliseconds(500);
constexpr Duration kSnapshotWaitMax = std::chrono::minutes(10);

/// The metaserver may have done it or not. It is worth a look, and another try.
bool is_passing(ErrorCode code) {
  return code == ErrorCode::Busy || code == ErrorCode::Unavailable || code == ErrorCode::OutcomeUnknown;
}

std::vector<std::string> steps_of(const std::string& path) {
  std::vector<std::string> names = names_in(path);
  std::erase_if(names, [](const std::string& name) { return name.empty() || name == "."; });
  return names;
}

}  // namespace

bool has_progress_note(const SeenFile& folder) {
  return std::ranges::count(folder.xattrs, kProgressName, &protocol::Xattr::name) > 0;
}

bool is_partly_received(const SeenFile& folder) {
  return has_progress_note(folder) &&
         !std::ranges::contains(folder.xattrs, protocol::kArrivalName, &protocol::Xattr::name);
}

FileState state_of(const SeenFile& file) {
  const protocol::Attributes& shown = file.attributes;
  FileState state{shown.mode & protocol::kStatBits,     shown.uid,   shown.gid,           shown.rdev,
                  S_ISREG(shown.mode) ? shown.size : 0, shown.mtime, file.symlink_target, file.xattrs};
  std::erase_if(state.xattrs, [](const protocol::Xattr& xattr) { return is_local_xattr(xattr.name); });
  std::ranges::sort(state.xattrs, {}, &protocol::Xattr::name);
  return state;
}

bool have_same_bytes(const SeenFile& one, const SeenFile& other) {
  return one.origin == other.origin && !one.was_open && !other.was_open &&
         one.attributes.size == other.attributes.size &&
         one.attributes.content_change == other.attributes.content_change;
}

InodeNumber as_directory(const MaybeFile& file) {
  return file && S_ISDIR(file->attributes.mode) ? file->attributes.inode : 0;
}

std::string name_with_time(const std::string& prefix, WallTime time) {
  return fmt::format("{}{:%Y.%m.%d-%H.%M.%S}", prefix, fmt::gmtime(static_cast<std::time_t>(time / 1'000'000'000)));
}

Task<Result<MaybeFile>> find_name(client::Filesystem& files, InodeNumber directory, std::string name) {
  if (directory == 0) co_return MaybeFile();
  MENDFS_CO_TRY(protocol::SeeRequest::Answer answer, co_await files.see(directory, std::move(name)));
  co_return std::move(answer.file);
}

Task<Result<MaybeFile>> find_below(client::Filesystem& files, InodeNumber top, std::string path) {
  std::vector<std::string> names = names_in(path);
  if (names.empty()) names.emplace_back();
  MaybeFile found;
  for (std::string& name : names) {
    MENDFS_CO_TRY(found, co_await find_name(files, top, std::move(name)));
    top = as_directory(found);
  }
  co_return found;
}

Task<Result<SeenFile>> see_inode(client::Filesystem& files, InodeNumber inode) {
  MENDFS_CO_TRY(MaybeFile found, co_await find_name(files, inode, std::string()));
  if (!found) co_return Error{ErrorCode::StaleHandle, "a file or a snapshot was deleted meanwhile"};
  co_return std::move(*found);
}

const Snapshot* with_key(const std::vector<Snapshot>& all, const std::optional<SnapshotKey>& key) {
  const auto found = std::ranges::find_if(all, [&](const Snapshot& one) { return one.key == key; });
  return found == all.end() ? nullptr : &*found;
}

Task<Result<Folder>> Folder::open(Loop& loop, client::Filesystem& files, std::string path, IfMissing if_missing) {
  if (!path.starts_with('/')) co_return Error{ErrorCode::InvalidArgument, path + ": a path begins with a slash here"};
  const std::vector<std::string> names = steps_of(path);
  Folder folder(loop, files, std::move(path));
  MENDFS_CO_TRY(protocol::SeeRequest::Answer at, co_await files.see(kRootInode));
  folder.cluster_ = at.cluster;
  folder.inode_ = kRootInode;
  for (const std::string& name : names) {
    MENDFS_CO_TRY(const MaybeFile next, co_await find_name(files, folder.inode_, name));
    if (!next && if_missing == IfMissing::Make && &name == &names.back() && name != protocol::kSnapshotsName) {
      protocol::MakeRequest request;
      request.parent = folder.inode_;
      request.name = name;
      request.mode = S_IFDIR | 0700;
      MENDFS_CO_TRY(const protocol::Attributes made, co_await files.make(std::move(request)));
      folder.inode_ = made.inode;
    } else {
      folder.inode_ = as_directory(next);
    }
    if (folder.inode_ == 0 && &name != &names.back())
      co_return Error{ErrorCode::NotFound,
                      fmt::format("{}: there is no folder {} on the way to it", folder.path_, name)};
    if (folder.inode_ == 0)
      co_return Error{ErrorCode::NotFound, folder.path_ + ": there is no such folder in this filesystem"};
    folder.inodes_from_root_.push_back(folder.inode_);
  }
  co_return folder;
}

std::string Folder::path_below(std::size_t depth) const {
  const std::vector<std::string> names = steps_of(path_);
  std::string below;
  for (; depth < names.size(); ++depth) below += "/" + names[depth];
  return below;
}

std::uint32_t Folder::tag() const {
  return static_cast<std::uint32_t>(checksum64(bytes_of(pack(cluster_, kStreamLevel)), inode_));
}

Task<Result<void>> Folder::lock() {
  client::LockWish wish;
  wish.inode = inode_;
  wish.lock.owner.kind = protocol::LockKind::Flock;
  wish.lock.type = protocol::LockType::Exclusive;
  for (const Time deadline = loop_->now() + 3 * timing::kSessionLease; loop_->now() < deadline;) {
    MENDFS_CO_TRY(const client::LockOutcome outcome, co_await files_->lock(wish));
    if (outcome == client::LockOutcome::Granted) co_return Result<void>();
    co_await sleep_for(*loop_, kAskAgainAfter);
  }
  co_return Error{ErrorCode::Busy, path_ +
                                       ": another mirror, receive or rollback is at work there. mend locks names its "
                                       "process. One whose other site is lost ends within two minutes"};
}

Task<Result<void>> Folder::check_lock() {
  protocol::FileLock own;
  own.owner.kind = protocol::LockKind::Flock;
  own.type = protocol::LockType::None;
  MENDFS_CO_TRY(const std::optional<protocol::FileLock> held, co_await files_->test_lock(inode_, own));
  if (held) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable, path_ + ": this run was cut off from the metaserver for too long. Try again"};
}

Task<Result<protocol::FolderReply>> Folder::ask(protocol::FolderOperation operation, std::string after) {
  protocol::FolderRequest request;
  request.operation = std::move(operation);
  request.top = inode_;
  request.after = std::move(after);
  return files_->ask_folder(std::move(request));
}

Task<Result<std::vector<SnapshotInfo>>> Folder::list() {
  protocol::FolderReply all;
  all.next = "0";  // a page that is not the first has no space counted
  while (!all.next.empty()) {
    MENDFS_CO_TRY(protocol::FolderReply page, co_await ask(folder_op::ListSnapshots(), all.next));
    all.append(std::move(page));
  }
  co_return std::move(all.snapshots);
}

Task<Result<Snapshot>> Folder::look_into(SnapshotInfo info) {
  MENDFS_CO_TRY(const protocol::Attributes all, co_await files_->lookup(inode_, std::string(protocol::kSnapshotsName)));
  if (!protocol::is_snapshots_directory(all.inode))
    co_return Error{ErrorCode::Exists, path_ + ": an entry named .snap hides its snapshots. Rename that"};
  MENDFS_CO_TRY(const MaybeFile top, co_await find_name(*files_, all.inode, info.name));
  if (!top) co_return Error{ErrorCode::StaleHandle, path_ + ": a snapshot was deleted meanwhile"};
  Snapshot snapshot{info.name,         {cluster_, top->attributes.change, top->origin},
                    info.time,         top->attributes.inode,
                    info.is_inherited, std::nullopt};
  if (!info.is_inherited) snapshot.arrival = protocol::find_arrival(info.name, top->xattrs);
  snapshot.is_partial = is_partly_received(*top);
  if (snapshot.arrival) {
    snapshot.key = snapshot.arrival->key;
    snapshot.time = snapshot.arrival->time;
  }
  co_return snapshot;
}

Task<Result<std::vector<Snapshot>>> Folder::snapshots() {
  MENDFS_CO_TRY(std::vector<SnapshotInfo> listed, co_await list());
  std::vector<Snapshot> all;
  for (SnapshotInfo& info : listed) {
    if (info.is_pending || !info.path.empty()) continue;
    Result<Snapshot> snapshot = co_await look_into(std::move(info));
    if (snapshot.code() == ErrorCode::StaleHandle || snapshot.code() == ErrorCode::NotFound) continue;
    if (!snapshot.ok()) co_return snapshot.error();
    all.push_back(std::move(*snapshot));
  }
  co_return all;
}

Task<Result<std::vector<std::string>>> Folder::folders_with_snapshots() {
  MENDFS_CO_TRY(const std::vector<SnapshotInfo> listed, co_await list());
  std::vector<std::string> paths;
  for (const SnapshotInfo& info : listed)
    if (!info.path.empty() && !std::ranges::contains(paths, info.path)) paths.push_back(info.path);
  co_return paths;
}

Task<Result<Snapshot>> Folder::snapshot(std::string name) {
  MENDFS_CO_TRY(std::vector<SnapshotInfo> listed, co_await list());
  for (SnapshotInfo& info : listed)
    if (info.name == name && info.path.empty() && !info.is_pending) co_return co_await look_into(std::move(info));
  co_return Error{ErrorCode::NotFound,
                  fmt::format("{}: it has no snapshot {}, or that is pending: see mend snapshot list", path_, name)};
}

Task<Result<std::optional<SnapshotInfo>>> Folder::find_own(std::string name) {
  MENDFS_CO_TRY(std::vector<SnapshotInfo> listed, co_await list());
  for (SnapshotInfo& info : listed)
    if (info.name == name && info.path.empty() && !info.is_inherited) co_return std::optional(std::move(info));
  co_return std::optional<SnapshotInfo>();
}

Task<Result<Snapshot>> Folder::take(std::string name) {
  Error why{ErrorCode::Unavailable, ""};
  for (const Time deadline = loop_->now() + kSnapshotWaitMax; loop_->now() < deadline;) {
    MENDFS_CO_TRY(std::optional<SnapshotInfo> info, co_await find_own(name));
    if (info && !info->is_pending) co_return co_await look_into(std::move(*info));
    if (info) {
      why = Error{ErrorCode::Unavailable, "it is still pending: mend status says why"};
    } else {
      protocol::FolderOperation create = folder_op::CreateSnapshot{name};
      const Result<protocol::FolderReply> made = co_await ask(std::move(create));
      if (made.ok()) continue;
      why = made.error();
      // An earlier try that got no answer may have taken it since the look.
      if (!is_passing(why.code) && why.code != ErrorCode::Exists) break;
    }
    co_await sleep_for(*loop_, kAskAgainAfter);
  }
  co_return Error{why.code, fmt::format("{}: the snapshot {} cannot be taken: {}", path_, name, why.message)};
}

Task<Result<Snapshot>> Folder::take_new(std::string prefix, std::string suffix, std::set<std::string> avoided) {
  for (WallTime time = loop_->wall_now();; time += 1'000'000'000) {
    std::string name = name_with_time(prefix, time) + suffix;
    if (avoided.contains(name)) continue;
    MENDFS_CO_TRY(const std::optional<SnapshotInfo> taken, co_await find_own(name));
    if (taken) continue;
    Result<Snapshot> snapshot = co_await take(name);
    // Otherwise each try would leave a pending one.
    if (snapshot.code() == ErrorCode::Unavailable) (void)co_await drop(std::move(name));
    co_return snapshot;
  }
}

Task<Result<void>> Folder::drop(std::string name) {
  for (const Time deadline = loop_->now() + kSnapshotWaitMax;;) {
    protocol::FolderOperation deletion = folder_op::DeleteSnapshot{name};
    const Result<protocol::FolderReply> reply = co_await ask(std::move(deletion));
    if (reply.ok() || reply.code() == ErrorCode::NotFound) co_return Result<void>();
    if (!is_passing(reply.code()) || loop_->now() >= deadline) co_return reply.error();
    co_await sleep_for(*loop_, kAskAgainAfter);
  }
}

}  // namespace mendfs::mirror
