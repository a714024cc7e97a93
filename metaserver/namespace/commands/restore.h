// What becomes of a deleted directory whose name another one has now. The plan of a restore and its commands agree.
#pragma once

#include <string_view>

#include "metaserver/namespace/records/folder_records.h"

namespace mendfs::metaserver {

/// Returns whether the deleted directory's content may go into the other one. It may if that has the same owner, and
/// gives nobody more rights. The ACLs are those of access, or empty.
bool can_merge(const protocol::Attributes& there, std::string_view acl_there, const protocol::Attributes& deleted,
               std::string_view acl_deleted);

/// Gives `there` the quotas and the trash setting of the deleted directory, where it has none of its own.
void take_settings(FolderRecord& there, const FolderRecord& deleted);

}  // namespace mendfs::metaserver
