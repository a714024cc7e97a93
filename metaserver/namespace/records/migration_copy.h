// Recognises the file into which a migration copies the bytes of another one (MakeCopy). Pure.
#pragma once

#include "metaserver/namespace/records/inode_record.h"

namespace mendfs::metaserver {

inline bool is_migration_copy(const InodeRecord& record) {
  constexpr std::uint32_t kAllRights = 07777;
  return !record.deleting && record.is_orphan() && record.trash_count == 0 &&
         !record.snapshots.may_have_their_bytes() && !record.is_layer() && record.attributes.data() == record.inode() &&
         (record.attributes.mode & kAllRights) == 0;
}

}  // namespace mendfs::metaserver
