// Makes a folder what one of its snapshots is. Files whose bytes differ become clones. Loop thread only.
#pragma once

#include <cstdint>

#include "mirror/base/folder.h"
#include "mirror/base/paths.h"
#include "mirror/receive/file_builder.h"

namespace mendfs::mirror {

struct RolledBack {
  std::uint64_t copied_size = 0;          // of files that could not be cloned
  std::uint64_t other_setting_count = 0;  // of files that are kept in another way than their folders say
  std::uint64_t sum = 0;                  // of what still differs from the snapshot, as Applier::Done::sum
  PathSet lacking = {};                   // files that could not be brought back
  Report report;
};

/// Fails if it would have to remove a folder that has snapshots of its own. `to` may be 0, for an empty folder.
Task<Result<void>> check_rollback(Folder& folder, InodeNumber to);
/// `present` was taken a moment ago. Requires: the folder is locked, and `purpose` is not Receive.
Task<Result<RolledBack>> roll_back(Folder& folder, Snapshot present, Snapshot to, Purpose purpose);

}  // namespace mendfs::mirror
