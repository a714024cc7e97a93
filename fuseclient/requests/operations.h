// What the kernel may ask, one file per group; each only unpacks, calls the client core and packs the answer.
//
// Not here, because the kernel does it: permissions (default_permissions), suid clearing, locks on directories (which
// hold within one mount).
#pragma once

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>

namespace mendfs::fuse {

void add_name_operations(fuse_lowlevel_ops& operations);
void add_attribute_operations(fuse_lowlevel_ops& operations);
void add_directory_operations(fuse_lowlevel_ops& operations);
void add_file_operations(fuse_lowlevel_ops& operations);
void add_lock_operations(fuse_lowlevel_ops& operations);
void add_xattr_operations(fuse_lowlevel_ops& operations);

/// Answers the ioctl if it is one of `mend clone`. Requires: `file` is no directory.
bool take_clone_ioctl(fuse_req_t request, unsigned command, const fuse_file_info& file, const void* bytes,
                      std::size_t size);

}  // namespace mendfs::fuse
