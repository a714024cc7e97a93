#include "dataserver/store/tables/space_guard.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>

#include "protocol/common/full_disk.h"

namespace mendfs::store {
namespace {

constexpr std::uint64_t kAskEvery = 4u << 20;
/// Sooner when little is left: servers that share a disk would use it up together.
constexpr std::uint64_t kAskEveryPart = 16;
/// The reserve of a small disk lasts writers only a moment: space is made long before they reach it.
constexpr std::uint64_t kScarcePart = 16;
constexpr std::uint64_t kAboutFullPart = 8;
constexpr std::uint64_t kMuchDeadPart = 12;
/// A migration leaves dead bytes behind, and stops long before the disk is full. It would wait for them for ever.
constexpr std::uint64_t kMuchDeadPartWhenAboutFull = 32;
constexpr std::uint64_t kSparesInReserve = 4;
// The spare file must have room for a flush of the index. That is small while the store is.
constexpr std::uint64_t kSpareOfSmallStore = 2u << 20;
constexpr std::uint64_t kSparesInStore = 16;
/// Of the reserve. What copies leave then still has room to move the fullest segment that is worth it.
constexpr std::uint64_t kDropsPart = 64;

}  // namespace

Result<void> SpaceGuard::admit(std::uint64_t size, std::uint64_t left) {
  const std::uint64_t needed = size + left;
  if (ask_again_after_ == 0 || free_bytes_ < needed) MENDFS_TRY_VOID(ask_disk());
  if (free_bytes_ >= needed) return {};
  return Error{ErrorCode::NoSpace,
               fmt::format("no space left on {}: {} KiB free, and the last {} KiB are kept for repairs; "
                           "delete files or give it a larger disk",
                           owner_, free_bytes_ >> 10, left >> 10)};
}

bool SpaceGuard::admit_drop(std::uint64_t size) {
  if (admit(size, left_by_copies())) return true;
  if (drops_until_ == 0) drops_until_ = segments_.stored_bytes() + std::max(size, reserve_.usual / kDropsPart);
  return segments_.stored_bytes() + size <= drops_until_;
}

Result<void> SpaceGuard::ask_disk() {
  MENDFS_TRY(const DiskSpace space, disk_.space());
  free_bytes_ = space.free_bytes;
  if (free_bytes_ >= left_by_copies()) drops_until_ = 0;
  ask_again_after_ = std::min(kAskEvery, free_bytes_ / kAskEveryPart);
  return {};
}

std::uint64_t SpaceGuard::for_index() const { return std::min(index_size_, reserve_.max - reserve_.usual); }

std::uint64_t SpaceGuard::wanted_spare() const {
  return std::min(reserve_.usual / kSparesInReserve,
                  std::bit_ceil(std::max(kSpareOfSmallStore, segments_.stored_bytes() / kSparesInStore)));
}

void SpaceGuard::keep_spare() {
  if (segments_.stored_bytes() == 0) return;
  const std::uint64_t wanted = wanted_spare();
  if (wanted == spare_.size() || !ask_disk()) return;
  if (wanted < spare_.size() || admit(wanted - spare_.size(), left_by_copies())) {
    spare_.resize(wanted);
  } else if (free_bytes_ > left_by_moves()) {
    // Or cuts take what compaction has gained, and the next deletions find nothing to borrow.
    spare_.resize(std::min(wanted, spare_.size() + free_bytes_ - left_by_moves()));
  }
  is_spare_short_ = is_spare_short_ && spare_.size() < wanted;
  (void)ask_disk();
}

void SpaceGuard::make_room_to_start() {
  const Result<DiskSpace> space = disk_.space();
  is_spare_short_ = space && space->free_bytes < spare_.size();
  if (is_spare_short_) spare_.resize(spare_.size() / 2);
}

void SpaceGuard::end_start() {
  if (is_spare_short_ && ask_disk()) shorten_spare(spare_.size() + std::min(spare_.size(), free_bytes_) / 4 * 3);
}

void SpaceGuard::make_room_to_free() {
  if (is_spare_short_ || !ask_disk() || free_bytes_ >= spare_.size()) return;
  is_spare_short_ = true;
  shorten_spare(spare_.size() / 8 * 7);
}

void SpaceGuard::shorten_spare(std::uint64_t size) {
  // Each start gives away another part. What frees space must still find its own, after any number of starts.
  const std::uint64_t kept = 2 * least_spare();
  spare_.resize(std::max(size, kept));
  left_by_deletions_ = std::max(spare_.size() / 4 * 3, kept);
  (void)ask_disk();
}

std::uint64_t SpaceGuard::reserve_size() const {
  // Only clients leave all of this. Repairs and compaction must go on where others have taken it.
  const std::uint64_t with_index = reserve_.usual + std::min(index_size_, reserve_.for_index_max);
  return std::max(with_spare(), with_index) - std::min(spare_.size(), reserve_.usual / kSparesInReserve);
}

std::uint64_t SpaceGuard::with_spare() const {
  const std::uint64_t largest = segments_.largest_size();
  const std::uint64_t for_largest = largest - std::min(largest, reserve_.usual / kSegmentsInReserve);
  return std::min(reserve_.max, reserve_.usual + for_index() + for_largest);
}

SpaceGuard::Room SpaceGuard::room() {
  const Result<DiskSpace> space = disk_.space();
  if (!space) return Room::Ample;
  const std::uint64_t scarce_below = std::min(2 * reserve_.max, space->total_bytes / kScarcePart);
  if (space->free_bytes < std::max(2 * reserve_size(), scarce_below)) return Room::Scarce;
  return space->free_bytes < space->total_bytes / 4 ? Room::Low : Room::Ample;
}

bool SpaceGuard::has_much_dead() {
  const Result<DiskSpace> space = disk_.space();
  if (!space) return false;
  const bool is_about_full = space->free_bytes < reserve_size() + space->total_bytes / kAboutFullPart;
  return segments_.dead_bytes() > space->total_bytes / (is_about_full ? kMuchDeadPartWhenAboutFull : kMuchDeadPart);
}

bool SpaceGuard::needs_dead_bytes() {
  const Result<DiskSpace> space = disk_.space();
  return space && space->free_bytes < reserve_size() + space->total_bytes / kAboutFullPart &&
         protocol::reclaimable(segments_.dead_bytes(), space->total_bytes) > 0;
}

void SpaceGuard::written(std::uint64_t size) {
  free_bytes_ -= std::min(free_bytes_, size);
  ask_again_after_ -= std::min(ask_again_after_, size);
}

}  // namespace mendfs::store
