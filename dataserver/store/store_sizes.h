// The sizes of a store follow the size of its disk, so that a small disk is filled with data and not with reserves.
// Pure.
#pragma once

#include <cstdint>

#include "dataserver/store/block_store.h"

namespace mendfs::store {

/// No size exceeds the one in StoreOptions.
struct StoreSizes {
  std::uint64_t reserve = 0;
  std::uint64_t segment = 0;
  std::uint64_t index_flush = 0;
  std::uint64_t zeros_ahead = 0;     // of the log's end, for small synced writes
  std::uint64_t nearly_full = 0;     // above the reserve: room for what primaries have on its way
  std::uint64_t dead_allowance = 0;  // dead bytes beyond as many as there are live ones
  std::uint64_t for_index_max = 0;   // is kept free beside the reserve, so that the index can be written anew

  /// Returns the size at which the newest segment ends. Its dead bytes cannot be freed until then, so a small store has
  /// small segments.
  std::uint64_t segment_for(std::uint64_t live_bytes) const;
};

StoreSizes sizes_for(const StoreOptions& options, std::uint64_t disk_size);

}  // namespace mendfs::store
