// What happens to an inode that loses a name.
#pragma once

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// One name fewer, or, for a directory, none. Without any the inode queues up as an orphan. The caller stores it.
void drop_name(Context& context, InodeRecord& record);

/// Stale unless `found`, which has the name now, is what `session` expects there. nullptr: nothing has the name.
Result<void> check_expected(const std::optional<protocol::Expected>& expected, const InodeRecord* found,
                            const SessionId& session);

/// Whether a directory may be removed: NotEmpty otherwise.
Result<void> check_empty(const InodeRecord& directory);

}  // namespace mendfs::metaserver
