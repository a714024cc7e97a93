#include "dataserver/store/store_sizes.h"

#include <algorithm>

#include "dataserver/store/tables/space_guard.h"

namespace mendfs::store {
namespace {

constexpr std::uint64_t kMiB = 1u << 20;
constexpr std::uint64_t kReservesInDisk = 128;
/// A segment should have room for the largest record.
constexpr std::uint64_t kReserveMin = 3 * kMiB;
constexpr std::uint64_t kSegmentOfEmptyStore = 8 * kMiB;
constexpr std::uint64_t kSegmentsInLiveBytes = 8;

}  // namespace

std::uint64_t StoreSizes::segment_for(std::uint64_t live_bytes) const {
  return std::min(segment, std::max(kSegmentOfEmptyStore, live_bytes / kSegmentsInLiveBytes));
}

StoreSizes sizes_for(const StoreOptions& options, std::uint64_t disk_size) {
  const std::uint64_t share = std::max(kReserveMin, disk_size / kReservesInDisk);
  const std::uint64_t reserve = std::min(options.reserve_size, share);
  return {.reserve = reserve,
          .segment = std::min(options.segment_size, share / kSegmentsInReserve),
          .index_flush = std::min(options.index_flush_size, share / 16),
          .zeros_ahead = std::min(kMiB, reserve / 16),
          .nearly_full = std::min(8 * kMiB, reserve / 8),
          .dead_allowance = std::min(32 * kMiB, 8 * reserve),
          .for_index_max = disk_size / 16};
}

}  // namespace mendfs::store
