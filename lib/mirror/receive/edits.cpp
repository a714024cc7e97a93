#include "mirror/receive/edits.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "env/future.h"
#include "mirror/receive/progress_note.h"
#include "protocol/meta/mode.h"

namespace mendfs::mirror {
namespace {

constexpr std::uint32_t kNamesRemovedAtOnce = 256;

protocol::SetAttributesRequest times_request(InodeNumber inode, std::int64_t mtime) {
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.atime = request.mtime = protocol::TimeChange{false, mtime};
  return request;
}

}  // namespace

protocol::MakeRequest make_request(InodeNumber parent, std::string name, const FileState& state) {
  protocol::MakeRequest request;
  request.parent = parent;
  request.name = std::move(name);
  request.mode = state.mode & S_IFMT;
  request.rdev = state.rdev;
  request.symlink_target = state.symlink_target;
  return request;
}

bool is_unfinished(const protocol::Attributes& inode) { return (inode.mode & ALLPERMS) == 0 && inode.uid == 0; }

bool gets_mode_early(const FileState& state) {
  return std::ranges::any_of(state.xattrs, [](const protocol::Xattr& one) {
    return one.name == protocol::kCapabilityName || one.name == protocol::kAccessAclName;
  });
}

Task<Result<void>> set_state(client::Filesystem& files, InodeNumber inode, FileState present, FileState wanted) {
  protocol::SetAttributesRequest rest = times_request(inode, wanted.mtime);
  rest.mode = wanted.mode & ALLPERMS;
  if (present.uid != wanted.uid || present.gid != wanted.gid) {
    rest.uid = wanted.uid;
    rest.gid = wanted.gid;
  }
  // A new owner takes capabilities away, so they come after it. An ACL sets the mode, and whatever has a mode must have
  // its mtime (guard.h).
  const auto is_capability = [](const protocol::Xattr& one) { return one.name == protocol::kCapabilityName; };
  if (gets_mode_early(wanted)) {
    MENDFS_CO_TRY_VOID(co_await files.set_attributes(rest));
    // A directory keeps them, so one that is not wanted must still be removed.
    if (rest.uid && std::ranges::any_of(wanted.xattrs, is_capability)) std::erase_if(present.xattrs, is_capability);
    rest.uid = rest.gid = std::nullopt;
    // Its owner can write it from now on. To set the mtime again would hide that.
    rest.atime = rest.mtime = std::nullopt;
  }
  for (const protocol::Xattr& old : present.xattrs) {
    if (std::ranges::contains(wanted.xattrs, old)) continue;
    const Result<void> removed = co_await files.remove_xattr(inode, old.name);
    if (!removed.ok() && removed.code() != ErrorCode::NoAttribute) co_return removed;
  }
  for (protocol::Xattr& xattr : wanted.xattrs) {
    if (std::ranges::contains(present.xattrs, xattr)) continue;
    protocol::SetXattrRequest request;
    request.inode = inode;
    request.name = std::move(xattr.name);
    request.value = std::move(xattr.value);
    MENDFS_CO_TRY_VOID(co_await files.set_xattr(std::move(request)));
  }
  MENDFS_CO_TRY_VOID(co_await files.set_attributes(rest));
  co_return Result<void>();
}

Task<Result<void>> set_mtime(client::Filesystem& files, InodeNumber inode, std::int64_t mtime) {
  MENDFS_CO_TRY_VOID(co_await files.set_attributes(times_request(inode, mtime)));
  co_return Result<void>();
}

Task<Result<void>> link_as(client::Filesystem& files, InodeNumber inode, InodeNumber parent, std::string name) {
  protocol::LinkRequest request;
  request.inode = inode;
  request.parent = parent;
  request.name = std::move(name);
  MENDFS_CO_TRY_VOID(co_await files.link(std::move(request)));
  co_return Result<void>();
}

Task<Result<void>> set_note(Folder& folder, std::string name, std::optional<std::string> value) {
  if (!value) {
    const Result<void> removed = co_await folder.files().remove_xattr(folder.inode(), std::move(name));
    co_return removed.code() == ErrorCode::NoAttribute ? Result<void>() : removed;
  }
  protocol::SetXattrRequest request;
  request.inode = folder.inode();
  request.name = std::move(name);
  request.value = std::move(*value);
  co_return co_await folder.files().set_xattr(std::move(request));
}

Task<Result<void>> note_as_spoiled(Folder& folder) {
  ProgressNote note;
  note.stage = ProgressNote::Stage::Spoiled;
  MENDFS_CO_TRY_VOID(co_await set_note(folder, std::string(kProgressName), pack(note, kStreamLevel)));
  co_return co_await set_note(folder, std::string(protocol::kArrivalName), std::nullopt);
}

Task<Result<void>> remove_notes(Folder& folder) {
  MENDFS_CO_TRY_VOID(co_await set_note(folder, std::string(kProgressName), std::nullopt));
  MENDFS_CO_TRY_VOID(co_await set_note(folder, std::string(protocol::kArrivalName), std::nullopt));
  co_return co_await set_note(folder, std::string(kPresenceName), std::nullopt);
}

Task<Result<void>> remove_name(client::Filesystem& files, InodeNumber parent, std::string name, bool is_directory,
                               Removal removal, std::optional<protocol::Expected> expected) {
  protocol::RemoveRequest request;
  request.parent = parent;
  request.name = name;
  request.directory = is_directory;
  request.expected = expected;
  request.is_final = removal == Removal::Final;
  const Result<void> removed = co_await files.remove(std::move(request));
  if (removed.ok() || removed.code() == ErrorCode::NotFound) co_return Result<void>();
  co_return Error{removed.code(), name + " cannot be removed: " + removed.error().message};
}

Task<Result<void>> empty_directory(Folder& folder, InodeNumber directory, Removal removal) {
  client::Filesystem& files = folder.files();
  struct Doomed {
    InodeNumber inode = 0;
    InodeNumber parent = 0;
    std::string name;
  };
  std::vector<Doomed> stack(1);
  stack.back().inode = directory;
  while (!stack.empty()) {
    const Doomed last = stack.back();
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                  co_await files.read_directory(last.inode, 0, kNamesRemovedAtOnce));
    std::vector<Task<Result<void>>> removals;
    for (const protocol::Dentry& entry : page.entries) {
      if (S_ISDIR(entry.attributes.mode))
        stack.push_back({entry.attributes.inode, last.inode, entry.name});
      else
        removals.push_back(remove_name(files, last.inode, entry.name, false, removal));
    }
    if (page.entries.empty()) stack.pop_back();
    if (page.entries.empty() && !stack.empty())
      removals.push_back(remove_name(files, last.parent, last.name, true, removal));
    const std::vector<Result<void>> results = co_await all_of(folder.loop(), std::move(removals));
    for (const Result<void>& result : results)
      if (!result.ok()) co_return result;
  }
  co_return Result<void>();
}

Task<Result<void>> remove_tree(Folder& folder, InodeNumber parent, std::string name, MaybeFile found, Removal removal) {
  if (!found) co_return Result<void>();
  const InodeNumber directory = as_directory(found);
  if (directory != 0) MENDFS_CO_TRY_VOID(co_await empty_directory(folder, directory, removal));
  co_return co_await remove_name(folder.files(), parent, std::move(name), directory != 0, removal);
}

}  // namespace mendfs::mirror
