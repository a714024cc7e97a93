// Long lists are read, sent and worked off in pages. The simulation makes all pages small, so that its small files and
// folders span many of them.
#pragma once

#include <algorithm>
#include <cstdint>

namespace mendfs {

/// Only the simulation sets this, and only while no program runs in it.
inline std::uint64_t page_size_max = UINT64_MAX;

/// How many entries, runs or blocks go into one page. Nothing that is stored, and no limit that a peer is held to, may
/// depend on it.
template <class Count>
Count page_size(Count usual) {
  return static_cast<Count>(std::min(static_cast<std::uint64_t>(usual), page_size_max));
}

}  // namespace mendfs
