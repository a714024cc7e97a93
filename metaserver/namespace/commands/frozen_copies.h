// Keeps the bytes of a file as they are now, without copying any: for versions and snapshots.
//
// A frozen copy is a file without a name, with the attributes and extended attributes that the file had. Mounts read it
// like any other: open_found() with its inode number. It can be cloned, and it can be given a name.
#pragma once

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Stores the copy and answers it. Changes `file`, which the caller stores. Requires: it is a regular file.
///
/// If the file is open for writing, its writers go on in a new layer. The copy of such a file is not settled: its size
/// and its last bytes are open until the LayerSettler has asked the holders (Namespace::is_settled()). Not so if the
/// only writer is `asking`, which has reported all that it wants kept. A copy that is not settled has the present time
/// as its mtime.
///
/// Write marks that a restore took are not seen: wait for Namespace::are_marks_back() first.
Result<InodeRecord> take_frozen_copy(Context& context, InodeRecord& file, const SessionId& asking = {});

/// The copy is deleted once nobody has it open. Any command will do. Requires: it has no name, and the trash does not
/// have it.
void give_back_frozen_copy(Context& context, InodeNumber copy);

/// Before a file is truncated to nothing: keeps it in the trash, if its folder has one and no truncate has left a
/// version of its name in the last minute. Changes `file`, which the caller stores.
Result<void> keep_version(Context& context, InodeRecord& file, const protocol::SetAttributesRequest& request);

}  // namespace mendfs::metaserver
