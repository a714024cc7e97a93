// Keeps the sums of all directories exact. No command does that itself: it is read off the records that it wrote.
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Call this once, at the end of each command. OverQuota: the command adds to a directory beyond its quota.
Result<void> update_sums(Context& context, Quotas quotas);

/// OverQuota unless so much more fits into the directory. Adding nothing is never refused.
Result<void> check_quota(const FolderRecord& folder, std::uint64_t bytes, std::uint64_t inodes);

/// Checks a hard link by which the file does not count. It moves from the directory `from` to `to`, or is new if `from`
/// is 0. CrossDevice: it enters a quota that does not count the file. That quota could not refuse the file later, when
/// its other names go.
Result<void> check_other_name(State& state, const InodeRecord& file, InodeNumber from, InodeNumber to);

}  // namespace mendfs::metaserver
