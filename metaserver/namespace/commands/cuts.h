// Shrinks of files, numbered, and told to the holders until all have recorded them.
#pragma once

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

/// Bytes from `size` on that were written until now are dead. Changes `record`, which the caller stores. Unavailable
/// when too many cuts wait for a holder already.
Result<void> cut(Context& context, InodeRecord& record, std::uint64_t size);

/// For whoever sets a size that is no end of written bytes. The dataservers hear of it, because a restore needs it. The
/// caller stores `record`.
void set_size_and_tell(Context& context, InodeRecord& record, std::uint64_t size);

/// Whether the file may have bytes beyond the size that is asked for. Of the session that asks, the metaserver knows
/// them all: it reports them first, or says `cuts_writes`. What another one has written would come back with its
/// report.
bool needs_cut(const InodeRecord& record, const protocol::SetAttributesRequest& request);

}  // namespace mendfs::metaserver
