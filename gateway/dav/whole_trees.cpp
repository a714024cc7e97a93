#include "gateway/dav/whole_trees.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/files/file_source.h"
#include "gateway/files/room.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::dav {
namespace {

constexpr std::uint32_t kMembersPerPage = 256;
/// A deletion follows its path again and again, to spare what is moved away meanwhile. It looks up about so many names
/// for each step, so on longer paths it does that less often.
constexpr std::size_t kLookupsPerStep = 32;

/// A depth-first walk has yet to visit this entry.
struct Member {
  std::size_t depth = 0;  // of its folder, from where the walk began
  std::string name;

  /// Makes `path` name this entry. Requires: `path` is at or below the entry's folder, and its first `top_size` names
  /// are where the walk began.
  void go_there(Path& path, std::size_t top_size) const {
    path.resize(top_size + depth);
    path.push_back(name);
  }
};

/// A folder is listed once. So a deletion ends, and takes nothing that is written there much later.
struct Doomed {
  Member member;
  InodeNumber folder = 0;  // that it is in
  std::uint64_t cookie = 0;
  bool is_listed = false;
};

Error error_at(const Path& path, const Error& error) { return {error.code, to_string(path) + ": " + error.message}; }

/// Copies a file, or a folder without its content. Returns whether it was a folder.
Task<Result<bool>> copy_one(Home* home, Path from, Path to) {
  Tree& tree = home->tree;
  MENDFS_CO_TRY(const protocol::Attributes source, co_await tree.find(from));
  protocol::Attributes made;
  if (S_ISDIR(source.mode)) {
    MENDFS_CO_TRY_VOID(co_await tree.check(source, kMayRead));
    MENDFS_CO_TRY(made, co_await tree.make_directory(std::move(to)));
  } else {
    MENDFS_CO_TRY(OpenFile file, co_await tree.open(std::move(from)));
    const std::uint64_t size = file.attributes.size;
    FileSource bytes(tree, std::move(file), 0, size);
    MENDFS_CO_TRY(Draft draft, co_await home->uploads.receive_for(to, bytes, Condition()));
    MENDFS_CO_TRY_VOID(co_await home->uploads.sync(&draft));
    MENDFS_CO_TRY(const Stored stored, co_await home->uploads.put(std::move(draft), std::move(to), Condition()));
    made = stored.attributes;
  }
  // Others get no right that they lack for the source, and a program stays executable.
  const std::uint32_t mode = (made.mode & ~077U) | (made.mode & source.mode & 066) | (source.mode & 0111);
  if (mode != made.mode) MENDFS_CO_TRY_VOID(co_await tree.set_mode(made.inode, mode));
  Result<std::string> properties = co_await tree.in_time(tree.filesystem().get_xattr(source.inode, kPropertiesName));
  if (!properties && properties.code() != ErrorCode::NoAttribute) co_return properties.error();
  if (properties) MENDFS_CO_TRY_VOID(co_await tree.set_xattr(made.inode, kPropertiesName, std::move(*properties)));
  co_return S_ISDIR(source.mode);
}

/// Copies the files of a folder, and notes its folders.
Task<Result<void>> copy_members(Home* home, Path from, Path to, std::size_t depth, std::vector<Member>* folders) {
  for (std::uint64_t cookie = 0;;) {
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page, co_await home->tree.list(from, cookie, kMembersPerPage));
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      if (!is_shown(entry)) continue;
      from.push_back(entry.name);
      to.push_back(entry.name);
      const Result<bool> is_folder = co_await copy_one(home, from, to);
      if (!is_folder) co_return error_at(from, is_folder.error());
      if (*is_folder) folders->push_back({depth, entry.name});
      from.pop_back();
      to.pop_back();
    }
    if (page.end || page.entries.empty()) co_return Result<void>{};
  }
}

Task<Result<InodeNumber>> folder_around(Tree* tree, Path path) {
  path.pop_back();
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await tree->find(std::move(path)));
  co_return folder.inode;
}

/// Works like Tree::remove(), in a folder that the user has reached already.
Task<Result<void>> remove_member(Tree* tree, InodeNumber parent, std::string name, Tree::Removal removal) {
  client::Filesystem& filesystem = tree->filesystem();
  const NameLocks::Name locked(parent, name);
  const NameLocks::Lock turn = co_await tree->locks().lock(locked);
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await tree->in_time(filesystem.get_attributes(parent)));
  MENDFS_CO_TRY_VOID(co_await tree->check(folder, kMayWrite | kMaySearch));
  MENDFS_CO_TRY(const protocol::Attributes member, co_await tree->in_time(filesystem.lookup(parent, name)));
  if (!may_take_name(tree->user(), folder, member))
    co_return Error{ErrorCode::AccessDenied, "this belongs to another user, and its folder is sticky"};
  protocol::RemoveRequest request;
  request.parent = parent;
  request.directory = S_ISDIR(member.mode);
  request.by.uid = tree->user().uid;
  request.is_final = removal == Tree::Removal::Final || is_draft_name(name);
  request.name = std::move(name);
  co_return co_await tree->in_time(filesystem.remove(std::move(request)));
}

