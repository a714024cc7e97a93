// Finds the folders whose settings are not simply inherited. Loop thread only.
#pragma once

#include <cstdint>

#include "answers/folder_settings.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

/// Returns the next page of the root and of all folders with a quota, a trash, a snapshot schedule, or other storage
/// settings than their parent. `after` is 0, or `next` of the previous page. No file is read, so the time depends only
/// on the number of folders.
Task<Result<answers::OwnSettingsPage>> list_own_settings(Leading& leading, InodeNumber after);

/// Counts the folders whose files get a single copy, including deleted folders in the trash. It reads only counters.
Result<std::uint64_t> count_single_copy_folders(Namespace& names);

}  // namespace mendfs::metaserver
