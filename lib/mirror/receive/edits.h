// Single changes of the folder that receives. Each may be done twice. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

enum class Removal { Final, ToTrash };

/// Makes an inode of that type. Until set_state(), only root may use it.
protocol::MakeRequest make_request(InodeNumber parent, std::string name, const FileState& state);
/// Whether it is as make_request() has made it.
bool is_unfinished(const protocol::Attributes& inode);
/// Whether set_state() goes on changing the inode after it has given it a mode.
bool gets_mode_early(const FileState& state);
/// `present` is what the inode has now. The size is left alone.
Task<Result<void>> set_state(client::Filesystem& files, InodeNumber inode, FileState present, FileState wanted);
Task<Result<void>> set_mtime(client::Filesystem& files, InodeNumber inode, std::int64_t mtime);
Task<Result<void>> link_as(client::Filesystem& files, InodeNumber inode, InodeNumber parent, std::string name);
/// Sets an extended attribute of the folder. No value: it is removed, if it is there.
Task<Result<void>> set_note(Folder& folder, std::string name, std::optional<std::string> value);
/// Removes all of progress_note.h, and the arrival.
Task<Result<void>> remove_notes(Folder& folder);
/// Afterwards no interrupted run goes on with the folder, but it counts as partly received until remove_notes().
Task<Result<void>> note_as_spoiled(Folder& folder);
/// It is fine if there is no such name.
Task<Result<void>> remove_name(client::Filesystem& files, InodeNumber parent, std::string name, bool is_directory,
                               Removal removal, std::optional<protocol::Expected> expected = std::nullopt);
Task<Result<void>> empty_directory(Folder& folder, InodeNumber directory, Removal removal);
/// Removes what `found` says that the name leads to, with all below it.
Task<Result<void>> remove_tree(Folder& folder, InodeNumber parent, std::string name, MaybeFile found, Removal removal);

}  // namespace mendfs::mirror
