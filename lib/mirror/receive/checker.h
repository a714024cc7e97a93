// Compares a snapshot with a stream that has Check in the place of Data: all names, states and bytes. Loop thread only.
#pragma once

#include "mirror/base/folder.h"
#include "mirror/base/wire.h"

namespace mendfs::mirror {

/// Reads the rest of the stream. Its report names what differs, or cannot be read on either side, and then the
/// older snapshots that keep the damage.
Task<Result<Report>> check_stream(Folder& folder, Wire& wire, Head head);

}  // namespace mendfs::mirror
