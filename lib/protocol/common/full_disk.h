// Says when people are told that a dataserver's disk is full.
#pragma once

#include <algorithm>
#include <cstdint>

namespace mendfs::protocol {

/// With fewer bytes beyond its reserve, a dataserver refuses writes (dataserver/store/store_sizes.cpp). On a small disk
/// this is less than what moves leave free.
inline std::uint64_t full_below(std::uint64_t disk_size) {
  return std::clamp<std::uint64_t>(disk_size / 64, 2u << 20, 8u << 20);
}

}  // namespace mendfs::protocol
