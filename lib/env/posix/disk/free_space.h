// How much a program may still write to a directory: what its filesystem has free, or less where a quota leaves less.
// What must go on when a disk is full lives on a reserve, and a reserve that the quota does not allow is none.
//
// Quotas of the user and the group count, and those of btrfs subvolumes; where a project has one (ext4, XFS), the
// filesystem itself answers with what it leaves. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"

namespace mendfs {

struct FreeSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
};

/// What a quota leaves of it. `limit`: 0 means none.
FreeSpace within_quota(FreeSpace space, std::uint64_t limit, std::uint64_t used);

/// `directory`: an open descriptor. `name` is for messages.
Result<FreeSpace> free_space(int directory, const std::string& name);
Result<FreeSpace> free_space(const std::string& directory);

}  // namespace mendfs
