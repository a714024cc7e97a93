#include "metaserver/namespace/tables/snapshot_numbers.h"

#include <algorithm>

#include "metaserver/namespace/records/state_keys.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::metaserver {
namespace {

constexpr int kPageShift = 22;
constexpr int kDepthShift = 39;
constexpr int kSlotShift = 44;
constexpr std::uint64_t kInodesInPage = std::uint64_t{1} << kPageShift;
constexpr std::uint64_t kPageCountMax = std::uint64_t{1} << (kDepthShift - kPageShift);
static_assert((SnapshotNumbers::kDepthMax + 1) << kDepthShift == std::uint64_t{1} << kSlotShift);
static_assert(SnapshotNumbers::kSlotCount << kSlotShift == protocol::kSnapshotsDirectory - protocol::kAllSnapshots);

}  // namespace

Result<SnapshotNumbers> SnapshotNumbers::load(State& state) {
  MENDFS_TRY(auto pages, state.get_record<std::vector<std::uint64_t>>(keys::pages()));
  return SnapshotNumbers(state, std::move(pages).value_or(std::vector<std::uint64_t>()));
}

Result<void> SnapshotNumbers::list_pages(State& state) {
  MENDFS_TRY(SnapshotNumbers numbers, load(state));
  std::vector<std::uint64_t>& pages = numbers.pages_;
  const std::string end = keys::after_prefix(std::string(1, keys::kInodeTag));
  for (std::size_t count = SIZE_MAX; std::exchange(count, pages.size()) != pages.size();) {
    const InodeNumber first = pages.empty() ? 0 : (pages.back() + 1) * kInodesInPage;
    MENDFS_TRY_VOID(state.scan(keys::inode(first), end, [&](std::string_view key, std::string_view) {
      pages.push_back(keys::big_endian_at(key, 1) / kInodesInPage);
      return false;
    }));
  }
  if (pages.size() > kPageCountMax)
    return Error{ErrorCode::NoSpace, "this filesystem has used up the inode numbers that snapshots can have"};
  state.put_record(keys::pages(), pages);
  return {};
}

Result<InodeNumber> SnapshotNumbers::join(const Parts& parts) const {
  const auto page = std::ranges::lower_bound(pages_, parts.origin / kInodesInPage);
  if (page == pages_.end() || *page != parts.origin / kInodesInPage)
    return state_->damaged("the metadata store has an inode in a snapshot that is older");
  return protocol::kAllSnapshots | parts.slot << kSlotShift | std::min(parts.depth, kDepthMax) << kDepthShift |
         static_cast<std::uint64_t>(page - pages_.begin()) << kPageShift | parts.origin % kInodesInPage;
}

std::optional<SnapshotNumbers::Parts> SnapshotNumbers::split(InodeNumber number) const {
  const std::uint64_t page = (number >> kPageShift) % kPageCountMax;
  if (page >= pages_.size()) return std::nullopt;
  return Parts{(number >> kSlotShift) % kSlotCount, (number >> kDepthShift) & kDepthMax,
               pages_[page] * kInodesInPage + number % kInodesInPage};
}

}  // namespace mendfs::metaserver
