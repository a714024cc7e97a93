// Which dataservers get a rescue copy, when it is made anew, and which one is restored. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "block/location.h"
#include "protocol/control/rescue.h"

namespace mendfs::metaserver {

constexpr std::size_t kRescueCopyCount = 3;

/// A dataserver that could take a copy now.
struct RescueCandidate {
  enum class Has { Nothing, Part, Copy };
  Slot slot = 0;
  const Location* location = nullptr;
  Has has = Has::Nothing;
  std::uint64_t disk_id = 0;
  std::uint64_t free_bytes = 0;
};
/// One is on another disk than the metaserver's, if any is. Else it prefers, in this order: another host, a copy that
/// is there, another disk than the metaserver's and those chosen, more space. A volatile store is chosen only if all
/// are.
std::set<Slot> choose_rescue_disks(std::vector<RescueCandidate> candidates, std::uint64_t metaserver_disk_id);

/// Whether its log would take much longer to apply than a new export, or takes too much of a small disk.
bool is_due_for_renewal(const protocol::RescueCopy& copy, std::uint64_t disk_size);

/// Whether `a` has later changes than `b`, or the same ones and is restored sooner.
bool is_better_copy(const protocol::RescueCopy& a, const protocol::RescueCopy& b);

}  // namespace mendfs::metaserver
