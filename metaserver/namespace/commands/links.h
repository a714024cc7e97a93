// What happens to an inode that loses a name.
#pragma once

#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// One name fewer, or, for a directory, none. The caller has it put away.
Result<void> drop_name(Context& context, InodeRecord& record, InodeNumber parent, const std::string& name);

struct LostName {
  InodeNumber parent = 0;
  std::string name;
  protocol::TrashReason reason = protocol::TrashReason::Deleted;
  protocol::Actor by;
  SessionId session;
  bool is_final = false;  // as in RemoveRequest
};
/// The last thing that a command does. Stores the inode, and puts the name into the trash if there is one. If nothing
/// keeps the inode, it queues up as an orphan.
Result<void> put_away(Context& context, const InodeRecord& record, LostName lost);

/// Stale unless `found`, which has the name now, is what `session` expects there. nullptr: nothing has the name.
Result<void> check_expected(const std::optional<protocol::Expected>& expected, const InodeRecord* found,
                            const SessionId& session);

/// Whether a directory may be removed: NotEmpty otherwise.
Result<void> check_empty(const InodeRecord& directory);

}  // namespace mendfs::metaserver
