// Files by their paths from the root, for users who do one thing after the other.
#pragma once

#include <map>
#include <string>

#include "client/filesystem.h"

namespace mendfs::sim {

Task<Result<protocol::Attributes>> find_path(client::Filesystem& filesystem, std::string path);
/// A directory, a symlink or a file. `content`: of the last two. A file is closed, and synced if `is_synced`.
Task<Result<InodeNumber>> make_path(client::Filesystem& filesystem, std::string path, std::uint32_t mode,
                                    std::string content = "", bool is_synced = true);
/// As `mend clone`, with a sync. After an error the new file may be there. `made_in` gets the layout of the empty file.
Task<Result<void>> clone_to_path(client::Filesystem& filesystem, InodeNumber source, std::string path, Layout* made_in);
/// As `>` of a shell, with a sync.
Task<Result<void>> overwrite_path(client::Filesystem& filesystem, std::string path, std::string content);
/// Of a file or a symlink, whether it has a name or not.
Task<Result<std::string>> content_of_inode(client::Filesystem& filesystem, InodeNumber inode);
/// All that is below a directory, by its path from there: "/a/b".
Task<Result<std::map<std::string, protocol::Attributes>>> list_tree(client::Filesystem& filesystem, InodeNumber top);
/// As rm -r.
Task<Result<void>> remove_path(client::Filesystem& filesystem, std::string path, protocol::Actor by = {});
Task<Result<void>> rename_path(client::Filesystem& filesystem, std::string from, std::string to);

namespace folder_op = protocol::folder_op;
protocol::FolderRequest folder_request(protocol::FolderOperation operation, std::string path = "/");
/// Those of the whole filesystem, from all pages.
Task<Result<protocol::FolderReply>> list_all_snapshots(client::Filesystem& filesystem);

}  // namespace mendfs::sim
