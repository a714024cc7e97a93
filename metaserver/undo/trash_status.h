// The trash as a whole. Loop thread only.
#pragma once

#include <cstdint>

#include "metaserver/cluster/disk_use.h"
#include "metaserver/namespace/namespace.h"
#include "rpc/value.h"

namespace mendfs::metaserver {

/// The member "trash" of ring.status.
Result<rpc::Struct> describe_trash(Namespace& names);

/// With the trash counted as free.
Result<Space> without_trash(Namespace& names, Space space);

}  // namespace mendfs::metaserver