/// Adds more of the members of the folder that is last in `left`.
Task<Result<void>> doom_next_page(Tree* tree, std::vector<Doomed>* left) {
  client::Filesystem& filesystem = tree->filesystem();
  Doomed& last = left->back();
  MENDFS_CO_TRY(const protocol::Attributes folder,
                co_await tree->in_time(filesystem.lookup(last.folder, last.member.name)));
  MENDFS_CO_TRY_VOID(co_await tree->check(folder, kMayRead | kMaySearch));
  MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                co_await tree->in_time(filesystem.read_directory(folder.inode, last.cookie, kMembersPerPage)));
  last.is_listed = page.end || page.entries.empty();
  if (!page.entries.empty()) last.cookie = page.entries.back().cookie;
  const std::size_t depth = last.member.depth + 1;
  for (const protocol::Dentry& entry : page.entries) left->push_back({{depth, entry.name}, folder.inode});
  co_return Result<void>{};
}

struct Unchecked {
  Member member;
  InodeNumber inode = 0;
};

/// Checks that the user may delete the names in a folder, and notes its folders.
Task<Result<void>> check_members_removable(Tree* tree, InodeNumber inode, std::size_t depth,
                                           std::vector<Unchecked>* folders) {
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await tree->in_time(tree->filesystem().get_attributes(inode)));
  for (std::uint64_t cookie = 0;;) {
    // An empty folder can be deleted without any right to it.
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                  co_await tree->in_time(tree->filesystem().read_directory(folder.inode, cookie, kMembersPerPage)));
    if (!page.entries.empty()) MENDFS_CO_TRY_VOID(co_await tree->check(folder, kMayRead | kMayWrite | kMaySearch));
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      if (!may_take_name(tree->user(), folder, entry.attributes))
        co_return Error{ErrorCode::AccessDenied, "this sticky folder has files of other users"};
      if (S_ISDIR(entry.attributes.mode)) folders->push_back({{depth, entry.name}, entry.attributes.inode});
    }
    co_await turn_for_long(tree->loop());
    if (page.end || page.entries.empty()) co_return Result<void>{};
  }
}

Task<Result<void>> check_has_no_snapshots(Tree* tree, Path path) {
  Tree all = tree->as_root();
  protocol::FolderRequest request;
  request.operation = protocol::folder_op::ListSnapshots();
  do {
    MENDFS_CO_TRY(protocol::FolderReply page, co_await all.ask(path, request));
    if (!std::ranges::all_of(page.snapshots, &protocol::SnapshotInfo::is_inherited))
      co_return error_at(path, Error(ErrorCode::NotEmpty, "the folder has snapshots, or one in it has"));
    request.after = std::move(page.next);
  } while (!request.after.empty());
  co_return Result<void>{};
}

/// Fails if remove_whole() would stop half way, as things are now.
Task<Result<void>> check_removable(Tree* tree, Path path, InodeNumber folder) {
  MENDFS_CO_TRY_VOID(co_await check_has_no_snapshots(tree, path));
  const std::size_t top_size = path.size();
  for (std::vector<Unchecked> left;; left.pop_back()) {
    const Result<void> checked = co_await check_members_removable(tree, folder, path.size() - top_size, &left);
    if (!checked) co_return error_at(path, checked.error());
    if (left.empty()) co_return Result<void>{};
    left.back().member.go_there(path, top_size);
    folder = left.back().inode;
  }
}

/// A folder that replaces a file is one more link of the folder that it comes into.
Task<Result<void>> check_room_for_link(Tree* tree, Path from, Path to) {
  from.pop_back();
  to.pop_back();
  MENDFS_CO_TRY(const protocol::Attributes around, co_await tree->find(to));
  if (from == to || around.link_count < protocol::kLinkCountMax) co_return Result<void>{};
  co_return error_at(to, Error(ErrorCode::TooManyLinks, "this folder has no room for another folder"));
}

}  // namespace

bool is_shown(const protocol::Dentry& entry) {
  return (S_ISDIR(entry.attributes.mode) || S_ISREG(entry.attributes.mode)) && !is_draft_name(entry.name) &&
         entry.name != s3::kUploadsFolder;
}

