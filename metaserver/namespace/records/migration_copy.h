// Recognises the file into which a migration copies the bytes of another one (MakeCopy). Pure.
#pragma once

#include "metaserver/namespace/records/inode_record.h"

namespace mendfs::metaserver {

/// Returns true if the inode's bytes are still under its own number, and nothing else needs them.
inline bool has_unshared_bytes(const InodeRecord& record) {
  return !record.deleting && !record.snapshots.may_have_their_bytes() && record.attributes.data() == record.inode();
}

/// Returns true for a copy that a restore may drop, because its bytes have become those of the migrated file.
inline bool is_migration_copy(const InodeRecord& record) {
  return record.kind == InodeKind::MigrationCopy && has_unshared_bytes(record);
}

/// The oldest logs are replayed with this test (old_logs::recognises_copy_by_mode_alone). It is also true of a user's
/// deleted file of mode 000 that is still open.
inline bool may_be_migration_copy(const InodeRecord& record) {
  return record.is_orphan_without_rights() && has_unshared_bytes(record);
}

}  // namespace mendfs::metaserver
