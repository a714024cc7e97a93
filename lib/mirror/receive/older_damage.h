// `mend mirror --verify` repairs a damaged file in a new snapshot, but cannot change the older snapshots. This finds
// the ones that keep the damage, so that nobody restores from them unawares. Loop thread only.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

struct DamagedFile {
  protocol::Attributes attributes;
  InodeNumber origin = 0;  // as in SeenFile
  /// False for an earlier version that shares blocks with the damaged one: the damage may have come later.
  bool is_certain = true;
};
/// By their paths in one snapshot.
using DamagedFiles = std::map<std::string, DamagedFile>;

/// `snapshots` are those of the folder, oldest first, and `damaged` lie in the last of them. Returns a line for each
/// older snapshot that has one of these files, under any name, newest first.
Task<Result<std::vector<std::string>>> find_older_damage(Folder& folder, std::vector<Snapshot> snapshots,
                                                         DamagedFiles damaged);

}  // namespace mendfs::mirror
