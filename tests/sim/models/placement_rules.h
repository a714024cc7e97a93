// What must be true of where the copies are, by the real hosts and disks and not by what the servers say of them. It
// shares no code with the metaserver's placement. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "block/holders.h"

namespace mendfs::sim {

/// The disks of the dataservers that have not left, and what lies on them, at one moment.
struct Placement {
  struct Disk {
    std::size_t host = 0;
    std::uint64_t room = 0;  // for data, when it is empty: its size without the reserve
    std::uint64_t used = 0;  // of that, without dead bytes
    std::uint64_t free = 0;  // of that
  };
  std::map<Slot, Disk> disks;
  HolderTable lists;
  std::map<Range, std::uint64_t> bytes;  // of one copy

  std::uint64_t bytes_of(Range range) const;
  /// With all copies.
  std::uint64_t used() const;
  /// What the disks can hold, with all copies, if these are on as many hosts as they can be.
  std::uint64_t capacity(std::uint32_t copy_count) const;
};

// Each answers with a sentence; empty: the rule holds.

/// specification/files.md: "The copies of a block are on different hosts [...] as long as those have room."
std::string find_shared_host(const Placement& placement);
/// A dataserver that has just been given `range` has room for all ranges that it holds now.
std::string find_overfull_disk(const Placement& placement, Slot slot, Range range);
/// A ring that is not one of `wanted` has ended. These are indexes, as ring_index() gives them.
std::string find_unused_ring(const Placement& placement, const std::set<std::uint32_t>& wanted);

}  // namespace mendfs::sim