Result<void> check_is_shown(const Path& path) {
  if (!std::ranges::contains(path, s3::kUploadsFolder)) return {};
  return Error{ErrorCode::AccessDenied, fmt::format("the name {} is for unfinished uploads", s3::kUploadsFolder)};
}

Task<Result<void>> remove_whole(Tree& tree, Path path, Condition condition, Tree::Removal removal) {
  const Result<void> at_once = co_await tree.remove(path, std::move(condition), removal);
  if (at_once.code() != ErrorCode::NotEmpty) co_return at_once;
  const std::size_t top_size = path.size() - 1;
  MENDFS_CO_TRY(const InodeNumber around, co_await folder_around(&tree, path));
  std::vector<Doomed> left;
  left.push_back({{0, path.back()}, around});
  for (std::size_t lookups = 0; !left.empty();) {
    left.back().member.go_there(path, top_size);
    const InodeNumber folder = left.back().folder;
    lookups += kLookupsPerStep;
    if (lookups >= path.size()) {
      const Result<InodeNumber> now = co_await folder_around(&tree, path);
      if (!now && !is_gone(now.code())) co_return error_at(path, now.error());
      if (!now || *now != folder) {
        left.pop_back();
        continue;
      }
      lookups = 0;
    }
    const Result<void> removed = co_await remove_member(&tree, folder, path.back(), removal);
    if (removed || is_gone(removed.code())) {
      left.pop_back();
      continue;
    }
    if (removed.code() != ErrorCode::NotEmpty) co_return error_at(path, removed.error());
    if (left.back().is_listed)
      co_return error_at(path, Error(ErrorCode::NotEmpty, "the folder has snapshots, or somebody writes into it"));
    const Result<void> listed = co_await doom_next_page(&tree, &left);
    if (!listed) co_return error_at(path, listed.error());
  }
  co_return Result<void>{};
}

Task<Result<bool>> move_whole(Tree& tree, Path from, Path to, Tree::Replace replace, Condition condition) {
  const Result<bool> at_once = co_await tree.move(from, to, replace, std::move(condition));
  const ErrorCode code = at_once.code();
  const bool is_in_the_way =
      code == ErrorCode::NotEmpty || code == ErrorCode::IsDirectory || code == ErrorCode::NotDirectory;
  if (!is_in_the_way || replace == Tree::Replace::No) co_return at_once;
  // NotDirectory may also be about the source's path, and then nothing must be deleted.
  MENDFS_CO_TRY_VOID(co_await tree.find(from));
  const Result<protocol::Attributes> old = co_await tree.find(to);
  if (!old) co_return at_once;
  if (S_ISDIR(old->mode)) MENDFS_CO_TRY_VOID(co_await check_removable(&tree, to, old->inode));
  if (!S_ISDIR(old->mode)) MENDFS_CO_TRY_VOID(co_await check_room_for_link(&tree, from, to));
  MENDFS_CO_TRY_VOID(co_await check_room_to_replace(tree, from, to));
  const Result<void> removed = co_await remove_whole(tree, to, Condition());
  if (removed.code() == ErrorCode::NotFound) co_return at_once;
  if (!removed) co_return removed.error();
  // The first try has passed the condition. A refusal would come too late now.
  MENDFS_CO_TRY_VOID(co_await tree.move(std::move(from), std::move(to), replace, Condition()));
  co_return true;
}

Task<Result<Workshop>> open_workshop(Tree& tree, Path path) {
  path.back() = fmt::format(".copy-{:016x}", tree.random().next());
  MENDFS_CO_TRY(const protocol::Attributes made, co_await tree.make_directory(path));
  const Result<protocol::Attributes> closed = co_await tree.set_mode(made.inode, made.mode & ~077U);
  if (!closed) {
    (void)co_await tree.remove(path, Condition(), Tree::Removal::Final);
    co_return closed.error();
  }
  Workshop workshop{path, path};
  workshop.copy.emplace_back("copy");
  co_return workshop;
}

Task<Result<void>> copy_whole(Home& home, Path from, Path to, bool with_members) {
  MENDFS_CO_TRY(const bool is_folder, co_await copy_one(&home, from, to));
  if (!is_folder || !with_members) co_return Result<void>{};
  const std::size_t from_size = from.size();
  const std::size_t to_size = to.size();
  std::vector<Member> left;
  while (true) {
    MENDFS_CO_TRY_VOID(co_await copy_members(&home, from, to, from.size() - from_size, &left));
    if (left.empty()) co_return Result<void>{};
    left.back().go_there(from, from_size);
    left.back().go_there(to, to_size);
    left.pop_back();
  }
}

}  // namespace mendfs::gateway::dav
