// The folder that is mounted (-o subdir). The kernel calls the root of every mount node 1, so that folder and the root
// of the filesystem swap their numbers on the way from the kernel and back. All other code knows only inodes.
#pragma once

#include <linux/fuse.h>

#include <string>

#include "base/error.h"
#include "client/filesystem.h"
#include "env/task.h"
#include "fuseclient/system/mount_options.h"

namespace mendfs::fuse {

class RootFolder {
 public:
  explicit RootFolder(InodeNumber inode = kRootInode) : inode_(inode) {}

  /// Turns an inode into the kernel's node, or a node into its inode. Any thread.
  InodeNumber swapped(InodeNumber number) const {
    if (number == kRootInode) return inode_;
    return number == inode_ ? kRootInode : number;
  }
  /// Turns the nodes that a request names into inodes. The body of the request must follow its header in memory.
  void translate(fuse_in_header& request) const;

 private:
  InodeNumber inode_;
};

/// Finds the folder of `options.subdir`. In a filesystem that has no names yet it is made, for this user. Otherwise a
/// missing one is taken for a typing error.
Task<Result<RootFolder>> find_root_folder(client::Filesystem* filesystem, MountOptions options);

}  // namespace mendfs::fuse
