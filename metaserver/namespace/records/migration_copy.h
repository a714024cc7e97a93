// Recognises the file into which a migration copies the bytes of another one (MakeCopy). Pure.
#pragma once

#include "metaserver/namespace/records/inode_record.h"

namespace mendfs::metaserver {

/// Also true of a deleted file without any rights that is still open.
inline bool may_be_migration_copy(const InodeRecord& record) {
  constexpr std::uint32_t kAllRights = 07777;
  return !record.deleting && record.is_orphan() && record.trash_count == 0 &&
         !record.snapshots.may_have_their_bytes() && !record.is_layer() && record.attributes.data() == record.inode() &&
         (record.attributes.mode & kAllRights) == 0;
}

/// A user's file has an atime from the start. A copy never gets one, as migrations do not read it.
inline bool is_migration_copy(const InodeRecord& record) {
  return may_be_migration_copy(record) && record.attributes.atime == 0;
}

}  // namespace mendfs::metaserver
