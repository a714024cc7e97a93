// Clears the setuid and setgid bits of a file that is being changed, by the rules of Linux's own filesystems.
//
// The kernel does only a part of this for FUSE. It keeps setgid on a file without group execute permission and when an
// ACL is set, skips writes that bypass its cache, and goes by a cached mode that another mount may have changed.
// Loop thread only.
#pragma once

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>

#include "client/filesystem.h"
#include "env/task.h"
#include "fuseclient/system/credentials.h"

namespace mendfs::fuse {

enum class FileChange {
  Content,    // write, truncate, fallocate, copy_file_range
  Owner,      // chown, even to the same owner and group
  AccessAcl,  // setfacl
};

Caller caller_of(fuse_req_t request);

/// Clears the bits that the caller's change removes. Call it first, so that the changed file never has them.
Task<Result<void>> clear_set_id_bits(client::Filesystem& fs, InodeNumber inode, Caller caller, FileChange change);
/// Adds the same to a truncate or a chown, and returns other requests as they are.
Task<Result<protocol::SetAttributesRequest>> with_set_id_bits_cleared(client::Filesystem& fs,
                                                                      protocol::SetAttributesRequest request,
                                                                      Caller caller);

}  // namespace mendfs::fuse
