// What dataservers and metaservers agree on about a disk that fills up.
#pragma once

#include <algorithm>
#include <cstdint>

namespace mendfs::protocol {

/// With fewer bytes beyond its reserve, a dataserver refuses writes (dataserver/store/store_sizes.cpp). On a small disk
/// this is less than what moves leave free.
inline std::uint64_t full_below(std::uint64_t disk_size) {
  return std::clamp<std::uint64_t>(disk_size / 64, 2u << 20, 8u << 20);
}

/// Returns how many of its dead bytes a dataserver frees before its disk is full. The rest may lie in its newest
/// segment, or among nine times as many live bytes.
inline std::uint64_t reclaimable(std::uint64_t dead_bytes, std::uint64_t disk_size) {
  return dead_bytes - std::min(dead_bytes, disk_size / 10 + (8U << 20));
}

}  // namespace mendfs::protocol
