// Keeps the sums of all directories exact. No command does that itself: it is read off the records that it wrote.
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

enum class Quotas { Obeyed, Ignored };

/// Once, at the end of each command. OverQuota: it adds something to a directory that then has more than it may.
Result<void> update_sums(Context& context, Quotas quotas);

/// OverQuota unless so much more fits into the directory. Nothing more always does.
Result<void> check_quota(const FolderRecord& folder, std::uint64_t bytes, std::uint64_t inodes);

/// For a name in which the file does not count, and that comes into the directory `to`, from `from` or, with 0, as a
/// new one. CrossDevice: it enters a quota that does not count the file. No quota could refuse it once the others are
/// gone.
Result<void> check_other_name(State& state, const InodeRecord& file, InodeNumber from, InodeNumber to);

}  // namespace mendfs::metaserver
