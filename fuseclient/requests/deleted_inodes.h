// Makes the file handles of deleted files and folders stale (open_by_handle_at(2), NFS), also if the trash keeps them.
//
// The metaserver answers for an inode in the trash, so that it can be read and restored. Only the mount knows whether a
// request comes from a descriptor that was open before the deletion. Loop thread only.
#pragma once

#include <sys/types.h>

#include "client/filesystem.h"
#include "env/task.h"
#include "fuseclient/requests/requests.h"

namespace mendfs::fuse {

/// Whether the inode has no name any more.
bool is_deleted(const protocol::Attributes& attributes);
Error deleted_inode();

/// Fails with StaleHandle if the inode is not open on this mount, and was deleted more than a few seconds before
/// `asked`, a Filesystem::metaserver_time(). In those seconds, calls that have found it by its name can finish.
Result<void> check_not_stale(const client::Filesystem& fs, const protocol::Attributes& attributes, WallTime asked);
/// The same from now, for an inode that `thread` is opening. A thread in open_by_handle_at(2) has not found the inode
/// by a name, so it is refused from the moment of the deletion.
Task<Result<void>> check_may_open(Requests& requests, pid_t thread, InodeNumber inode);

}  // namespace mendfs::fuse
