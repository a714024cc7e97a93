// Asks whether quotas and disks have room, before the work begins. Others may still take it meanwhile. Nobody's rights
// are checked here. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "gateway/files/tree.h"

namespace mendfs::gateway {

/// Fails with OverQuota or NoSpace if a new file of this size cannot fit into the directory.
Task<Result<void>> check_room_for_file(Tree& tree, protocol::Attributes directory, std::uint64_t size);
/// Fails with OverQuota or CrossDevice if `from` cannot be moved to `to`, even after what is there has been deleted.
Task<Result<void>> check_room_to_replace(Tree& tree, Path from, Path to);

/// A folder that cannot be measured, because it is in a snapshot or has just been deleted, has neither sums nor quotas.
Task<Result<protocol::FolderReply>> measure_folder(Tree& tree, InodeNumber folder);

struct ByteQuota {
  Path folder;  // empty for the home and all above it
  InodeNumber inode = 0;
  std::uint64_t limit = 0;
  std::uint64_t used = 0;

  std::uint64_t room() const { return limit - std::min(limit, used); }
};
/// Returns the quotas that count for `folder`, which need not exist yet.
Task<Result<std::vector<ByteQuota>>> quotas_of(Tree& tree, Path folder);
/// Returns those of them that lie below the first name of that path.
Task<Result<std::vector<ByteQuota>>> inner_quotas(Tree& tree, Path folder);
/// Returns 0 for a folder that is gone.
Task<Result<std::uint64_t>> bytes_below(Tree& tree, Path folder);

}  // namespace mendfs::gateway
