// The trash: names that inodes have had, each kept until some time (docs/decisions/0029-trash.md).
//
// An inode lives for as long as it has a name or an entry here. Only then does it queue up as an orphan. So no mount is
// ever asked to let go of what can be restored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// For how long the trash keeps what is deleted in this directory. Zero means not at all.
Result<Duration> retention_in(State& state, InodeNumber directory);
/// The session's name for TrashRecord::client. It is empty for the metaserver itself.
Result<std::string> client_of(State& state, const SessionId& session);

/// Adds an entry, whatever the directory says. The caller names its inode, parent, name, reason, by and client.
/// If the name has too many then, the second oldest goes. It loads and stores inodes: store those that you have changed
/// before, and do not store them again. Requires: the inode is not queued as an orphan, and the parent has a name.
Result<void> put_in_trash(Context& context, TrashRecord entry, Duration keep);

Result<std::optional<TrashRecord>> find_trash(State& state, std::uint64_t id);
/// The entries that have had this name, without those of directories.
Result<TrashedName> trashed_files_named(State& state, InodeNumber parent, const std::string& name);
Result<TrashTotals> load_trash_totals(State& state);

/// Removes the entry, and answers the inode, which the caller stores: with a name, or else by store_or_orphan().
Result<InodeRecord> take_from_trash(State& state, const TrashRecord& entry);
/// Stores an inode that has lost a name or an entry. If that was the last, it queues up as an orphan.
void store_or_orphan(Context& context, const InodeRecord& record);

/// Only old logs cause this hold (old_logs::lacks_restore_record()).
Result<void> hold_trash(Context& context);

}  // namespace mendfs::metaserver
