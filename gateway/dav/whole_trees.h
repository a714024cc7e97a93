// Deleting, moving and copying a file, or a folder with all in it, with the rights of the tree's user. Each stops at
// its first error. Loop thread only.
#pragma once

#include "gateway/site/home.h"

namespace mendfs::gateway::dav {

/// This extended attribute holds the properties that clients have set, as the children of one element of XML.
constexpr const char* kPropertiesName = "user.mendfs.dav";

/// WebDAV shows only files and folders, and no unfinished uploads.
bool is_shown(const protocol::Dentry& entry);
/// Fails with AccessDenied for a path into the unfinished uploads of S3.
Result<void> check_is_shown(const Path& path);

/// What was deleted before an error stays deleted. NotEmpty: a folder has snapshots, or has got new names meanwhile.
Task<Result<void>> remove_whole(Tree& tree, Path path, Condition condition,
                                Tree::Removal removal = Tree::Removal::Undoable);

/// Works like Tree::move(), but it replaces anything. Unless a rename can do that, what is there is deleted first, once
/// rights, snapshots and quotas are known to allow all of that. Requires: neither path lies in the other.
Task<Result<bool>> move_whole(Tree& tree, Path from, Path to, Tree::Replace replace, Condition condition);

/// A workshop is a folder in which a copy is made out of sight. The caller moves the copy to its place, and then
/// deletes the folder.
struct Workshop {
  Path folder;
  Path copy;  // lies in `folder`
};
/// Makes a new folder, which only the user can enter, beside `path`.
Task<Result<Workshop>> open_workshop(Tree& tree, Path path);
/// Copies modes and properties too. Requires: `to` is not there yet, and does not lie in `from`.
Task<Result<void>> copy_whole(Home& home, Path from, Path to, bool with_members);

}  // namespace mendfs::gateway::dav
