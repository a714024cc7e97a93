// Asks whether quotas and disks have room, before the work begins. Others may still take it meanwhile. Nobody's rights
// are checked here. Loop thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "gateway/files/tree.h"

namespace mendfs::gateway {

/// Fails with OverQuota or NoSpace if a new file of this size cannot fit into the directory.
Task<Result<void>> check_room_for_file(Tree& tree, protocol::Attributes directory, std::uint64_t size);
/// Fails with OverQuota if `from` cannot be moved to `to`, even after what is there has been deleted.
Task<Result<void>> check_room_to_replace(Tree& tree, Path from, Path to);

/// Says where the innermost quota of bytes is that counts for `folder`, seen from the first name of that path.
enum class InnermostQuota { None, AtOrAbove, Below };
Task<Result<InnermostQuota>> innermost_quota(Tree& tree, Path folder);

struct ByteQuota {
  Path folder;
  std::uint64_t limit = 0;
  std::uint64_t used = 0;
};
/// Returns the quotas that count for `folder`, and lie below the first name of that path.
Task<Result<std::vector<ByteQuota>>> inner_quotas(Tree& tree, Path folder);
/// Returns 0 for a folder that is gone.
Task<Result<std::uint64_t>> bytes_below(Tree& tree, Path folder);

}  // namespace mendfs::gateway
