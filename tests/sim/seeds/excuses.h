// An oracle that excuses much checks little. So each excuse may be needed by a part of the seeds only. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace mendfs::sim {

/// Of all seeds, at most.
inline std::uint64_t excuse_percent(std::string_view reason) {
  struct Usual {
    std::string_view reason;
    std::uint64_t percent;  // about twice what is usual
  };
  constexpr auto kUsual = std::to_array<Usual>({
      {"ENOSPC", 25},
      {"EIO after all copies were wiped", 40},
      {"a clone is refused", 40},
      {"a snapshot is refused", 30},
      {"a restored file lacks zeros at its end", 15},
      {"a dead writer's last size is not found", 40},
      {"a file has left the trash for want of space", 35},
      {"a read lacks a write that was not synced, or not delivered", 30},
      {"a read lacks a write that died with a worker", 45},
      {"the shared file may lack a write that was not synced", 20},
      {"fsync says EIO after all holders of a block lost power", 15},
      {"fsync says EIO after the last holder lost its index and left", 0},
      {"the replica sets have used up a spare file", 0},
      {"records of files and layers have filled the disks", 0},
      {"deletions wait for space", 0},
      {"a damaged replica restarted after the other was replaced", 0},
  });
  constexpr std::uint64_t kRarePercent = 5;
  const auto usual = std::ranges::find(kUsual, reason, &Usual::reason);
  return usual == kUsual.end() ? kRarePercent : usual->percent;
}

/// In so many of `seed_count` seeds at most. scripts/sim holds the sum of its batches to the same bound.
inline std::uint64_t excuse_bound(std::string_view reason, std::uint64_t seed_count) {
  constexpr std::uint64_t kByChance = 5;
  return kByChance + seed_count * excuse_percent(reason) / 100;
}

}  // namespace mendfs::sim
