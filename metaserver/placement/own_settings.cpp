#include "metaserver/placement/own_settings.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "env/future.h"
#include "metaserver/placement/lowerings.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kFoldersComparedAtOnce = 128;
// These limit one answer.
constexpr std::size_t kOwnSettingsListedMax = 256;
constexpr Duration kOwnSettingsPageTakesMax = std::chrono::milliseconds(500);

std::int64_t whole_seconds_of(std::int64_t nanoseconds) { return Duration(nanoseconds) / std::chrono::seconds(1); }

/// Returns nothing for a folder that is deleted or inherits everything.
Result<std::optional<answers::OwnSettings>> own_settings_of(Namespace& names, InodeNumber directory) {
  MENDFS_TRY(const FolderRecord folder, names.folder(directory));
  if (folder.parent == 0 && directory != kRootInode) return std::optional<answers::OwnSettings>();
  MENDFS_TRY(const StorageSetting storage, storage_setting_of(names, directory));
  MENDFS_TRY(const protocol::Schedule schedule, names.schedule(directory));
  const bool has_others = folder.quota_bytes != 0 || folder.quota_files != 0 || folder.trash || schedule.count() > 0;
  if (!has_others && directory != kRootInode) {
    MENDFS_TRY(const StorageSetting inherited, storage_setting_of(names, folder.parent));
    if (storage == inherited) return std::optional<answers::OwnSettings>();
  }
  answers::OwnSettings own;
  MENDFS_TRY(own.path, names.path_of(directory));
  if (own.path.empty()) own.path = "/";
  own.copies = storage.copy_count;
  own.write_min = storage.write_min;
  own.block_size = storage.block_size;
  own.stripe_size = static_cast<std::uint32_t>(storage.stripe_size());
  own.inherited = storage.inherited;
  if (folder.quota_bytes != 0) own.quota_bytes = folder.quota_bytes;
  if (folder.quota_files != 0) own.quota_files = folder.quota_files;
  if (folder.trash) own.trash_seconds = whole_seconds_of(*folder.trash);
  if (schedule.count() > 0)
    own.schedule =
        answers::SnapshotCounts{schedule.hourly, schedule.daily, schedule.weekly, whole_seconds_of(schedule.hold)};
  return std::optional(std::move(own));
}

}  // namespace

Task<Result<answers::OwnSettingsPage>> list_own_settings(Leading& leading, InodeNumber after) {
  Namespace& names = leading.names;
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, names.cluster());
  if (!cluster) co_return Error{ErrorCode::NotFound, "there is no filesystem yet: the first mount makes it"};
  const auto read_page = [&]() -> Result<std::vector<InodeNumber>> {
    if (after < kRootInode) return std::vector<InodeNumber>(1, kRootInode);
    return names.directories(after, page_size(kFoldersComparedAtOnce));
  };
  const auto read_settings = [&](InodeNumber directory) { return own_settings_of(names, directory); };
  answers::OwnSettingsPage page;
  const Time end = leading.loop.now() + kOwnSettingsPageTakesMax;
  do {
    co_await turn_for_long(leading.loop);
    MENDFS_CO_TRY(const std::vector<InodeNumber> directories,
                  co_await names.without_blocking(read_page, read_settings));
    if (directories.empty()) co_return page;
    for (const InodeNumber directory : directories) {
      MENDFS_CO_TRY(std::optional<answers::OwnSettings> own, read_settings(directory));
      if (own) page.folders.push_back(std::move(*own));
    }
    after = directories.back();
  } while (page.folders.size() < page_size(kOwnSettingsListedMax) && leading.loop.now() < end);
  page.next = std::to_string(after);
  co_return page;
}

Result<std::uint64_t> count_single_copy_folders(Namespace& names) {
  MENDFS_TRY(const std::vector<RingRecord> rings, names.rings());
  std::uint64_t count = 0;
  for (const RingRecord& ring : rings) {
    if (ring.copy_count != 1) continue;
    MENDFS_TRY(const RingUse use, names.ring_use(ring.number));
    count += use.directories;
  }
  return count;
}

}  // namespace mendfs::metaserver
